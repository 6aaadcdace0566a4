# Expected: port 5432 answers at 127.0.0.1 only, and the port of kv, which is not published, nowhere outside.
services:
  db: {image: "example.test/db:1", ports: ["127.0.0.1:5432:5432"]}
  kv: {image: "example.test/kv:1", expose: [6379]}
