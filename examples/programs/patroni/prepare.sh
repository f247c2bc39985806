#!/bin/sh
# Creates the database of the first node. Patroni copies it to the other one.
set -e
bin=/usr/lib/postgresql/15/bin
$bin/initdb --data-checksums --wal-segsize 1 --no-sync /data/pg
echo 'create table elements (element bigint)' | $bin/postgres --single -D /data/pg postgres
