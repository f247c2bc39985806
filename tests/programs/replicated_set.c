/* A set on two servers, and its client. `db-0` appends each element to a file, and `db-1` copies that file.
 *
 * The argument is `client`, `older-client`, or the behaviour of `db-1`:
 *   prompt    fetches new elements every 100 ms;
 *   lagging   does the same, but serves its old data for 3 s after each start;
 *   skipping  asks only for the elements that are added after its start, and so misses those of a downtime.
 *
 * Each request and each reply is one datagram of numbers, which begins with the id of the request.
 */
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { MAX_ELEMENTS = 4000, READ = 0 };

struct list {
    int id;
    int count;
    int elements[MAX_ELEMENTS];
};

static struct addrinfo *address_of(const char *host) {
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM, .ai_flags = AI_PASSIVE};
    struct addrinfo *address;
    if (getaddrinfo(host, "7000", &hints, &address) != 0) exit(1);
    return address;
}

static int is_readable(int socket, int timeout_ms) {
    struct pollfd readable = {.fd = socket, .events = POLLIN};
    return poll(&readable, 1, timeout_ms) > 0;
}

/* Adds an element, or reads. Returns 0 after a timeout. */
static int call(int socket, struct addrinfo *server, int element, struct list *reply) {
    int request[2] = {0, element};
    if (getrandom(&request[0], sizeof(int), 0) < 0) exit(1);
    sendto(socket, request, sizeof request, 0, server->ai_addr, server->ai_addrlen);
    while (is_readable(socket, 200)) {
        if (recv(socket, reply, sizeof *reply, 0) > 0 && reply->id == request[0]) return 1;
    }
    return 0;
}

static void append(int file, struct list *set, int element) {
    if (set->count == MAX_ELEMENTS) exit(1);
    if (pwrite(file, &element, sizeof element, set->count * sizeof element) != sizeof element || fsync(file) != 0) exit(1);
    set->elements[set->count++] = element;
}

static void serve(int is_primary, const char *behaviour) {
    static struct list set, of_primary;
    int file = open("elements", O_RDWR | O_CREAT, 0600);
    sync();
    set.count = read(file, set.elements, sizeof set.elements) / sizeof(int);
    /* A power failure can leave zeros in place of the last element. */
    if (set.count > 0 && set.elements[set.count - 1] == 0) set.count--;
    int server = socket(AF_INET, SOCK_DGRAM, 0);
    int follower = socket(AF_INET, SOCK_DGRAM, 0);
    struct addrinfo *own = address_of(NULL);
    struct addrinfo *primary = address_of("db-0");
    if (bind(server, own->ai_addr, own->ai_addrlen) != 0) exit(1);
    puts("ready");
    time_t follows_from = time(NULL) + (strcmp(behaviour, "lagging") == 0 ? 3 : 0);
    int skips = strcmp(behaviour, "skipping") == 0 && set.count > 0;
    int copied = set.count;
    for (;;) {
        if (!is_primary && time(NULL) >= follows_from && call(follower, primary, READ, &of_primary)) {
            if (skips) copied = of_primary.count;
            skips = 0;
            while (copied < of_primary.count) append(file, &set, of_primary.elements[copied++]);
        }
        if (!is_readable(server, is_primary ? -1 : 100)) continue;
        int request[2];
        struct sockaddr_storage from;
        socklen_t size = sizeof from;
        if (recvfrom(server, request, sizeof request, 0, (struct sockaddr *)&from, &size) < 0) continue;
        if (request[1] != READ) append(file, &set, request[1]);
        set.id = request[0];
        sendto(server, &set, (2 + set.count) * sizeof(int), 0, (struct sockaddr *)&from, size);
    }
}

static int number_after(const char *line, const char *text) {
    const char *place = strstr(line, text);
    return place ? atoi(place + strlen(text)) : 0;
}

/* An older client ignores the preferred server. Each of them always reads from the same server. */
static void perform_requests(int is_older) {
    static struct list reply;
    struct addrinfo *servers[] = {address_of("db-0"), address_of("db-1")};
    int client = socket(AF_INET, SOCK_DGRAM, 0);
    char line[1000];
    while (fgets(line, sizeof line, stdin)) {
        int sender = number_after(line, "\"src\":\"c");
        int element = number_after(line, "\"element\":");
        int reads_from = is_older ? sender % 2 : number_after(line, "\"server\":\"db-");
        printf("{\"src\":\"\",\"dest\":\"c%d\",\"body\":{\"in_reply_to\":%d,", sender, number_after(line, "\"msg_id\":"));
        if (strstr(line, "\"init\"")) {
            printf("\"type\":\"init_ok\"");
        } else if (!call(client, servers[element == READ ? reads_from : 0], element, &reply)) {
            printf("\"type\":\"error\",\"code\":13");
        } else if (element != READ) {
            printf("\"type\":\"add_ok\"");
        } else {
            printf("\"type\":\"read_ok\",\"value\":[");
            for (int index = 0; index < reply.count; index++) printf(index ? ",%d" : "%d", reply.elements[index]);
            printf("]");
        }
        puts("}}");
    }
}

int main(int count, char **arguments) {
    char host[100];
    if (count != 2 || gethostname(host, sizeof host) != 0) return 2;
    setlinebuf(stdout);
    if (strstr(arguments[1], "client")) {
        perform_requests(strcmp(arguments[1], "older-client") == 0);
    } else {
        serve(strcmp(host, "db-0") == 0, arguments[1]);
    }
}
