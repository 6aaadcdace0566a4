#ifndef KITH_CONTROL_VOLUME_WORK_H
#define KITH_CONTROL_VOLUME_WORK_H
/* One step of this host's work on volumes: what volume_home.c, volume_move.c and volume_requests.c have in common. */
#include "core/control/common/context.h"
#include "core/control/storage/tasks.h"
#include "core/control/storage/volume_draft.h"

struct blobs;
struct locals;
struct place;
struct write_lease;

struct volume_work {
    struct context *context;
    struct turn *turn;
    struct place *place;
    const struct locals *locals;
    struct blobs *blobs;
    struct tasks *tasks;
    struct key_store *store;
    struct write_lease *lease;
    struct volume_draft draft;
    kith_time at_us; /* when to take the next step though nothing changes */
};

#define VOLUMES_FOREACH(v, w)                                                                      \
    for (uint32_t k_##v = 0;                                                                       \
         k_##v < (w)->draft.base->count && ((v) = &(w)->draft.base->items[k_##v]); k_##v++)

/* Whether that time has come. If not, the next step is taken then. */
bool volume_work_is_due(struct volume_work *w, kith_time at_us);
/* Runs a pass over the volume's directory. */
void volume_work_transfer(struct volume_work *w, struct task *task, const struct volume *v,
                          enum data_pass pass);
/* Changes the note of a volume, if it differs. */
void volume_work_note(struct volume_work *w, const struct volume *v, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A service of the group that this host cannot take; NULL: it takes all. */
const struct service *volume_work_misfit(struct volume_work *w, const struct volume_group *group,
                                         const struct ulid *node);
/* Whether it is a live host other than `except`, which may be zero, that is not drained and takes the whole group. */
bool volume_work_is_candidate(struct volume_work *w, const struct volume_group *group,
                              const struct ulid *except, const struct ulid *node);
/* The best of those. False: there is none. */
bool volume_work_choose(struct volume_work *w, const struct volume_group *group,
                        const struct ulid *except, struct ulid *ret);

/* volume_draft_remove(), also on the hosts that keep its data from before a failover. */
void volume_work_remove(struct volume_work *w, const struct volume *v);
/* A service that is not removed and mounts it; NULL: none. */
const struct service *volume_work_user(struct volume_work *w, const struct volume *v);

#endif
