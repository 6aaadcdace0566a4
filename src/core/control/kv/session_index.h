#ifndef KITH_CONTROL_SESSION_INDEX_H
#define KITH_CONTROL_SESSION_INDEX_H
/*
 * An index of the rows of table session, by session id. An entry describes one host's row for a session; the tree owns
 * the entries. Most sessions have one row, on the host where they were opened. While that host is down, another may
 * take the session over (orphan_sessions.h) with its own row. Of several rows, the one with the highest `moves` wins,
 * then the one with the larger node id.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

struct row;

struct session_entry {
    TREE_ENTRY(session_entry) by_id;
    struct ulid id, node;
    struct ulid taken_from; /* not zero: a takeover that no majority has confirmed yet */
    /* `moves` increases whenever another host takes the session over or ends it. */
    uint32_t ttl_ms, moves;
    /* `unwatched`: the session outlives the death of its host. */
    bool ended, expired, unwatched;
    uint64_t validated_set; /* renewals.h: no voter set before this one has released its locks */
    kith_time confirmed_us; /* renewals.h: when this voter last confirmed a renewal; 0: never */
    /* when this host ends the orphaned session (orphan_sessions.h), or KITH_NEVER */
    kith_time end_us;
};

static inline int session_entry_compare(const struct session_entry *a,
                                        const struct session_entry *b)
{
    int order = ulid_compare(&a->id, &b->id);

    return order ? order : ulid_compare(&a->node, &b->node);
}

TREE_HEAD(session_entries, session_entry);
TREE_FUNCTIONS(session_entries, session_entry, by_id, session_entry_compare)

void session_index_deinit(struct session_entries *all);
/* A row of table session has changed. */
void session_index_on_row(struct session_entries *all, const struct row *row);

/* The entries of one session. */
struct session_group {
    struct session_entry *first;
    struct session_entry *winner; /* the row in effect; NULL: the session is unknown */
    struct session_entry *own;    /* the row of `self`, or NULL */
    uint32_t n;
    struct session_entry *next; /* first entry of the next session; NULL at the end */
};

struct session_group session_index_find(const struct session_entries *all, const struct ulid *id,
                                        const struct ulid *self);
/* `first` must be the first entry of its session. */
struct session_group session_index_group(struct session_entry *first, const struct ulid *self);
/* Whether the winning row is an unconfirmed takeover with no evidence that the session was alive at the time: the
 * replaced row is gone, or has ended. This happens when a host takes over from an outdated row. */
bool session_takeover_is_void(const struct session_group *g);

#endif
