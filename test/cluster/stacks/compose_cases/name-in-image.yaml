# Expected: every service reaches every other of its network by name, also when only the image knows the name (app connects to "store").
services:
  app: {image: "example.test/app:1", ports: ["8000:8000"]}
  store: {image: "example.test/store:1"}
