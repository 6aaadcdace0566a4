#ifndef KITH_CONTROL_NAMES_H
#define KITH_CONTROL_NAMES_H
/* Which service each name stands for: the contents of table name's rows, in order of name. */
#include "core/state/state.h"
#include "lib/base/sorted_list.h"

struct catalog;

void names_deinit(struct sorted_list *names);
/* False: no service has the name. */
bool names_find(const struct sorted_list *names, struct bytes name, struct ulid *ret);
/* For each name of a service that was renamed, the present one among them: `*name` is empty before the first. False at
 * the end, and at once for all other services. */
bool names_next_former(const struct catalog *c, const struct ulid *service, struct bytes *name);
/* A row of table name, as the state holds it. */
void names_take(struct catalog *c, const struct row *row);

#endif
