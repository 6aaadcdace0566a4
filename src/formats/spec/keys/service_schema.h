#ifndef KITH_SPEC_KEYS_SERVICE_SCHEMA_H
#define KITH_SPEC_KEYS_SERVICE_SCHEMA_H
/* The keys of a service file for editors and for the manual, from the tables that the reader uses
 * (formats/spec/schema.h). */
#include "lib/base/buf.h"

/* Writes a JSON Schema, draft 7. It accepts every valid file, and detects unknown keys and most wrong types. With
 * `compose`, the schema is for a Compose file, and checks only the x-kith of its services. */
void service_schema_json(struct buf *out, bool compose);

/* Writes the contents of docs/reference/service-keys.md. */
void service_schema_markdown(struct buf *out);

#endif
