#ifndef KITH_CONTROL_COPY_HANDOVER_H
#define KITH_CONTROL_COPY_HANDOVER_H
/*
 * The moves (volume_move.h) that the home of a copy set starts automatically. They lose no writes.
 *
 * - A host that shuts down moves its sets with automatic failover to their standbys. If that fails, it sends a final
 *   snapshot instead (copy_home.h).
 * - A host that has taken a set over, and cannot start its services, moves it to the next host.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_HANDOVER_ATTEMPTS 2
/* The services run for at most this long while the standby catches up. */
#define COPY_HANDOVER_CATCH_UP (10 * KITH_SEC)
#define COPY_HANDOVER_TIMEOUT  (45 * KITH_SEC)
/* A host keeps a set whose services have not failed within this time. */
#define COPY_ATTEMPT_TIMEOUT (5 * KITH_MIN)

/* Returns whether a shutdown has to wait. */
bool copy_handover_reconcile(struct volume_ctx *w);

#endif
