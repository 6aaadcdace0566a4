#ifndef KITH_CONTROL_UNSEALING_H
#define KITH_CONTROL_UNSEALING_H
/*
 * Decrypts an instance's secrets on its host, for one start. A secret is "sealed to" a host if it is encrypted so that
 * the host's key can open it.
 */
#include "core/control/host/local.h"

/* Returns true if the instance cannot start, because a secret is not set or not sealed to this host. Its row then
 * shows the reason. */
bool unsealing_must_wait(struct context *c, struct turn *t, struct local *i);

/* Decrypts the secrets into i->launch, allocated in mem. Returns false, and fills in nothing, if a secret is
 * unavailable. */
bool unsealing_decrypt(struct context *c, struct turn *t, struct local *i, struct arena *mem);
/* Wipes the secrets. Call once the start effect has its own copy. */
void unsealing_wipe(struct local *i);

#endif
