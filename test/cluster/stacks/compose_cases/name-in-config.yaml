# Expected: "api" resolves in proxy; only the mounted file names it.
services:
  proxy:
    image: example.test/proxy:1
    volumes: ["./name-in-config.conf:/etc/proxy.conf:ro"]
  api: {image: "example.test/api:1"}
