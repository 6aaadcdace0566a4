# Expected: Compose takes a closing bracket at the indentation of its key.
services:
  app:
    image: example.test/app:1
    command: [
      "serve",
      "--fast"
    ]
