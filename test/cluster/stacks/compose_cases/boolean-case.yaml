# Expected: /data is read-only; True and TRUE are true.
services:
  app:
    image: example.test/app:1
    volumes: [{type: volume, source: data, target: /data, read_only: True}]
volumes: {data: }
