# Expected: app needs db.
services:
  db: {image: "example.test/db:1"}
  app: {image: "example.test/app:1", depends_on: ["${STORE:-db}"]}
