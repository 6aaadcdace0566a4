#ifndef KITH_CONTROL_OUTLOOK_H
#define KITH_CONTROL_OUTLOOK_H
/* What placement would do, in sentences: what the loss of hosts would cost, and where a file's services would go. */
#include "core/control/common/context.h"

struct place;

/* Of more hosts the loss of each is not worked out in one answer. */
#define OUTLOOK_HOSTS 64

void outlook_what_if(struct place *place, struct context *c, struct turn *t,
                     const struct incoming *in);

#endif
