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
 *     for (struct move_task c; (c = reallocation_next(r)).kind != MOVE_TASK_NONE;)
 *         reallocation_report(r, perform(c));
 */
#include "addons/earn/stored.h"
#include "addons/earn/terms.h"

enum reallocation_state { MOVE_NONE, MOVE_RUNNING, MOVE_UNDOING, MOVE_DONE, MOVE_UNDONE };

/* Whether the predicted gain was achieved. */
enum prediction { PREDICTION_NONE, PREDICTION_OPEN, PREDICTION_MET, PREDICTION_MISSED };

#define SIZE_CLASSES 3

struct pool_step {
    int64_t protocol;
    char service[NAME_SIZE];
    int64_t by_limit; /* The step sets the CPU limit in millicores, instead of the count. */
    int64_t from, to; /* Millicores or instances. */
    int64_t units;    /* `to`, in pool units. */
    money gained;     /* Change of the hourly earnings. Initially minus the old earnings. */
    int64_t measured; /* The new earnings have been added to `gained`. */
};

struct reallocation {
    /* The start time, an enum reallocation_state, and the number of steps that have begun. */
    int64_t at_s, state, begun;
    int64_t wish; /* Id of the user's request that caused it, or 0. */
    char cause[REMARK_SIZE], failure[REMARK_SIZE];
    /* `trial` is an enum prediction. */
    int64_t trial, size_class;
    worth promised; /* Predicted hourly gain. */
    struct pool_step steps[PROTOCOLS];
    size_t steps_n;

    /* Runtime state of the executing host; not stored. */
    bool stored, undo_failed, store_failed;
    int64_t undone;
};

extern const struct stored_field reallocation_fields[];

enum move_task_kind {
    MOVE_TASK_NONE,
    MOVE_TASK_STORE, /* Store the struct, by compare-and-swap. */
    MOVE_TASK_DO,    /* Set the step's `to`, and verify that it takes effect. */
    MOVE_TASK_UNDO,  /* Set the step's `from`. */
};

struct move_task {
    enum move_task_kind kind;
    const struct pool_step *step;
};

/* Add the steps, in any order, before reallocation_begin(). */
void reallocation_add(struct reallocation *r, const struct pool_step *step);
void reallocation_begin(struct reallocation *r, const char *cause, int64_t now_s);
/* Starts the rollback of an unfinished reallocation that was loaded from the store. */
void reallocation_recover(struct reallocation *r);
bool reallocation_is_open(const struct reallocation *r);

/* Returns the next task. After MOVE_TASK_NONE the reallocation is still open if it could not be stored or rolled
 * back. The caller then reloads and recovers it. */
struct move_task reallocation_next(const struct reallocation *r);
/* `failure` is NULL if the task succeeded. */
void reallocation_report(struct reallocation *r, const char *failure);

#endif
