#ifndef KITH_SPEC_MESH_KEYS_H
#define KITH_SPEC_MESH_KEYS_H
/*
 * The keys of a service document that configure how it is reached through the mesh:
 *
 *     mesh: http                     or https, http2, grpc, tcp; {http: PORTNAME} if it has several ports
 *     balance: adaptive              or round-robin, weighted, least-connections, response-time, hash (by the client's
 *                                    address), {header: NAME}, {cookie: NAME}
 *     sticky: true                   or {cookie: NAME, ...}: the proxy's cookie keeps a client with its instance
 *     client_close: abort            or finish: what happens to a request whose client has closed its connection
 *     fallback: NAME                 another service, which responds while this one has no available endpoint; or
 *                                    {status: 503, text: "back soon", type: text/plain}
 *     allow: [web, admin]            the allowed callers; default: all
 *     ingress: shop.example          or routes (route_keys.h): it is reached from outside; implies mesh: http
 *     shed_load: true                HTTP: requests that an overloaded endpoint cannot serve get 503
 *     require_tls: true              traffic between hosts never falls back to plain text
 *     answer_timeout: 15m            HTTP: 504 if a response has not begun by then, or stalls for that long
 *     traffic: {api-v2: 10 %}        a canary: this percentage goes to another service, or to the service's own
 *                                    endpoints with that tag
 *     promote: 10m                   after this long with good results its percentage doubles, repeatedly up to 100 %
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* schema_key.read callbacks. `field` is the struct service_spec. */
void mesh_read(struct schema_context *c, const struct schema_key *key, const struct yaml_node *node,
               void *field);
void mesh_read_balance(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field);
void mesh_read_sticky(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field);
void mesh_read_fallback(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, void *field);
void mesh_read_traffic(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field);

/* Call after all keys are read. Checks the constraints between keys, and sets implied defaults. */
void mesh_check(struct schema_context *c, struct service_spec *spec,
                const struct yaml_node *document);

/* Writes these keys in service file syntax. */
void mesh_write(struct buf *out, const struct mesh_spec *m);

extern const struct schema mesh_fallback_schema, mesh_sticky_schema;
extern const struct schema_choice mesh_client_closes[];

#endif
