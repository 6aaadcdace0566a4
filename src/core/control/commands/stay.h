#ifndef KITH_CONTROL_STAY_H
#define KITH_CONTROL_STAY_H
/*
 * The commands about the location of slots and their data: move, drain, undrain (moving.h) and drop_data. Some write
 * rows of table cluster, under keys that earlier versions replicate without understanding them:
 *
 *   drain/NODE     move everything off this host that can run elsewhere
 *   rebalance/     a user requested rebalancing (placement/balance.h)
 *   drop/LINEAGE   its host removes that directory; a host that is down does so if it returns within STAY_DROP_KEEP
 */
#include "core/control/commands/draft.h"
#include "core/wire/gen/client.h"

struct control;

#define STAY_DROP_KEEP (30 * 24 * KITH_HOUR)
#define REBALANCE_KEEP (1 * KITH_HOUR)

/* Carries it out, or says why not. False: it is no such command. */
bool stay_carry_out(struct draft *r, const struct change *request);

/* Drops all data that hosts have of a service. Returns how many folders. */
uint32_t stay_drop_all(struct draft *r, struct bytes service);

/* Writes or deletes a host's row. */
void stay_drain(struct draft *r, const struct ulid *node, bool on);

/* A row of table cluster came. */
void stay_row(struct control *c, struct turn *t, const struct row *row);

#endif
