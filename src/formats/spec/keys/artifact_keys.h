#ifndef KITH_SPEC_ARTIFACT_KEYS_H
#define KITH_SPEC_ARTIFACT_KEYS_H
/* `artifact: {url: https://example.org/app.tar.gz, sha256: SUM}`: a file that a host downloads before it starts an
 * instance. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

extern const struct schema artifact_schema; /* fills a struct artifact_spec */

/* Call after all keys are read. Refuses an artifact together with an image. */
void artifact_keys_check(struct schema_context *c, const struct service_spec *spec,
                         const struct yaml_node *document);

#endif
