#ifndef KITH_CONTROL_VOLUME_CTX_H
#define KITH_CONTROL_VOLUME_CTX_H
/*
 * The context of one reconcile step for volumes, and helpers shared by the volume, copy and snapshot modules. It
 * lives for one storage_reconcile(), and borrows everything except `draft`, the pending edits to the volume table.
 *
 * A volume's home is the host that stores it. A group is the volumes that must share a home, with the services that
 * mount them.
 */
#include "core/control/common/context.h"
#include "core/control/storage/tasks.h"
#include "core/control/storage/volume_draft.h"

struct blobs;
struct local_instances;
struct scheduler;
struct sync_homes;
struct write_lease;

struct volume_ctx {
    struct context *context;
    struct turn *turn;
    struct scheduler *scheduler;
    const struct local_instances *instances;
    struct blobs *blobs;
    struct tasks *tasks;
    struct key_store *store;
    struct write_lease *lease;
    struct sync_homes *sync;
    struct volume_draft draft;
    kith_time deadline_us; /* deadline for the next step, even without changes */
};

#define VOLUMES_FOREACH(v, w)                                                                      \
    for (uint32_t k_##v = 0;                                                                       \
         k_##v < (w)->draft.base->count && ((v) = &(w)->draft.base->items[k_##v]); k_##v++)

/* Returns whether `at_us` has been reached. If not, schedules a step for that time. */
bool volume_ctx_check_deadline(struct volume_ctx *w, kith_time at_us);
/* Starts `task` as a data pass: a creation, copy or deletion of the volume's directory. */
void volume_ctx_start_pass(struct volume_ctx *w, struct task *task, const struct volume *v,
                           enum data_pass pass);
/* Sets the volume's note, a status message for users, in the draft if it differs. */
void volume_ctx_set_note(struct volume_ctx *w, const struct volume *v, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A service of the group that cannot be placed on `node`, or NULL if all can. */
const struct service *volume_ctx_find_unplaceable(struct volume_ctx *w,
                                                  const struct volume_group *group,
                                                  const struct ulid *node);
/* Whether `node` is alive, is not drained, differs from `except` (which may be zero), and can run the whole group. */
bool volume_ctx_is_candidate(struct volume_ctx *w, const struct volume_group *group,
                             const struct ulid *except, const struct ulid *node);
/* Picks the best candidate host. Returns false if there is none. */
bool volume_ctx_choose_host(struct volume_ctx *w, const struct volume_group *group,
                            const struct ulid *except, struct ulid *ret);

/* Like volume_draft_remove(), but includes the hosts that retain data of the volume. */
void volume_ctx_remove(struct volume_ctx *w, const struct volume *v);
/* A service that mounts the volume and is not removed, or NULL. */
const struct service *volume_ctx_find_service(struct volume_ctx *w, const struct volume *v);

#endif
