#ifndef KITH_SPEC_ARTIFACT_KEYS_H
#define KITH_SPEC_ARTIFACT_KEYS_H
/* `artifact: {url: https://example.org/app.tar.gz, sha256: SUM}`: what a host fetches before it starts an instance. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

extern const struct schema artifact_schema; /* into struct artifact_spec */

/* What only the whole document tells. */
void artifact_keys_check(struct schema_context *c, const struct service_spec *spec,
                         const struct yaml_node *document);

#endif
