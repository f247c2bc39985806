#!/bin/sh
set -e
mariadb-install-db --defaults-file="$1"
echo 'create table test.lists (id bigint primary key, elements text);' | /usr/sbin/mariadbd --defaults-file="$1" --bootstrap
