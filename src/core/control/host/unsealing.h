#ifndef KITH_CONTROL_UNSEALING_H
#define KITH_CONTROL_UNSEALING_H
/*
 * The one place where secrets are decrypted: on the host that starts an instance that names them, for that start.
 */
#include "core/control/host/local.h"

/* True: it cannot start yet, since a secret is not set or not sealed to this host, and its row says so. */
bool unsealing_awaits(struct context *c, struct turn *t, struct local *i);

/* Fills in the secrets of i->run; they lie in mem. False: as above, and nothing is filled in. */
bool unsealing_begin(struct context *c, struct turn *t, struct local *i, struct arena *mem);
/* Wipes them, once the effect has its copy. */
void unsealing_end(struct local *i);

#endif
