#ifndef KITH_SPEC_CONTAINER_KEYS_H
#define KITH_SPEC_CONTAINER_KEYS_H
/*
 * What a service file says about a container:
 *
 *     run: {image: nginx:1.25}               or "oci:/srv/images:nginx", a layout on each host
 *     run: {image: ..., exec: [prog, arg]}   in place of the image's program; args: [arg]: only its arguments
 *     run: {image: ..., workdir: /app, hosts: {db: "${endpoint.db}"}}
 *     volumes: [{data: /var/lib/x}, {host: /srv, at: /srv, read_only: true}]
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* For tables of keys; each gets the service's specification as its field. */
void container_read_image(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field);
void container_read_args(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field);
void container_read_volumes(struct schema_context *c, const struct schema_key *key,
                            const struct yaml_node *node, void *field);

/* {port: 8080, inside: 80}: one of `ports` that the program knows by another number. */
void container_read_port(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, struct port_spec *ret);

/* What concerns several keys. */
void container_check(struct schema_context *c, const struct service_spec *spec,
                     const struct yaml_node *document);

/* Whether some of it is kept in the slot's data folder. */
bool container_has_data(const struct container_spec *container);

extern const struct schema container_volume_schema;
extern const struct schema container_port_schema;

#endif
