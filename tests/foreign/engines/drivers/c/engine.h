// The functions that `main.c` needs of an engine. Each ends the process after an error.

#include <stdbool.h>
#include <stddef.h>

void engine_open(bool syncs);
void engine_read(void (*found)(const char *key, size_t key_length, const void *value, size_t length));

void engine_begin(void);
void engine_put(char *key, void *value, size_t length);
void engine_remove(char *key);
void engine_commit(void);
