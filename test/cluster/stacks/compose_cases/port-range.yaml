# Expected: three UDP ports are published, and both 80 and 8080 lead to port 3000.
services:
  media: {image: "example.test/media:1", ports: ["7000-7002:7000-7002/udp", "80:3000", "8080:3000"]}
