#ifndef KITH_SPEC_CONTAINER_SETTINGS_H
#define KITH_SPEC_CONTAINER_SETTINGS_H
/*
 * The keys `container` and `mounts` of a service file:
 *
 *     container: {init: false, shm_size: 256MiB, cap_add: [NET_ADMIN], ulimits: {nofile: {soft: 1024, hard: 4096}}}
 *     mounts: [{volume: uploads, at: /srv/uploads}, {content: ./nginx.conf, at: /etc/nginx/nginx.conf}, {tmpfs: /tmp}]
 *
 * Which values are valid is decided by core/wire/container_rules.h.
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

extern const struct schema container_settings_schema; /* fills a struct container_spec */

/* `field` is the container_spec. */
void container_settings_read_mounts(struct schema_context *c, const struct schema_key *key,
                                    const struct yaml_node *node, void *field);

/* Call after all keys are read. `node` is the value of `container`, or NULL. */
void container_settings_check(struct schema_context *c, const struct service_spec *spec,
                              const struct yaml_node *node);

void container_settings_write(struct buf *out, const struct container_spec *container);

extern const struct schema container_mount_schema;

#endif
