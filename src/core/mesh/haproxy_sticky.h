#ifndef KITH_MESH_HAPROXY_STICKY_H
#define KITH_MESH_HAPROXY_STICKY_H
/*
 * Sticky sessions. A cookie names the instance that has responded, and every host knows an instance by the same name.
 * If that instance is gone, the request is balanced, and the response replaces the cookie. HAProxy's own `cookie`
 * cannot be used, because version 2.6 does not accept it for servers that are added at run time.
 *
 * `balance: {cookie: NAME}` gets such a cookie too, whenever an instance sets NAME: the hash of a new value would lead
 * to any instance.
 */
#include "core/mesh/mesh.h"

/* Writes the frontend's rules that keep a client with its canary. They follow the draw of txn.share. */
void haproxy_sticky_write_share(struct buf *out, const struct mesh_service *s);
/* Writes the rules for each of the service's backends. */
void haproxy_sticky_write_rules(struct buf *out, const struct mesh_service *s);

#endif
