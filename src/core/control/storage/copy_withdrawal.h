#ifndef KITH_CONTROL_COPY_WITHDRAWAL_H
#define KITH_CONTROL_COPY_WITHDRAWAL_H
/*
 * A home with a fault (copy_health.h) withdraws the set if a standby can take over, or if its data went back in time.
 * It freezes the writers, and gives up its lease for the set once they are certainly fenced. Its other sets are not
 * interrupted. If the fault ends before the promotion, the writers continue.
 *
 * A disk that is only slow or full may still be readable. The home then takes one more snapshot, and keeps the lease
 * for up to COPY_LAST_PASS_WAIT until a standby has it, so that the failover loses nothing.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_LAST_PASS_WAIT (10 * KITH_SEC)

bool copy_withdrawal_applies(struct volume_ctx *w, const struct volume *first);
void copy_withdrawal_reconcile(struct volume_ctx *w);

#endif
