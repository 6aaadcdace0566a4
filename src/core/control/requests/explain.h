#ifndef KITH_CONTROL_EXPLAIN_H
#define KITH_CONTROL_EXPLAIN_H
/*
 * Explains the current state from this host's own rows: the reasons that decisions have recorded, as sentences, with
 * the outermost fact first.
 */
#include "core/control/common/context.h"
#include "core/control/placement/rank.h"

struct control;
struct place;

void explain_why(struct control *control, struct turn *t, const struct incoming *in);
/* Why a service is not at its count; empty when it is. In the arena of `tally`, which several of these share. */
struct bytes explain_problem(const struct place *place, const struct context *c,
                             const struct service *s, struct tally *tally);
/* Of one that is at its count: where it runs against place.with or not_with. In the tally's memory; empty: nowhere. */
struct bytes explain_broken_rule(const struct catalog *c, const struct service *s,
                                 struct tally *tally);

#endif
