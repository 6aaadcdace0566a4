# Expected: migrate runs once, and app starts after it has exited with status 0.
services:
  migrate: {image: "example.test/app:1", command: migrate}
  app:
    image: example.test/app:1
    depends_on: {migrate: {condition: service_completed_successfully}}
