#ifndef KITH_CONTROL_VALIDATE_SECRETS_H
#define KITH_CONTROL_VALIDATE_SECRETS_H
/*
 * Refuses to apply a service that names a missing secret. Otherwise a mistyped name would replace a running instance
 * with one that cannot start.
 */
#include "core/control/commands/validate.h"

/* As validate_apply(). */
bool validate_secrets(const struct state *state, const struct apply *request,
                      struct validate_error *err);

#endif
