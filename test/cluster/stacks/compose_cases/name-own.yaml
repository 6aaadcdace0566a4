# Expected: a service resolves its own name, and HOSTNAME is set; the check passes.
services:
  node:
    image: example.test/node:1
    hostname: node
    environment: {ADVERTISE: "tcp://node:7000"}
    healthcheck: {test: "probe http://node:7000/ --as $$HOSTNAME"}
