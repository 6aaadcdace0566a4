#ifndef KITH_CONTROL_AUTO_UPDATE_H
#define KITH_CONTROL_AUTO_UPDATE_H
/*
 * Scheduled image updates: when a stack is checked, and by which host. image_update.h decides what is released.
 *
 * The stack's coordinator resolves its tags, if it reaches a majority. The time of the last check is replicated, so a
 * successor continues the schedule. Each image gets a release of its own, and the check stays due until none is left.
 */
#include "core/control/common/context.h"
#include "core/wire/gen/stack.h"

struct control;

struct auto_update { /* valid when zeroed */
    kith_time deadline_us;
    uint64_t task_id;     /* of the look-up in progress; 0: none */
    struct ulid stack_id; /* which it is for */
};

/* Stores a schedule, or deletes it if it has no times. Returns an error message, or NULL. */
const char *auto_update_configure(struct context *c, struct turn *t, struct bytes stack,
                                  const struct update_schedule *schedule, struct arena *mem);
/* Returns NULL if the stack has no schedule. */
const struct update_status *auto_update_describe(const struct turn *t, struct bytes stack,
                                                 struct arena *mem);

void auto_update_on_row(struct auto_update *u, struct context *c, const struct row *row);
void auto_update_on_result(struct control *c, struct turn *t, const struct event_data_moved *e);
/* Returns the next deadline. */
kith_time auto_update_reconcile(struct control *c, struct turn *t);

#endif
