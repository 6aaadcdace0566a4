#ifndef KITH_SPEC_FILE_KEYS_H
#define KITH_SPEC_FILE_KEYS_H
/*
 * `files` of a service file: files that its instances find in their directory or container.
 *
 *     files:
 *       conf/site.conf: "listen ${port.http}"
 *       app.conf: {text: "db ${endpoint.db}", mode: 0640, reload: HUP}    or [prog, arg], {exec: [prog], timeout: 30s}
 *
 * A path is relative to the directory, or absolute in a container. The mode is octal, without setuid and setgid bits.
 */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

#define FILE_KEYS_TEXT_MAX 32768

/* `field` is the struct service_spec. */
void file_keys_read(struct schema_context *c, const struct schema_key *key,
                    const struct yaml_node *node, void *field);
/* Call after all keys are read. Checks the paths and the use of ${data}, which differ for containers. */
void file_keys_check(struct schema_context *c, const struct service_spec *spec,
                     const struct yaml_node *document);
/* True if the text of any file uses ${data}. */
bool file_keys_uses_data_dir(const struct service_spec *spec);

extern const struct schema file_keys_schema;

#endif
