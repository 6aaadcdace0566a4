# Expected: ./app is built.
services:
  app: {build: ./app}
  db: {image: "example.test/db:1"}
