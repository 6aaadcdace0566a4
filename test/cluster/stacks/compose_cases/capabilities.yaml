# Expected: it may make a network device, and has the device and the setting.
services:
  tunnel:
    image: example.test/tunnel:1
    cap_add: [NET_ADMIN]
    devices: ["/dev/net/tun:/dev/net/tun"]
    sysctls: {net.ipv4.ip_forward: 1}
