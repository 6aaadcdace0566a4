#ifndef KITH_CONTROL_WHY_REMOTE_H
#define KITH_CONTROL_WHY_REMOTE_H
/* The output of `kith debug why-not SERVICE@CLUSTER`: why another cluster cannot discover a service of this one, and
 * why this one cannot call that cluster's service of the same name. */
#include "core/control/common/context.h"
#include "core/control/requests/text_reply.h"

struct endpoint_set;

/* `bridge` names the link to the other cluster. Returns false if there is no such bridge. */
bool why_remote_explain(struct text_reply *l, const struct endpoint_set *ep,
                        const struct context *c, const struct turn *t, struct bytes service,
                        struct bytes bridge);

#endif
