#ifndef KITH_CONTROL_HEAL_REQUESTS_H
#define KITH_CONTROL_HEAL_REQUESTS_H
/* Handles client requests about auto-remediation: its history and its workflows. */
#include "core/state/turn.h"

struct context;

#define HEAL_EXPLAIN_MS (24 * 3600 * 1000) /* `kith why` shows a finished remediation this long */

void heal_reply_list(struct turn *t, const struct incoming *in);  /* get_heals */
void heal_reply_flows(struct turn *t, const struct incoming *in); /* get_heal_flows */
void heal_put_flows(struct context *c, struct turn *t, const struct incoming *in);
/* Describes a service's remediations for `kith why`, in up to `max` lines allocated in mem. Returns the number of
 * lines. */
uint32_t heal_explain(const struct turn *t, const struct ulid *service, struct bytes *lines,
                      uint32_t max, struct arena *mem);

#endif
