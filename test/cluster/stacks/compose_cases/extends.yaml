# Expected: worker has the image and MODE=shared of base.
services:
  base: {image: "example.test/app:1", environment: {MODE: shared}}
  worker: {extends: base, command: work}
