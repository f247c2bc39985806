#!/bin/sh
# Takes the node's own name, and the names of all nodes. The timeouts are shorter than Galera's defaults, to suit the faults.
options='gcache.size=8M;evs.keepalive_period=PT0.3S;evs.suspect_timeout=PT1S;evs.inactive_timeout=PT3S'
options="$options;evs.install_timeout=PT2S;pc.wait_prim_timeout=PT600S"
host=$1
set -- /usr/sbin/mariadbd --defaults-file=/srv/mariadb/my.cnf --binlog-format=row \
    --wsrep-on --wsrep-provider=/usr/lib/libgalera_smm.so --wsrep-provider-options="$options" \
    --wsrep-node-address="$host" --wsrep-cluster-address="gcomm://$2" --wsrep-sst-method=rsync
if [ ! -e /data/has-started ]; then
    touch /data/has-started
    sync
    [ "$host" = db-0 ] && exec "$@" --wsrep-new-cluster
    exec "$@"
fi
# After a crash, only InnoDB knows the last transaction of the node.
position=$("$@" --wsrep-recover 2>&1 | sed -n 's/.*WSREP: Recovered position: *//p')
exec "$@" --wsrep-start-position="$position"
