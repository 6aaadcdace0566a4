# Expected: both run on one machine, each at port 6379 of its own address.
services:
  cache: {image: "example.test/kv:1"}
  queue: {image: "example.test/kv:1"}
  app:
    image: example.test/app:1
    environment: {CACHE: "kv://cache:6379", QUEUE: "kv://queue:6379"}
