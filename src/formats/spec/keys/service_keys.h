#ifndef KITH_SPEC_SERVICE_KEYS_H
#define KITH_SPEC_SERVICE_KEYS_H
/* The table of a service document's keys, and their defaults. */
#include "core/wire/wire.h"
#include "formats/spec/schema.h"

extern const struct schema service_schema;         /* fills a struct service_spec */
extern const struct service_spec service_defaults; /* points only to static memory */

#endif
