#ifndef KITH_CONTROL_FIRST_CHECK_H
#define KITH_CONTROL_FIRST_CHECK_H
/*
 * Decides whether a new process may be checked sooner than Docker would (services/check_timing.h), which keeps updates
 * and failovers fast. It may not while it is likely to initialise data: the service has never been healthy, a volume is
 * new to it, or it is a database with a new image.
 *
 * Earlier health is inferred from the rows of the service. If those are wrong about the data, listen_wait.h still holds
 * the check back until the process listens.
 */
#include "core/control/common/context.h"

struct local_instance;

bool first_check_may_be_early(const struct context *c, const struct turn *t,
                              const struct local_instance *i);

#endif
