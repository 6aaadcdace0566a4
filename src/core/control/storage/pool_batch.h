#ifndef KITH_CONTROL_POOL_BATCH_H
#define KITH_CONTROL_POOL_BATCH_H
/*
 * Runs a periodic pool task (pool_ops.h) for all copy sets of this host in one helper process, so that its cost does
 * not grow with their number. Each set still has its own task and result. The kinds are TASK_PROBE and TASK_COMPARE.
 *
 * One batch of each kind runs at a time, beside the other tasks of its sets. A task counts as running while it waits
 * for the next batch.
 */
#include "core/control/storage/volume_ctx.h"

/* Returns a time after `last_us`, and at most `interval_us` later, on which other sets fall due too. */
kith_time pool_batch_next_us(kith_time last_us, kith_time interval_us);
/* Call it in every step while the task runs, because a result without news causes no step. Returns whether the task has
 * taken longer than `timeout_us`. */
bool pool_batch_await(struct volume_ctx *w, const struct task *task, kith_time interval_us,
                      kith_time timeout_us);
void pool_batch_add(struct volume_ctx *w, struct task *task, const struct pool_order *order);
/* Starts the tasks that have been added. Call it at the end of a reconcile step. */
void pool_batch_reconcile(struct volume_ctx *w);
/* Ends the tasks of a batch, which keep its number as their id. Returns false if the event matches none. There is no
 * news if every task has promptly repeated its previous result. */
bool pool_batch_on_result(struct tasks *tasks, const struct turn *t,
                          const struct event_data_moved *e, bool *ret_news);

#endif
