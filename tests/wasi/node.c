// A node for "echo" and "unique-ids", and a wrong one for the other workloads. Its argument names a misbehaviour, if it is to have one.
#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <wasi/api.h>

extern char **environ;
static const char *mode = "";
static char line[4096];

static int is(const char *name) { return strcmp(mode, name) == 0; }

// Copies the value of a field that is a number or a string without commas.
static char *field(const char *name, char value[64]) {
    const char *found = strstr(line, name);
    value[0] = 0;
    if (found) sscanf(found + strlen(name), "%63[^,}]", value);
    return value;
}

// Returns a number that no earlier life has returned.
static long next_number(void) {
    long number = 0;
    int file = open("/data/counter", O_RDWR | O_CREAT | O_SYNC), folder = open(is("wrong-folder") ? "/tmp" : "/data", O_RDONLY | O_DIRECTORY);
    if (pread(file, &number, sizeof number, 0) < 0) exit(1);
    number++;
    if (pwrite(file, &number, sizeof number, 0) < 0 || fsync(folder) < 0) exit(1);
    close(file);
    close(folder);
    return number;
}

static void try_the_sandbox(void) {
    struct stat status;
    char text[8] = "";
    assert(strcmp(environ[0], "ONLY=this") == 0 && !environ[1]);
    assert(time(NULL) == 1700000000);
    assert(open("/etc/passwd", O_RDONLY) < 0 && errno == ENOENT);
    assert(__wasi_path_unlink_file(3, "data/../../x") == __WASI_ERRNO_NOTCAPABLE);
    assert(__wasi_sock_shutdown(1, 0) == __WASI_ERRNO_NOSYS && symlink("a", "/data/b") < 0 && errno == ENOSYS);
    assert(__wasi_random_get((uint8_t *)-8, 100) == __WASI_ERRNO_FAULT);

    assert(mkdir("/data/d", 0) == 0);
    FILE *file = fopen("/data/d/f", "a+");
    assert(fputs("abc", file) >= 0 && fseek(file, 0, SEEK_SET) == 0 && fputs("def", file) >= 0 && fclose(file) == 0);
    assert(rmdir("/data/d") < 0 && errno == ENOTEMPTY && rename("/data/d", "/data/e") == 0);
    DIR *folder = opendir("/data/e");
    assert(strcmp(readdir(folder)->d_name, "f") == 0 && !readdir(folder));
    int open_file = open("/data/e/f", O_RDWR);
    assert(unlink("/data/e/f") == 0 && read(open_file, text, 7) == 6 && strcmp(text, "abcdef") == 0);
    assert(posix_fallocate(open_file, 0, 600) == 0 && fstat(open_file, &status) == 0 && status.st_size == 600);
    assert(ftruncate(open_file, 65 << 20) < 0 && errno == ENOSPC);
    // Deleted files do not count for the limit.
    for (int count = 0; count < 300; count++) assert(close(open("/data/t", O_WRONLY | O_CREAT | O_EXCL)) == 0 && unlink("/data/t") == 0);
    for (int count = 0; count < 200; count++) sprintf(line, "/data/e/segment-%d", count), close(creat(line, 0));
    folder = opendir("/data/e");
    for (struct dirent *entry; (entry = readdir(folder));) assert(unlinkat(dirfd(folder), entry->d_name, 0) == 0);
    assert(rmdir("/data/e") == 0);
    time_t before = time(NULL);
    assert(sleep(2) == 0 && time(NULL) == before + 2);
}

// Sends messages of 1 MB to n0, which is this node. Then reads and drops all input, and returns its size in MB.
static int pile_up_input(int count) {
    static char message[1000000];
    const char *start = "{\"src\":\"n0\",\"dest\":\"n0\",\"body\":{}";
    long total = 0;
    memset(message, ' ', sizeof message);
    memcpy(message, start, strlen(start));
    memcpy(message + sizeof message - 2, "}\n", 2);
    for (int sent = 0; sent < count; sent++) {
        assert(write(1, message, sizeof message) == sizeof message);
        usleep(25000);
    }
    sleep(1);
    while (poll(&(struct pollfd){0, POLLIN}, 1, 0) > 0) total += read(0, message, sizeof message);
    return total / sizeof message;
}

static int recurse(volatile int depth) { return depth < 0 ? 0 : recurse(depth + 1) ^ recurse(depth + 2); }

static void misbehave(void) {
    struct timespec now;
    if (is("exit")) fputs("last words", stderr), exit(3);
    if (is("trap")) __builtin_trap();
    if (is("recursion")) recurse(0);
    if (is("garbage")) puts("hello \033[31m\xff");
    if (is("service")) puts("{\"src\":\"n0\",\"dest\":\"lin-kv\",\"body\":{}}");
    for (volatile int ever = is("loop"); ever;) {}
    while (is("clock-loop")) clock_gettime(CLOCK_MONOTONIC, &now);
    for (int file; is("truncate-loop"); close(file)) ftruncate(file = open("/data/f", O_WRONLY | O_CREAT | O_TRUNC), 60 << 20);
    while (is("yield")) sched_yield();
    while (is("memory")) __builtin_wasm_memory_grow(0, 100);
    while (is("flood")) puts("{\"src\":\"n0\",\"dest\":\"n0\",\"body\":{}}");
    while (is("log-flood")) fputs("no line break ", stderr), fputc('\n', stderr);
    while (is("long-line")) putchar('x');
}

int main(int count, char **arguments) {
    char node[64], client[64], type[64], id[64], echo[64], rest[128];
    setbuf(stdin, NULL);
    if (count > 1) mode = arguments[1];
    if (is("sandbox")) try_the_sandbox();
    for (long calls = 0; fgets(line, sizeof line, stdin); calls++) {
        sscanf(field("\"type\":", echo), "\"%63[^\"]", type);
        field("\"dest\":", node), field("\"src\":", client), field("\"msg_id\":", id), field("\"echo\":", echo);
        rest[0] = 0;
        if (calls > 1) misbehave();
        if (calls == 1 && strcmp(node, "\"n0\"") == 0) {
            if (is("backlog")) assert(pile_up_input(20) == 20);
            if (is("huge-backlog")) pile_up_input(275);
        }
        if (is("n1-hangs") && calls > 9 && strcmp(node, "\"n1\"") == 0) continue;
        if (is("forward") && calls > 0 && strcmp(node, "\"n0\"") != 0) {
            strstr(line, "\"dest\":\"n")[9] = '0';
            fputs(line, stdout);
            continue;
        }
        // The mode is the code of the error that all requests but writes get.
        if (atoi(mode) > 0 && strcmp(type, "init") != 0 && strcmp(type, "write") != 0) {
            printf("{\"src\":%s,\"dest\":%s,\"body\":{\"type\":\"error\",\"in_reply_to\":%s,\"code\":%s}}\n", node, client, id, mode);
            continue;
        }
        if (strcmp(type, "echo") == 0 && !is("no-echo")) sprintf(rest, ",\"echo\":%s", is("wrong-echo") ? "1" : echo);
        if (strcmp(type, "generate") == 0) sprintf(rest, ",\"id\":[%s,%ld]", node, is("forgetful") ? calls : next_number());
        if (strcmp(type, "read") == 0) sprintf(rest, ",\"messages\":[%s]", is("inventive") ? "7" : "");
        if (!is("silent")) printf("{\"src\":%s,\"dest\":%s,\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%s%s}}\n", node, client, type, id, rest);
        // This node waits only for its disk.
        while (is("sync-loop") && poll(&(struct pollfd){0, POLLIN}, 1, 0) == 0) next_number();
    }
}
