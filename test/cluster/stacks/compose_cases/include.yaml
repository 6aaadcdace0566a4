# Expected: the services of build-with-image.yaml are part of it.
include: [build-with-image.yaml]
services:
  web: {image: "example.test/web:1"}
