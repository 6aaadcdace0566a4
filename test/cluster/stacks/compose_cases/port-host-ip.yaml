# Expected: published at this one address.
services:
  web: {image: "example.test/web:1", ports: ["192.0.2.7:8080:80"]}
