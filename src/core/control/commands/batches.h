#ifndef KITH_CONTROL_BATCHES_H
#define KITH_CONTROL_BATCHES_H
/*
 * Batches: commands that depend on others, expect a version of their service, or have a deadline. A single command with
 * such conditions is a batch of one.
 *
 * The host that receives a batch validates it and records it, as a command and as a row of table batch. The executor
 * runs it (executor.h). Each step is a separate command, with the batch as its cause and an id derived from the
 * batch's. An all-or-nothing batch gets a dry run first, and is refused as a whole if any step would be.
 */
#include "core/control/commands/command.h"
#include "core/wire/gen/batch.h"

#define BATCHES_MAX        32u    /* Unfinished batches. */
#define BATCH_BYTES_MAX    98304u /* Encoded size of one batch. */
#define BATCH_DEADLINE     (1 * KITH_HOUR)
#define BATCH_DEADLINE_MAX (7 * 24 * KITH_HOUR)

/* Handles a submit_batch request. */
void batch_submit(struct control *c, struct turn *t, const struct incoming *in);

/* Decodes an unfinished batch into mem. Returns false if there is none with this id. */
bool batch_read(const struct state *state, const struct ulid *id, struct batch_row *ret,
                struct arena *mem);
/* Returns the index of the step with this name, or steps_n if there is none. */
uint32_t batch_find_step(const struct submit_batch *batch, struct bytes name);
/* Describes step k for messages: its name or number, and its action. Allocated in mem. */
const char *batch_describe_step(const struct submit_batch *batch, uint32_t k, struct arena *mem);
/* The service that a step is bound to when the batch is submitted. NULL: its name is looked up when the step runs. */
const struct service *batch_step_service(const struct catalog *c, const struct submit_batch *batch,
                                         uint32_t k);
/* Returns the wall-clock deadline of step k. */
int64_t batch_deadline_ms(const struct batch_row *row, uint32_t k);

#endif
