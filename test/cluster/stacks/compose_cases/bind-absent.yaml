# Expected: ./state is made at the first start, and the service stays with it.
services:
  db: {image: "example.test/db:1", volumes: ["./state:/var/lib/db"]}
