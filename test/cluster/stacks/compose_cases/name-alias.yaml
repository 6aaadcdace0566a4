# Expected: "queue.internal" (network alias), "box" (hostname) and "mq" (links) all resolve to broker in app.
services:
  broker:
    image: example.test/broker:1
    hostname: box
    networks: {default: {aliases: [queue.internal]}}
  app:
    image: example.test/app:1
    links: ["broker:mq"]
    environment: {A: "tcp://queue.internal:5000", B: "tcp://box:5000", C: "tcp://mq:5000"}
