#ifndef KITH_EARN_REALLOCATION_H
#define KITH_EARN_REALLOCATION_H
/*
 * An all-or-nothing change of several pools. Steps run sequentially, and those that shrink a pool run before those that
 * grow one, so the capacity is never exceeded. If a step fails, it and all earlier steps are rolled back in reverse
 * order.
 *
 * The struct is its own journal: a step is stored as begun before it runs, and any host that finds an unfinished one
 * stored rolls it back. Steps set an absolute number, so it is harmless to roll back a step that did not run, or to
 * roll one back twice. There are no locks, and a rollback does not wait for the step that failed.
 *
 *     for (struct chore c; (c = reallocation_next(r)).kind != CHORE_NONE;)
 *         reallocation_took(r, perform(c));
 */
#include "addons/earn/stored.h"
#include "addons/earn/terms.h"

enum reallocation_state { MOVE_NONE, MOVE_GOING, MOVE_UNDOING, MOVE_DONE, MOVE_UNDONE };

/* Whether it brought what was promised. */
enum trial { TRIAL_NONE, TRIAL_OPEN, TRIAL_TRUE, TRIAL_FALSE };

#define SIZE_CLASSES 3

struct pool_step {
    int64_t protocol;
    char service[NAME_SIZE];
    int64_t by_limit; /* it sets thousandths of a processor; else the count */
    int64_t from, to; /* in these */
    int64_t units;    /* that `to` is */
    money gained;     /* an hour: first less what it earned before, */
    int64_t measured; /* and then with what it earns after */
};

struct reallocation {
    int64_t at_s, state, begun;
    int64_t wish; /* of a person, which it answers; 0: none */
    char cause[REMARK_SIZE], failure[REMARK_SIZE];
    int64_t trial, size_class;
    worth promised; /* an hour */
    struct pool_step steps[PROTOCOLS];
    size_t steps_n;

    /* Of who carries it out; not stored. */
    bool stored, stuck, given_up;
    int64_t undone;
};

extern const struct stored_field reallocation_fields[];

enum chore_kind {
    CHORE_NONE,
    CHORE_STORE, /* only if nobody else has stored anything meanwhile */
    CHORE_DO,    /* set the step's `to`, and see that it holds */
    CHORE_UNDO,  /* set its `from` */
};

struct chore {
    enum chore_kind kind;
    const struct pool_step *step;
};

/* Before it begins, in any order. */
void reallocation_add(struct reallocation *r, const struct pool_step *step);
void reallocation_begin(struct reallocation *r, const char *cause, int64_t now_s);
/* Instead of that, for one that was read and is not over. */
void reallocation_recover(struct reallocation *r);
bool reallocation_is_open(const struct reallocation *r);

/* It may be open still when there is no more to do: when it could not be stored, or not be put back. Then it is read
 * again, and recovered. */
struct chore reallocation_next(const struct reallocation *r);
void reallocation_took(struct reallocation *r, const char *failure); /* NULL: it is done */

#endif
