#ifndef KITH_CONTROL_WHAT_IF_REQUESTS_H
#define KITH_CONTROL_WHAT_IF_REQUESTS_H
/* Handles get_what_if: describes in sentences the effect of losing hosts, or where the services of a file would be
 * placed. */
#include "core/control/common/context.h"

struct scheduler;

/* With this many live hosts or more, a request must name the hosts to lose. */
#define WHAT_IF_HOSTS_LIMIT 64

void what_if_on_request(struct scheduler *scheduler, struct context *c, struct turn *t,
                        const struct incoming *in);

#endif
