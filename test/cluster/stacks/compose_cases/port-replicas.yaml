# Expected: in a stack two replicas share port 8080, also on one host.
services:
  web: {image: "example.test/web:1", ports: ["8080:80"], deploy: {replicas: 2}}
