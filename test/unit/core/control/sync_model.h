#ifndef KITH_TEST_CONTROL_SYNC_MODEL_H
#define KITH_TEST_CONTROL_SYNC_MODEL_H
/*
 * A model of one PostgreSQL with `data.sync` and of its receivers, for pool_disks.h, which has the commits. The
 * database is in the first volume that its container mounts.
 *
 * It takes the worst case of each trap: commits wait only after the barrier, a receiver gets nothing that no commit
 * waits for, and a reboot loses all WAL that was not sealed. The log gets a line "WRONG ..." when the server runs on
 * data that lack an acknowledged commit.
 */
#include "world.h"

#include "core/wire/gen/copy.h"

struct sync_counts {
    uint32_t acknowledged, checks, sessions, merges;
    kith_time acknowledged_us;  /* of the last commit */
    kith_time longest_stall_us; /* between two commits */
};

struct sync_model *sync_model_new(struct world *w);
/* A test may reset them. */
struct sync_counts *sync_model_counts(struct world *w);
/* An operator has replaced the data, or has accepted a loss. */
void sync_model_forget_commits(struct world *w);

/* ---- for pool_disks.c; `contents` is the number of a volume's last commit ---- */

void sync_model_on_start(struct node *n, const struct ulid *instance, const uint32_t *contents);
void sync_model_on_commit(struct node *n, const uint32_t *contents);
void sync_model_on_power_off(struct node *n);
/* Returns false while the step has to wait. `snapshot` has the contents of the order's. */
bool sync_model_run_step(struct node *n, const struct pool_order *order, uint32_t snapshot,
                         struct sync_report *ret, const char **ret_error);
/* Returns an error, or NULL. */
const char *sync_model_merge(struct node *n, const struct ulid *session, uint32_t *contents);

#endif
