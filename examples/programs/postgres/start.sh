#!/bin/sh
# A crash during a start can leave an empty lock file, with which PostgreSQL refuses to start. Its Unix socket has one too.
rm -f /data/pg/postmaster.pid
# The transactions often deadlock, and a client that is cut off must not keep its locks.
exec "$BIN/postgres" -D /data/pg \
    -c unix_socket_directories= \
    -c listen_addresses='*' \
    -c deadlock_timeout=20ms \
    -c statement_timeout=1s \
    -c idle_in_transaction_session_timeout=1s \
    -c log_min_messages=log
