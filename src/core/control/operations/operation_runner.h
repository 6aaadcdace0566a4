#ifndef KITH_CONTROL_OPERATION_RUNNER_H
#define KITH_CONTROL_OPERATION_RUNNER_H
/*
 * Decides which host advances an operation (operation.h), and calls its procedure there. The table of procedures is in
 * operation_runner.c.
 *
 * The coordinator is the host that has accepted the operation. If it fails, a host that reaches a majority takes over.
 * A coordinator pauses while it lacks the majority, and for a moment after any absence, to learn of a successor. Hosts
 * of earlier releases replicate the rows and serve the requests, but do not coordinate.
 */
#include "core/control/operations/operation.h"
#include "core/state/turn.h"

#define FEATURE_OPERATIONS 6

struct operation_runner;
struct row;

struct operation_runner *operation_runner_new(void);
void operation_runner_free(struct operation_runner *r);

/* Prepares an operation for the sender of `in`, and writes nothing. A zero `id` is generated. The caller fills in the
 * kind, the subject and the plan. */
struct operation operation_runner_draft(struct control *c, struct turn *t,
                                        const struct incoming *in, const struct ulid *id,
                                        struct arena *mem);
/* The same for an operation that the cluster starts automatically. */
struct operation operation_runner_draft_scheduled(struct control *c, struct turn *t,
                                                  struct arena *mem);
/* Stores the draft, which starts it. Returns false with the error in the draft: it has failed before, another operation
 * works on the same data, or this host cannot write. */
bool operation_runner_try_start(struct operation *op);
/* The same, and fails `in` with that error. */
bool operation_runner_start(struct operation *op, const struct incoming *in);

/* Call about once a second. While no operation is open, one host starts a drill or a round of reboots that is due. */
void operation_runner_start_scheduled(struct control *c, struct turn *t);
void operation_runner_on_row(struct control *c, const struct turn *t, const struct row *row);
/* Returns the next deadline. */
kith_time operation_runner_reconcile(struct control *c, struct turn *t);
/* Takes the responses to the operations' requests out of the turn's effects. Call it after all other parts. */
void operation_runner_collect(struct control *c, struct turn *t);
/* For `kith host info`. Returns false if no operation is stored. */
bool operation_runner_count_open(const struct state *state, uint32_t *ret);

#endif
