#ifndef KITH_CONTROL_EXPLAIN_H
#define KITH_CONTROL_EXPLAIN_H
/*
 * Implements `kith why`: explains the state of a service or instance from the reasons recorded in this host's rows,
 * from the general to the specific.
 */
#include "core/control/common/context.h"
#include "core/control/placement/ranking.h"

struct control;
struct scheduler;

void explain_why(struct control *control, struct turn *t, const struct incoming *in);
/* Explains why a service is below its desired count; empty if it is not. `ranking` is scratch space for per-host
 * usage, reusable across calls. The text is allocated in the ranking's arena. */
struct bytes explain_problem(const struct scheduler *scheduler, const struct context *c,
                             const struct service *s, struct ranking *ranking);
/* Describes the first placement that violates place.with or place.not_with; empty if none does. Allocates in the
 * ranking's arena. */
struct bytes explain_broken_rule(const struct catalog *c, const struct service *s,
                                 struct ranking *ranking);
/* The same for an update or rollback whose data is on a host where the service cannot run. */
struct bytes explain_blocked_update(const struct catalog *c, const struct service *s,
                                    struct ranking *ranking);

/* Returns a sentence that advises `kith restore --lost`, with a trailing space, or "" if the slot has no backup. */
const char *explain_lost_data(const struct catalog *c, const struct service *s,
                              const struct slot *slot, struct arena *mem);

/* Appends a clause about the host with the data that the instance's next version needs, if that is another host. */
void explain_next_data_host(struct buf *out, const struct catalog *c, const struct instance *i);

#endif
