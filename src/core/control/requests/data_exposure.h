#ifndef KITH_CONTROL_DATA_EXPOSURE_H
#define KITH_CONTROL_DATA_EXPOSURE_H
/* The lines of `kith debug exposure` and `kith debug what-if` about data: the standby copies and backups that remain of
 * each volume and data directory if its host is lost. */
#include "core/control/requests/text_reply.h"

/* Covers the data on the `lost` hosts, assuming that all of them fail. If `lost_n` is 0, covers all data, each
 * assuming that only its own host fails. */
void data_exposure_add(struct text_reply *l, const struct context *c, const struct turn *t,
                       const struct ulid *lost, uint32_t lost_n);

#endif
