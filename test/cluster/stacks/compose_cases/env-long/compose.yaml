# Expected: LAST=here.
services:
  app: {image: "example.test/app:1", environment: {LAST: "${LAST:-default}"}}
