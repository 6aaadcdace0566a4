#ifndef KITH_COMPOSE_ENGINE_SOCKET_H
#define KITH_COMPOSE_ENGINE_SOCKET_H
/* The well-known images that need Docker's socket, and what replaces them in Kith. */
#include "formats/compose/document.h"

bool engine_socket_is_traefik(const struct tree *service);
/* What to do with a service that mounts the socket. */
const char *engine_socket_advise(const struct tree *service, struct arena *mem);

#endif
