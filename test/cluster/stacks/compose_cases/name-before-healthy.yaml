# Expected: "a" and "b" resolve as soon as they run; each gets healthy only after it has reached the other.
services:
  a: {image: "example.test/member:1", command: "--peer b:7001", healthcheck: {test: [CMD, has-quorum]}}
  b: {image: "example.test/member:1", command: "--peer a:7002", healthcheck: {test: [CMD, has-quorum]}}
