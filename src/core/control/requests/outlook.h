#ifndef KITH_CONTROL_OUTLOOK_H
#define KITH_CONTROL_OUTLOOK_H
/* Handles get_what_if: describes in sentences the effect of losing hosts, or where the services of a file would be
 * placed. */
#include "core/control/common/context.h"

struct place;

/* With this many live hosts or more, a request must name the hosts to lose. */
#define OUTLOOK_HOSTS 64

void outlook_what_if(struct place *place, struct context *c, struct turn *t,
                     const struct incoming *in);

#endif
