# PostgreSQL with synchronous replication on three hosts. See docs/guides/operate/patroni.md.
name: pg
services:
  db:
    build: .
    restart: always
    environment:
      PATRONI_SUPERUSER_PASSWORD: ${POSTGRES_PASSWORD:?}
      PATRONI_REPLICATION_PASSWORD: ${PATRONI_PASSWORD:?}
      PATRONI_RESTAPI_USERNAME: patroni
      PATRONI_RESTAPI_PASSWORD: ${PATRONI_PASSWORD:?}
    volumes:
      - data:/var/lib/postgresql
      - ./patroni.yml:/etc/patroni.yml:ro
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1:8008/readiness"]
      interval: 3s
      start_period: 10m  # a new member copies the database first
    stop_grace_period: 1m
    deploy:
      replicas: 3
      placement: {max_replicas_per_node: 1}
    x-kith:
      env:
        PATRONI_NAME: db-$${slot}
        PATRONI_CONSUL_TOKEN: $${token}
        PATRONI_RESTAPI_CONNECT_ADDRESS: $${addr}:8008
        PATRONI_POSTGRESQL_CONNECT_ADDRESS: $${addr}:5432
  primary:
    build: .
    restart: always
    command: [haproxy, -W, -f, /etc/haproxy/haproxy.cfg]
    volumes:
      - ./haproxy.cfg:/etc/haproxy/haproxy.cfg:ro
    ports: ["5432:5432"]
    deploy:
      replicas: 3
      placement: {max_replicas_per_node: 1}
volumes:
  data:
    x-kith: {per_replica: true}
