#ifndef KITH_SPEC_BACKUP_KEYS_H
#define KITH_SPEC_BACKUP_KEYS_H
/* `backup: {to: URL, every: 1h, keep: {daily: 7}}`, or the URL alone. */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

/* A schema_key.read callback. `field` is the struct service_spec. */
void backup_keys_read(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field);

extern const struct schema backup_schema;

#endif
