#ifndef KITH_CONTROL_LOOKUP_CHANGES_H
#define KITH_CONTROL_LOOKUP_CHANGES_H
/*
 * The queue of pending service discovery updates. Each host publishes discovery data (lookups) to its local
 * applications. Code that changes a service or a member queues its name or id here, and
 * core/control/endpoints/discovery.h publishes the queued entries. The queue owns its entries.
 */
#include "lib/base/tree.h"
#include "lib/base/ulid.h"

struct changed_name {
    struct bytes name; /* owned */
    TREE_ENTRY(changed_name) by_name;
};

struct changed_member {
    struct ulid id;
    TREE_ENTRY(changed_member) by_id;
};

static inline int changed_name_compare(const struct changed_name *a, const struct changed_name *b)
{
    return bytes_compare(a->name, b->name);
}

static inline int changed_member_compare(const struct changed_member *a,
                                         const struct changed_member *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(changed_names, changed_name);
TREE_HEAD(changed_members, changed_member);
TREE_FUNCTIONS(changed_names, changed_name, by_name, changed_name_compare)
TREE_FUNCTIONS(changed_members, changed_member, by_id, changed_member_compare)

struct lookup_changes { /* all zeros is valid, and disabled */
    bool enabled;       /* this host publishes lookups */
    /* Incremented when names are published, so callers can queue a name once per round. */
    uint64_t round;
    struct changed_names names;
    struct changed_members members;
};

void lookup_changes_deinit(struct lookup_changes *l);
/* Queues a current or previous service name as changed. `l` may be NULL. */
void lookup_changes_add_name(struct lookup_changes *l, struct bytes name);
/* Queues a member as changed. */
void lookup_changes_add_member(struct lookup_changes *l, const struct ulid *id);

/* Remove and free an entry after it has been published. */
void lookup_changes_drop_name(struct lookup_changes *l, struct changed_name *n);
void lookup_changes_drop_member(struct lookup_changes *l, struct changed_member *m);
bool lookup_changes_is_empty(const struct lookup_changes *l);

#endif
