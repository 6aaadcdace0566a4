# Expected: Kith refuses the file, which cannot work without Docker.
services:
  watcher: {image: "example.test/watcher:1", volumes: ["/var/run/docker.sock:/var/run/docker.sock"]}
