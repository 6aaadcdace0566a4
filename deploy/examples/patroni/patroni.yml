scope: pg
namespace: patroni
consul:
  url: http://api.kith.internal:5486
  consistency: consistent  # a host's own copy may name a standby that is no longer synchronous
restapi:
  listen: 0.0.0.0:8008
postgresql:
  listen: 0.0.0.0:5432
  data_dir: /var/lib/postgresql/data
  pgpass: /tmp/pgpass
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  basebackup: {checkpoint: fast}
  pg_hba:
    - local all all peer
    - host all all all scram-sha-256
    - host replication replicator all scram-sha-256

# Only the first start reads this. Afterwards, use `patronictl edit-config`.
bootstrap:
  initdb: [data-checksums]
  dcs:
    synchronous_mode: true
    synchronous_mode_strict: true  # without a standby, commits wait
    failsafe_mode: true  # a primary that reaches all members continues while its kithd is down
    ttl: 20  # the lock lasts half as long, which must cover loop_wait + 2 * retry_timeout
    loop_wait: 2
    retry_timeout: 4
    postgresql:
      use_pg_rewind: true
