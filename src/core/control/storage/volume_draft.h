#ifndef KITH_CONTROL_VOLUME_DRAFT_H
#define KITH_CONTROL_VOLUME_DRAFT_H
/*
 * Changes the volume table by optimistic concurrency, like a Kubernetes update with a resourceVersion. The table is a
 * single value that the voters decide with Paxos. A draft is this host's edited copy.
 *
 * The draft is rebuilt in every reconcile step from the last decided table, and is proposed with the next sequence
 * number. The voters accept one table for each number, so a draft takes effect only if its base is still current. A
 * proposal gets no response: a host that still needs a change after the next decision drafts it again.
 */
#include "core/control/catalog/volumes.h"
#include "core/state/turn.h"

#define VOLUME_DRAFT_RETRY (500 * KITH_MS)
/* No volume is added beyond this encoded size. The rest of the row is reserved for moves. */
#define VOLUME_DRAFT_BYTES_MAX (160u << 10)

struct context;
struct key_store;

struct volume_draft { /* initialize `base` and zero the rest */
    const struct volumes *base;
    struct volume *new_items; /* NULL until the first change */
    bool *edited;             /* parallel to base->items */
    uint32_t count;
    bool closed; /* further changes are discarded, as they could conflict with earlier ones */
    struct arena mem;
};

struct volume_proposals { /* valid when zeroed */
    uint64_t sequence;    /* table number of the last proposal */
    kith_time retry_us;
};

/* Returns the mutable copy of `v`, which must point into base->items. A volume that is being removed and has no
 * leftovers is omitted from the proposal. */
struct volume *volume_draft_edit(struct volume_draft *d, const struct volume *v);
bool volume_draft_is_edited(const struct volume_draft *d, const struct volume *v);
/* Whether the table has space for changes other than moves. */
bool volume_draft_has_capacity(const struct volume_draft *d);
/* Returns false if the table is full. Ignores a volume whose name is already in the draft. The strings of `v` are
 * borrowed. */
bool volume_draft_add(struct volume_draft *d, const struct volume *v);
/* Adds `node` to the volume's leftovers, the hosts that must delete their files, or removes it. `copy` comes from
 * volume_draft_edit(). */
void volume_draft_set_leftover(struct volume_draft *d, struct volume *copy, const struct ulid *node,
                               bool on);
/* Marks the volume for removal: every host with its files must delete them. */
void volume_draft_remove(struct volume_draft *d, const struct volume *v);
/* Removes the volume from the table, but keeps its files. */
void volume_draft_release(struct volume_draft *d, const struct volume *v);
/* Closes the draft to further changes, unless it is empty. */
void volume_draft_close(struct volume_draft *d);

/* Proposes the draft if it has changes, and frees it. Returns the time for a retry. */
kith_time volume_draft_propose(struct volume_draft *d, struct volume_proposals *last,
                               struct key_store *store, struct context *c, struct turn *t);
/* Handles the message propose_volumes. */
void volume_draft_receive(struct key_store *store, struct context *c, struct turn *t,
                          struct bytes payload);

#endif
