# Expected: app reaches db at db:5432 (the default of its driver) and kv at kv:6379 (out of a variable), whatever is published.
services:
  db: {image: "example.test/db:1", ports: ["15432:5432"]}
  kv: {image: "example.test/kv:1", ports: ["6379"]}
  app:
    image: example.test/app:1
    environment: {DB_HOST: db, KV: "kv://kv:${KV_PORT:-6379}"}
