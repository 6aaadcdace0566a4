#ifndef KITH_CMD_KITH_BATCH_H
#define KITH_CMD_KITH_BATCH_H
/* A change with --expect, --depends or --deadline, which is sent as a batch of one command. */
#include "cmd/kith/kith.h"
#include "core/wire/gen/batch.h"

/* The command line has one of these flags. */
bool batch_has_terms(const struct kith *k);

/* Submits it under this id, and prints what it did once it is carried out; with --depends that is waited for only
 * with --wait. KITH_DONE, or what has been said. */
int batch_submit_one(struct kith *k, struct batch_step step, const struct ulid *id);

#endif
