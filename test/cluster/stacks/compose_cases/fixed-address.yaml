# Expected: dns answers at 172.30.0.2.
services:
  dns: {image: "example.test/dns:1", networks: {inner: {ipv4_address: 172.30.0.2}}}
  app: {image: "example.test/app:1", networks: [inner], environment: {UPSTREAM: 172.30.0.2}}
networks: {inner: {ipam: {config: [{subnet: 172.30.0.0/24}]}}}
