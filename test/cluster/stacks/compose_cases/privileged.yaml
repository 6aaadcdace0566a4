# Expected: Kith refuses the whole file.
services:
  agent: {image: "example.test/agent:1", privileged: true}
  web: {image: "example.test/web:1"}
