# Expected: app waits for the HEALTHCHECK of db's image.
services:
  db: {image: "example.test/db-with-healthcheck:1"}
  app: {image: "example.test/app:1", depends_on: {db: {condition: service_healthy}}}
