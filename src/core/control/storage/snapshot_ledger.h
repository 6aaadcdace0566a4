#ifndef KITH_CONTROL_SNAPSHOT_LEDGER_H
#define KITH_CONTROL_SNAPSHOT_LEDGER_H
/* This host's row about the snapshots of one set (catalog/snapshot_rows.h), while it is being changed. */
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/common/context.h"

struct snapshot_ledger {
    struct context *context;
    struct turn *turn;
    struct ulid set;
    const struct volume *first; /* of the set; NULL: this host is not its home */
    struct snapshot_row row;    /* its lists are the two below, which have room for all items */
    struct volume_snapshot *snapshots;
    struct data_version *versions;
    bool existed;
    struct arena mem;
};

void snapshot_ledger_init(struct snapshot_ledger *l, struct context *c, struct turn *t,
                          const struct ulid *set);
void snapshot_ledger_deinit(struct snapshot_ledger *l);
/* False: the registry takes no writes. */
bool snapshot_ledger_write(struct snapshot_ledger *l);
void snapshot_ledger_delete(struct snapshot_ledger *l);

/* On the home: adds a snapshot of the present volumes, as `creating`. NULL: the row is full. */
struct volume_snapshot *snapshot_ledger_add(struct snapshot_ledger *l, struct volume_snapshot s);
/* NULL: there is none. */
struct volume_snapshot *snapshot_ledger_find(struct snapshot_ledger *l, const struct ulid *id);
struct volume_snapshot *snapshot_ledger_creating(struct snapshot_ledger *l);
/* These also write an event. */
void snapshot_ledger_succeed(struct snapshot_ledger *l, struct volume_snapshot *s);
void snapshot_ledger_fail(struct snapshot_ledger *l, struct volume_snapshot *s, const char *why);
void snapshot_ledger_remove(struct snapshot_ledger *l, struct volume_snapshot *s);
/* Removes all but the newest `keep` snapshots before updates. */
void snapshot_ledger_prune(struct snapshot_ledger *l, uint32_t keep);

/* Lets this version of a service use the data. */
void snapshot_ledger_admit(struct snapshot_ledger *l, const struct ulid *service,
                           const struct ulid *version);
/* Says why a service, which has an entry, waits for its rollback. */
void snapshot_ledger_block(struct snapshot_ledger *l, const struct ulid *service, const char *why);

#endif
