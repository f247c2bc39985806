// The default column family of RocksDB.

#include "engine.h"
#include <err.h>
#include <rocksdb/c.h>
#include <stdlib.h>
#include <string.h>

// With the default of 64 MiB, a run would have no flush and no compaction.
enum { MEMTABLE_BYTES = 256 * 1024 };

static rocksdb_t *db;
static rocksdb_writeoptions_t *write_options;
static rocksdb_writebatch_t *batch;
static char *error;

static void check(void) {
    if (error) errx(1, "%s", error);
}

// Only a compaction lowers the number of files at level 0.
static void report_compactions(void) {
    static int last_files;
    char *text = rocksdb_property_value(db, "rocksdb.num-files-at-level0");
    int files = atoi(text);
    rocksdb_free(text);
    if (files < last_files) warnx("has compacted its flushed tables");
    last_files = files;
}

void engine_open(bool syncs) {
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_options_set_create_if_missing(options, true);
    rocksdb_options_set_write_buffer_size(options, MEMTABLE_BYTES);
    // The default starts 15 threads in each life.
    rocksdb_options_set_max_file_opening_threads(options, 1);
    db = rocksdb_open(options, "data", &error);
    check();
    write_options = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(write_options, syncs);
}

void engine_read(void (*found)(const char *, size_t, const void *, size_t)) {
    rocksdb_iterator_t *pairs = rocksdb_create_iterator(db, rocksdb_readoptions_create());
    for (rocksdb_iter_seek_to_first(pairs); rocksdb_iter_valid(pairs); rocksdb_iter_next(pairs)) {
        size_t key_length;
        size_t length;
        const char *key = rocksdb_iter_key(pairs, &key_length);
        const char *value = rocksdb_iter_value(pairs, &length);
        found(key, key_length, value, length);
    }
    rocksdb_iter_get_error(pairs, &error);
    check();
    rocksdb_iter_destroy(pairs);
}

void engine_begin(void) {
    batch = rocksdb_writebatch_create();
}

void engine_put(char *key, void *value, size_t length) {
    rocksdb_writebatch_put(batch, key, strlen(key), value, length);
}

void engine_remove(char *key) {
    rocksdb_writebatch_delete(batch, key, strlen(key));
}

void engine_commit(void) {
    rocksdb_write(db, write_options, batch, &error);
    check();
    rocksdb_writebatch_destroy(batch);
    report_compactions();
}
