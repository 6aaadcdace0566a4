#ifndef KITH_BASE_DEFAULT_PORTS_H
#define KITH_BASE_DEFAULT_PORTS_H
/*
 * The default ports of everything that Kith listens on. `scripts/lint/ports.py --write` generates the tables of
 * docs/reference/ports.md from this file.
 */

#define PORT_MESH        5480
#define PORT_MESH_TLS    5481
#define PORT_WIREGUARD   5482
#define PORT_RESOLVER    5483 /* leaves port 53 free */
#define PORT_BASE        5484
#define PORT_BROADCAST   5485
#define PORT_HTTP_API    5486
#define PORT_DNS         5487
#define PORT_CLIENT      5488
#define PORT_BRIDGE      5489
#define PORT_RELAY       5490
#define PORT_VXLAN       5491
#define PORT_WEBSOCKET   5494
#define PORT_INGRESS     80
#define PORT_INGRESS_TLS 443

/* Containers send their tokens here, also while kithd is down, so no unprivileged program may be able to bind it. It is
 * below the source ports of NFS and RPC clients. */
#define PORT_PRIVATE_API 296
#define PORT_BUS_GATEWAY 297 /* likewise; containers reach it at port 80 of bus.kith.internal */

#define PORT_SERVICE_FIRST   20000
#define PORT_SERVICE_LAST    29999
#define PORT_PUBLISHED_FIRST 30000
#define PORT_PUBLISHED_LAST  32767 /* below Linux's ephemeral ports */

#define PORT_BUS           4222
#define PORT_BUS_MQTT      8883
#define PORT_BUS_WEBSOCKET 8443

/* For the ports that `kithd --port-base` moves. */
#define PORT_OFFSET(port) ((port)-PORT_BASE)

/* As a string literal. */
#define PORT_TEXT(port)    PORT_TEXT_OF(port)
#define PORT_TEXT_OF(port) #port

#endif
