#ifndef KITH_SPEC_CONTAINER_KEYS_H
#define KITH_SPEC_CONTAINER_KEYS_H
/*
 * The container keys of a service file:
 *
 *     run: {image: nginx:1.25}               or "oci:/srv/images:nginx", an OCI layout on each host
 *     run: {image: ..., exec: [prog, arg]}   replaces the image's command; args: [arg] replaces only its arguments
 *     run: {image: ..., workdir: /app, hosts: {db: "${endpoint.db}"}}
 *     volumes: [{data: /var/lib/x}, {host: /srv, at: /srv, read_only: true}]
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* schema_key.read callbacks. `field` is the struct service_spec. */
void container_read_image(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field);
void container_read_args(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field);
void container_read_volumes(struct schema_context *c, const struct schema_key *key,
                            const struct yaml_node *node, void *field);

/* Reads {port: 8080, inside: 80}: an item of `ports` that has a different number inside the container. */
void container_read_port(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, struct port_spec *ret);

/* Call after all keys are read. Checks the constraints between keys. */
void container_check(struct schema_context *c, const struct service_spec *spec,
                     const struct yaml_node *document);

/* True if the container stores data in the slot's data directory, or `mounts` has a writable host path. */
bool container_has_data(const struct container_spec *container);

extern const struct schema container_volume_schema;
extern const struct schema container_port_schema;

#endif
