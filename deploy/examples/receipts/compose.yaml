services:
  web:
    image: node:26-slim
    command: [node, /app/web.js]
    init: true
    restart: unless-stopped
    volumes: ["./web.js:/app/web.js:ro"]
    ports: ["8080:8000"]
  worker:
    image: python:3.13-slim
    command: [python3, /app/worker.py]
    init: true
    restart: unless-stopped
    volumes: ["./worker.py:/app/worker.py:ro"]
    expose: [8000]
    x-kith:
      scale: {min: 1, max: 5, by: queue}
      functions:
        price:
          path: /price
          input: {type: object, required: [cups], properties: {cups: {type: integer, minimum: 1}}}
          output: {type: integer}
          pure: true
      queues:
        receipts:
          path: /receipt
          input: {type: object, required: [cups, total]}
          tries: 3
