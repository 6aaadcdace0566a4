#ifndef KITH_SPEC_SECRET_KEYS_H
#define KITH_SPEC_SECRET_KEYS_H
/*
 * `secrets:` of a service file names secrets, and never has their values:
 *
 *     secrets:
 *       PW: db-password              the variable has the value
 *       KEY_FILE: {file: tls-key}    the variable has the path of a file with the value
 */
#include "core/wire/gen/service.h"
#include "formats/spec/schema.h"

/* `field` is the struct service_spec. */
void secret_keys_read(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field);
/* Call after all keys are read. Refuses variables that Kith or `env` also sets. */
void secret_keys_check(struct schema_context *c, const struct yaml_node *document);
void secret_keys_write(struct buf *out, const struct service_spec *spec);

#endif
