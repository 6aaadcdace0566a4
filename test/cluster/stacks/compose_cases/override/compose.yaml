# Expected: compose.override.yaml is merged: MODE=mine, port 8000 is published.
services:
  app: {image: "example.test/app:1", environment: {MODE: stock}}
