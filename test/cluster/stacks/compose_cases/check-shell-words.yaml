# Expected: db has a check (Docker gives all words to /bin/sh -c), and app waits for it.
services:
  db: {image: "example.test/db:1", healthcheck: {test: [CMD-SHELL, is-ready, -d, shop]}}
  app: {image: "example.test/app:1", depends_on: {db: {condition: service_healthy}}}
