#ifndef KITH_SPEC_SERVICE_CHECK_H
#define KITH_SPEC_SERVICE_CHECK_H
/* Validates the constraints between the keys of one service document, beyond the table of service_keys.h. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* Reports violated constraints, and sets the defaults that depend on other keys. For example, a check uses the
 * service's only port. */
void service_check(struct schema_context *c, struct service_spec *spec,
                   const struct yaml_node *document);

#endif
