#ifndef KITH_CONTROL_VET_SECRETS_H
#define KITH_CONTROL_VET_SECRETS_H
/*
 * A service is not applied with a secret that is not there: a mistyped name would stop an instance that runs, for one
 * that cannot start.
 */
#include "control/commands/vet.h"

/* As vet_apply(). */
bool vet_secrets(const struct state *state, const struct apply *request, struct vet_error *err);

#endif
