#ifndef KITH_CONTROL_HEAL_REQUESTS_H
#define KITH_CONTROL_HEAL_REQUESTS_H
/* Client requests about healing: what was done, and what would be. */
#include "core/state/turn.h"

struct context;

#define HEAL_TOLD_MS (24 * 3600 * 1000) /* `kith why` speaks of what is over for so long */

void heal_answer(struct turn *t, const struct incoming *in);       /* get_heals */
void heal_answer_flows(struct turn *t, const struct incoming *in); /* get_heal_flows */
void heal_put_flows(struct context *c, struct turn *t, const struct incoming *in);
/* What was tried about a service, for `kith why`: lines, up to `max`, in mem. Returns how many. */
uint32_t heal_explain(const struct turn *t, const struct ulid *service, struct bytes *lines,
                      uint32_t max, struct arena *mem);

#endif
