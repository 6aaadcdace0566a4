#ifndef KITH_RULES_RULE_PANE_H
#define KITH_RULES_RULE_PANE_H
/*
 * The state of a running rule: panes, each for one key and one time. They are looked up by key, and closed in the order
 * of their end times. A window is a pane, and so is the first message of a pattern. The state also holds messages that
 * arrived out of order and wait for earlier ones. All of it is counted in bytes, so that it can be bounded.
 */
#include "addons/bus/rules/rule.h"
#include "lib/base/tree.h"

struct origin { /* Identifies a message uniquely. */
    uint32_t source;
    uint64_t seq;
};

/* An input message. Panes and the reorder buffer (`waiting`) own copies of it. */
struct held_message {
    struct held_message *next;
    TREE_ENTRY(held_message) by_time; /* While in `waiting`. */
    struct origin origin;
    int64_t at_ms;
    uint32_t side; /* The side of a join. */
    struct bytes subject, payload;
};

struct aggregate {
    int64_t n;
    int64_t at_ms; /* The time of `value`, for first() and last(). */
    struct value value;
};

struct pane {
    TREE_ENTRY(pane) by_key;
    TREE_ENTRY(pane) by_end;
    struct bytes key;              /* as JSON */
    int64_t start_ms, end_ms;      /* The end is exclusive. */
    struct origin origin;          /* The lowest origin of its messages. */
    struct held_message *messages; /* In order of arrival. */
    struct held_message **messages_tail;
    uint32_t messages_n;
    struct value best; /* The greatest value so far, for `top`. */
    struct aggregate *aggs;
};

TREE_HEAD(panes_by_key, pane);
TREE_HEAD(panes_by_end, pane);
TREE_HEAD(held_by_time, held_message);

struct panes { /* To initialize, zero it and set aggs_n. */
    struct panes_by_key by_key;
    struct panes_by_end by_end;
    struct held_by_time waiting;
    uint32_t aggs_n;
    size_t count;
    size_t bytes;
};

int origin_compare(struct origin a, struct origin b);

int panes_compare(const struct pane *a, const struct pane *b); /* by key, time and origin */

void panes_deinit(struct panes *p);
struct pane *panes_add(struct panes *p, struct bytes key, int64_t start_ms, int64_t end_ms,
                       struct origin origin);
void panes_remove(struct panes *p, struct pane *pane);
/* Returns the first pane of this key that starts at or after start_ms, or NULL. panes_next() continues in key order,
 * also into other keys. */
struct pane *panes_find(struct panes *p, struct bytes key, int64_t start_ms);
struct pane *panes_next(struct pane *pane);
struct pane *panes_first_by_key(struct panes *p);
struct pane *panes_first_by_end(struct panes *p);
/* Changes a pane's times and origin, and reindexes it. */
void panes_move(struct panes *p, struct pane *pane, int64_t start_ms, int64_t end_ms,
                struct origin origin);

/* Appends a copy. */
void pane_add_message(struct panes *p, struct pane *pane, const struct held_message *m);
/* Frees all of the pane's messages. */
void pane_clear_messages(struct panes *p, struct pane *pane);
/* Replaces *to with an owned copy of *v. */
void panes_set_value(struct panes *p, struct value *to, const struct value *v);

/* Adds a copy to the reorder buffer. */
void panes_add_waiting(struct panes *p, const struct held_message *m);
struct held_message *panes_first_waiting(struct panes *p); /* The earliest, or NULL. */
struct held_message *panes_waiting_next(struct held_message *m);
void panes_remove_waiting(struct panes *p, struct held_message *m); /* Frees the message. */

#endif
