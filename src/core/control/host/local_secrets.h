#ifndef KITH_CONTROL_LOCAL_SECRETS_H
#define KITH_CONTROL_LOCAL_SECRETS_H
/*
 * Decrypts an instance's secrets on its host, for one start. A secret is "sealed to" a host if it is encrypted so that
 * the host's key can open it.
 */
#include "core/control/host/local_instance.h"

/* Returns true if the instance cannot start, because a secret is not set or not sealed to this host. Its row then
 * shows the reason. */
bool local_secrets_must_wait(struct context *c, struct turn *t, struct local_instance *i);

/* Decrypts the secrets into i->launch, allocated in mem. Returns false, and fills in nothing, if a secret is
 * unavailable. */
bool local_secrets_decrypt(struct context *c, struct turn *t, struct local_instance *i,
                           struct arena *mem);
/* Wipes the secrets. Call once the start effect has its own copy. */
void local_secrets_wipe(struct local_instance *i);

#endif
