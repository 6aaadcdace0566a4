# The example of `scripts/up --stack`. Any image with BusyBox will do.
services:
  web:
    image: ${IMAGE:-busybox:1.36}
    entrypoint: [httpd, -f, -h, /site]
    stop_signal: SIGKILL # as process 1, httpd ignores SIGTERM
    ports: ["8080:80"]
    volumes: ["./web:/site:ro"]
    deploy: {replicas: 2}
    depends_on:
      store: {condition: service_healthy}
  store:
    image: ${IMAGE:-busybox:1.36}
    entrypoint: [httpd, -f, -h, /site]
    stop_signal: SIGKILL
    volumes: ["./store:/site:ro", "visits:/data"]
    healthcheck:
      test: [CMD, test, -w, /data]
      interval: 1s
volumes:
  visits:
