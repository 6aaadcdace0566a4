#ifndef KITH_CONTROL_DRY_RUN_H
#define KITH_CONTROL_DRY_RUN_H
/*
 * Executes the steps of a batch (a group of commands) on a copy of the replicated state, with the same code as all
 * commands but without any effect. The writes are discarded if the batch is only validated, and are proposed for
 * consensus (decision.h) if it is executed.
 *
 * The copy has the definitions of all services, but placements and instances only for the services that the commands
 * name. So its cost grows with the number of services, not of instances.
 */
#include "core/control/commands/command.h"
#include "core/wire/gen/batch.h"

struct dry_run {
    const struct context *real_context;
    const struct state *real_state;
    struct control *control; /* Operates on the copy. */
    struct turn turn;
    struct effects out;
    struct post post;
    struct envelope envelope;
    struct arena mem;
};

/* The dry run must not outlive the turn, and the struct must not be moved. */
void dry_run_init(struct dry_run *r, const struct context *real, const struct turn *t);
void dry_run_deinit(struct dry_run *r);

/* Executes step k; returns false if it is refused. *ret_text is the outcome or the reason, allocated in r->mem. */
bool dry_run_step(struct dry_run *r, const struct batch_row *batch, uint32_t k,
                  struct bytes *ret_text);
/* Records that step k ends in `state` without being executed. */
void dry_run_skip(struct dry_run *r, const struct batch_row *batch, uint32_t k,
                  enum command_state state, struct bytes why);
/* Undoes the executed steps; returns false if that is refused. *ret_text is as for dry_run_step(). */
bool dry_run_undo(struct dry_run *r, const struct batch_row *batch, struct bytes *ret_text);

/* Returns the number of records written so far, with the list (in r->mem) and its total size. */
uint32_t dry_run_records(struct dry_run *r, const struct bytes **ret, size_t *ret_bytes);

#endif
