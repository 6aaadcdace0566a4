# Expected: what db wrote (its image has a VOLUME) is there after a crash or a reboot.
services:
  db: {image: "example.test/db-with-volume:1", restart: always}
