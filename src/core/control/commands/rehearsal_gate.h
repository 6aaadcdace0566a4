#ifndef KITH_CONTROL_REHEARSAL_GATE_H
#define KITH_CONTROL_REHEARSAL_GATE_H
/*
 * Decides whether a deploy must pass a rehearsal first (operations/rehearsal.h). It must if the stack has services, and
 * this deployment or the live release requires rehearsals.
 *
 * The newest rehearsal with the deploy's fingerprint counts, for REHEARSAL_VALID_MS. A fingerprint covers the services
 * with their images and variables, and the stack's newest release, whose migration may have changed the schema.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/client.h"

#define FEATURE_REHEARSALS 6
#define REHEARSAL_VALID_MS (24 * KITH_HOUR / KITH_MS)

/* `request` must be as the client has sent it, with a deployment. The result reveals no password. */
struct key32 rehearsal_gate_fingerprint(const struct turn *t, const struct apply *request,
                                        struct arena *mem);
/* Whether the live release requires rehearsals, as its source records. Without one, the stack's last deploy counts. */
bool rehearsal_gate_is_on(const struct state *state, struct bytes stack, struct arena *mem);
bool rehearsal_gate_blocks(const struct context *c, const struct turn *t,
                           const struct apply *request, struct arena *mem);

#endif
