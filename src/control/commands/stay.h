#ifndef KITH_CONTROL_STAY_H
#define KITH_CONTROL_STAY_H
/*
 * The commands about where slots and their data are: move, drain, undrain (moving.h) and drop_data. What some write are
 * rows of table cluster, by keys that versions without them pass on:
 *
 *   drain/NODE     nothing is to be on this host that can be elsewhere
 *   rebalance/     somebody wants what is on hosts distributed again (placement/balance.h)
 *   drop/LINEAGE   its host removes that folder, also when it comes back within STAY_DROP_KEEP only
 */
#include "control/commands/draft.h"
#include "wire/gen/client.h"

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
