#ifndef KITH_CONTROL_WHY_NOT_H
#define KITH_CONTROL_WHY_NOT_H
/* Why a host does not have a slot, in sentences, by the rules that place it (placement/choice.h). */
#include "core/control/common/context.h"

struct endpoint_set;
struct place;

/* Of SERVICE@CLUSTER: why that cluster does not find it. */
void why_not_answer(const struct endpoint_set *ep, struct place *place, struct context *c,
                    struct turn *t, const struct incoming *in);

#endif
