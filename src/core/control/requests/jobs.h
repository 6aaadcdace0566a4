#ifndef KITH_CONTROL_JOBS_H
#define KITH_CONTROL_JOBS_H
/*
 * Requests about jobs: get_jobs lists them with their runs, as the hosts of the runs report them, and run_job starts a
 * run immediately.
 */
#include "core/state/turn.h"
#include "core/wire/gen/metrics.h"

struct context;
struct text_reply;
struct scheduler;
struct service;

void handle_get_jobs(struct context *c, struct turn *t, const struct incoming *in);
/* Adds the result of the last run and the time of the next one to the output of `kith why`. */
void jobs_explain(struct text_reply *l, struct context *c, struct turn *t, const struct service *s);
void jobs_run(struct scheduler *scheduler, struct context *c, struct turn *t,
              const struct incoming *in);

/* Leaves the result's `stack` empty. */
struct job_metrics jobs_collect_metrics(struct context *c, struct turn *t, const struct service *s);

#endif
