#ifndef KITH_CONTROL_SERVICE_NAMES_H
#define KITH_CONTROL_SERVICE_NAMES_H
/* Maps names to services. Holds references to the rows of table name, sorted by name. */
#include "core/state/state.h"
#include "lib/base/sorted_list.h"

struct catalog;

void service_names_deinit(struct sorted_list *names);
/* Returns false if no service has the name. */
bool service_names_find(const struct sorted_list *names, struct bytes name, struct ulid *ret);
/* Iterates over all names of a renamed service, including the current one. Start with an empty *name. Returns false
 * at the end, and immediately for a service that was never renamed. */
bool service_names_next(const struct catalog *c, const struct ulid *service, struct bytes *name);
/* Applies a row of table name, as the state holds it. */
void service_names_apply_row(struct catalog *c, const struct row *row);

#endif
