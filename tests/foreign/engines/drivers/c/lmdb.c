// The unnamed database of LMDB.

#include "engine.h"
#include <err.h>
#include <lmdb.h>
#include <string.h>

enum { MAP_BYTES = 64 * 1024 * 1024 };

static MDB_env *environment;
static MDB_dbi db;
static MDB_txn *transaction;

static void check(int status) {
    if (status != MDB_SUCCESS) errx(1, "%s", mdb_strerror(status));
}

void engine_open(bool syncs) {
    check(mdb_env_create(&environment));
    check(mdb_env_set_mapsize(environment, MAP_BYTES));
    check(mdb_env_open(environment, ".", syncs ? 0 : MDB_NOSYNC, 0644));
    // LMDB does not sync a new file. If a power failure tears its first two pages, LMDB can never open it again.
    check(mdb_env_sync(environment, 1));
    engine_begin();
    check(mdb_dbi_open(transaction, NULL, 0, &db));
    engine_commit();
}

void engine_read(void (*found)(const char *, size_t, const void *, size_t)) {
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    int status;
    check(mdb_txn_begin(environment, NULL, MDB_RDONLY, &transaction));
    check(mdb_cursor_open(transaction, db, &cursor));
    while ((status = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) != MDB_NOTFOUND) {
        check(status);
        found(key.mv_data, key.mv_size, value.mv_data, value.mv_size);
    }
    mdb_cursor_close(cursor);
    mdb_txn_abort(transaction);
}

void engine_begin(void) {
    check(mdb_txn_begin(environment, NULL, 0, &transaction));
}

void engine_put(char *key, void *value, size_t length) {
    check(mdb_put(transaction, db, &(MDB_val){strlen(key), key}, &(MDB_val){length, value}, 0));
}

void engine_remove(char *key) {
    int status = mdb_del(transaction, db, &(MDB_val){strlen(key), key}, NULL);
    if (status != MDB_NOTFOUND) check(status);
}

void engine_commit(void) {
    check(mdb_txn_commit(transaction));
}
