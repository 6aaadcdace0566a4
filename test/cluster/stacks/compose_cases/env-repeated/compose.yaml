# Expected: the last of two values in .env counts: WORD=mine.
services:
  app: {image: "example.test/app:1", environment: {WORD: "${WORD}"}}
