# Expected: web answers at port 80 of the host, and at web:8080 for cron.
services:
  web: {image: "example.test/web:1", ports: ["80:8080"]}
  cron: {image: "example.test/cron:1", command: "fetch http://web:8080/tick"}
