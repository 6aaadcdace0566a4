#ifndef KITH_CONTROL_OUTLOOK_DATA_H
#define KITH_CONTROL_OUTLOOK_DATA_H
/* The lines of `kith exposure` and `kith what-if` about data: what is left of each volume and data directory without
 * its host. */
#include "core/control/requests/lines.h"

/* Of the data on these hosts, if all of them were lost. With `lost_n` 0: of all data, if only their host were. */
void outlook_data_add(struct lines *l, const struct context *c, const struct turn *t,
                      const struct ulid *lost, uint32_t lost_n);

#endif
