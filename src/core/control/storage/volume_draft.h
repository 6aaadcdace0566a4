#ifndef KITH_CONTROL_VOLUME_DRAFT_H
#define KITH_CONTROL_VOLUME_DRAFT_H
/*
 * This host's draft of the next version of the table of volumes.
 *
 * A draft is rebuilt in every step from the last decided table, and is proposed with the next number. The voters accept
 * one table for each number, so a draft takes effect only if nothing that it was based on has changed. A proposal gets
 * no response: a host that still wants a change after the next decision drafts it again.
 */
#include "core/control/catalog/volumes.h"
#include "core/state/turn.h"

#define VOLUME_DRAFT_RETRY (500 * KITH_MS)
#define VOLUME_DRAFT_BYTES_MAX                                                                     \
    (160u << 10) /* before a volume is added; the rest of a row is left for moves */

struct context;
struct key_store;

struct volume_draft { /* all but `base` zeroed at first */
    const struct volumes *base;
    struct volume *items; /* NULL: nothing was changed */
    bool *edited;         /* for each of base->items */
    uint32_t count;
    bool closed; /* later changes are discarded: they could contradict those that it has */
    struct arena mem;
};

struct volume_proposals { /* a zeroed one is valid */
    uint64_t number;      /* of the last one */
    kith_time retry_us;
};

/* The copy of one of base->items, to be changed. One that is being removed and has no leftovers is left out of the
 * proposal. */
struct volume *volume_draft_edit(struct volume_draft *d, const struct volume *v);
bool volume_draft_is_edited(const struct volume_draft *d, const struct volume *v);
/* Whether the table may grow by anything but moves. */
bool volume_draft_has_room(const struct volume_draft *d);
/* False: the table is full. A volume whose name is taken in the draft is ignored. Its texts are borrowed. */
bool volume_draft_add(struct volume_draft *d, const struct volume *v);
/* Adds this host to the leftovers of a copy, or removes it. */
void volume_draft_set_leftover(struct volume_draft *d, struct volume *copy, const struct ulid *node,
                               bool on);
/* Every host that has files of it is to delete them. */
void volume_draft_remove(struct volume_draft *d, const struct volume *v);
/* Takes it out of the table, and leaves its files where they are. */
void volume_draft_release(struct volume_draft *d, const struct volume *v);
/* Closes it, if it has changes. */
void volume_draft_close(struct volume_draft *d);

/* Proposes it if it has changes, and frees it. Returns when to draft again. */
kith_time volume_draft_propose(struct volume_draft *d, struct volume_proposals *last,
                               struct key_store *store, struct context *c, struct turn *t);
/* Message propose_volumes. */
void volume_draft_receive(struct key_store *store, struct context *c, struct turn *t,
                          struct bytes payload);

#endif
