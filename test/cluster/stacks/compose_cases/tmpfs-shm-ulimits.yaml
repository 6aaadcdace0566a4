# Expected: /run is a tmpfs, the root is read-only, /dev/shm has 256 MiB, 65536 files may be open.
services:
  db: {image: "example.test/db:1", read_only: true, tmpfs: [/run], shm_size: 256m, ulimits: {nofile: 65536}}
