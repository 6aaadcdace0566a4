#ifndef KITH_SPEC_SERVICE_CHECK_H
#define KITH_SPEC_SERVICE_CHECK_H
/* Validates the constraints between the keys of one service document, beyond the table of service_keys.h. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

/* Reports what does not; settles what follows from other keys (the only port is the checked one).
 */
void service_check(struct schema_context *c, struct service_spec *spec,
                   const struct yaml_node *document);

#endif
