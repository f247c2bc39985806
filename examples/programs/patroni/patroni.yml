scope: main
restapi:
  listen: 0.0.0.0:8008
etcd3:
  host: etcd-0:2379
bootstrap:
  dcs:
    # With the default of 30 s, a run would have no time for a failover.
    ttl: 5
    loop_wait: 1
    retry_timeout: 2
    synchronous_mode: false
    synchronous_mode_strict: false
    postgresql:
      use_pg_rewind: true
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /data/pg
  bin_dir: /usr/lib/postgresql/15/bin
  remove_data_directory_on_diverged_timelines: true
  remove_data_directory_on_rewind_failure: true
  basebackup:
    checkpoint: fast
  authentication:
    superuser:
      username: node
    replication:
      username: node
  pg_hba:
    - local all all trust
    - host all all all trust
    - host replication all all trust
  parameters:
    unix_socket_directories: /tmp
    shared_buffers: 16MB
