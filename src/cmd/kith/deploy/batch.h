#ifndef KITH_CMD_KITH_BATCH_H
#define KITH_CMD_KITH_BATCH_H
/* A change with --expect, --depends or --deadline, which is sent as a batch of one command. */
#include "cmd/kith/kith.h"
#include "core/wire/gen/batch.h"

/* True if the command line has one of these flags. */
bool batch_has_conditions(const struct kith *k);

/* Submits the step under this id, waits until it has run, and prints its result. With --depends it waits only if
 * --wait is given too. Returns an exit status. */
int batch_submit_one(struct kith *k, struct batch_step step, const struct ulid *id);

#endif
