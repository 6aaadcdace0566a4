# Expected: failures of the first two minutes do not count.
services:
  app: {image: "example.test/app:1", healthcheck: {test: [CMD, ready], start_period: 2m, start_interval: 2s}}
