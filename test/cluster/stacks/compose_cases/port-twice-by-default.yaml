# Expected: both listen on the image's default port without a clash, and app reaches the right one.
services:
  cache: {image: "example.test/kv:1"}
  queue: {image: "example.test/kv:1"}
  app:
    image: example.test/app:1
    environment: {CACHE_HOST: cache, QUEUE_HOST: queue}
