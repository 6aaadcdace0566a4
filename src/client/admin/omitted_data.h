#ifndef KITH_ADMIN_OMITTED_DATA_H
#define KITH_ADMIN_OMITTED_DATA_H
/* Warns on stderr about the writable mounts of a service that its backups or a clone do not cover. */
#include "core/wire/gen/service.h"

/* Prints nothing for a service without backups. */
void omitted_data_warn_of_backup(const struct service_spec *spec);

/* `spec` is a service of the new stack, and `from` is the stack that is cloned. */
void omitted_data_warn_of_clone(const struct service_spec *spec, const char *from);

#endif
