# Expected: the merged keys cap_add and shm_size take effect.
x-base: &base {cap_add: [NET_ADMIN], shm_size: 1g}
services:
  app: {<<: *base, image: "example.test/app:1"}
