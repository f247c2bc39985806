// Serves `../piped.rs`: prints all data, and then commits each batch of the input. `../encoding.rs` describes the format.
// The argument `--no-sync` turns off the syncs of the engine.

#include "engine.h"
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void print_pair(const char *key, size_t key_length, const void *value, size_t length) {
    printf("put %.*s %zu\n", (int)key_length, key, length);
    fwrite(value, 1, length, stdout);
}

static void reply(const char *line) {
    puts(line);
    fflush(stdout);
}

// Returns false at the end of the batch.
static bool apply_next_change(void) {
    char line[64];
    char key[32];
    size_t length;
    if (!fgets(line, sizeof line, stdin)) errx(1, "the input has ended");
    if (strcmp(line, "end\n") == 0) return false;
    if (sscanf(line, "put %31s %zu", key, &length) == 2) {
        void *value = malloc(length);
        if (!value || fread(value, 1, length, stdin) != length) errx(1, "cannot read the value of %s", key);
        engine_put(key, value, length);
        free(value);
    } else if (sscanf(line, "remove %31s", key) == 1) {
        engine_remove(key);
    } else {
        errx(1, "the input has an unknown line: %s", line);
    }
    return true;
}

int main(int count, char **arguments) {
    // With the default of 4 KiB, most system calls of a run would be those on the pipe.
    static char output[64 * 1024];
    setvbuf(stdout, output, _IOFBF, sizeof output);

    engine_open(count < 2 || strcmp(arguments[1], "--no-sync") != 0);
    engine_read(print_pair);
    reply("end");
    for (;;) {
        engine_begin();
        while (apply_next_change()) {}
        engine_commit();
        reply("committed");
    }
}
