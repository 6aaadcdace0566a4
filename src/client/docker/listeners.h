#ifndef KITH_DOCKER_LISTENERS_H
#define KITH_DOCKER_LISTENERS_H
/* Tells whether a container of this machine listens on a TCP port. Unlike a connection, that disturbs no server. */
#include <stdint.h>

/* `pid` is any process of the container. False also if it has exited. */
bool listeners_have(int pid, uint16_t port);
/* The same, but only if it listens on all addresses, so that other machines can connect. */
bool listeners_are_open(int pid, uint16_t port);

#endif
