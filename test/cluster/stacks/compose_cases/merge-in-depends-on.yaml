# Expected: app needs db and kv.
x-base: &base {db: {condition: service_started}}
services:
  db: {image: "example.test/db:1"}
  kv: {image: "example.test/kv:1"}
  app:
    image: example.test/app:1
    depends_on:
      <<: *base
      kv: {condition: service_started}
