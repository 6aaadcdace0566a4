#ifndef KITH_CONTROL_RUN_GRANTS_H
#define KITH_CONTROL_RUN_GRANTS_H
/*
 * Records which host starts which run of a job: the rows of table job. A host claims a run, and starts it only when the
 * row grants the claim. A majority decides the row (kv/grant_request.h), so two coordinators, or two sides of a
 * partition, never start the same run twice.
 *
 * A grant is for one attempt id, which consists of a series (the high bits) and a counter. A host picks a random series
 * when it accepts a run, and increments the counter after each refusal. So an old refusal cannot be mistaken for a new
 * one, and a host that has lost its record of a run recognizes that the grant is not its own.
 *
 * A row holds the last RUN_GRANTS_MAX runs. Dropping a past run raises floor_ms, and no new run at or before that time
 * is granted. A clock that was ahead may have granted future runs: they count when their time comes.
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/rng.h"

#define RUN_GRANTS_MAX JOB_ROW_RUNS_MAX_ITEMS
/* mask of an attempt's counter within its series */
#define RUN_GRANTS_COUNTER_MASK UINT64_C(0xffffff)

uint64_t run_grants_new_series(struct rng *rng); /* returns the first attempt; never 0 */
bool run_grants_same_series(uint64_t a, uint64_t b);

/* The deterministic id of the job's run that is scheduled at `run_ms`. */
struct ulid run_grants_run_id(const struct ulid *service, int64_t run_ms);

/* Decodes the job's row into `mem`. Returns an empty row if there is none. */
struct job_row run_grants_read(const struct state *state, const struct ulid *service,
                               struct arena *mem);
/* Returns NULL if the row has no grant for the run. */
const struct job_run *run_grants_find(const struct job_row *row, const struct ulid *run);

/* Lowers a floor that a clock has left far in the future, where it would stop the job until then. */
void run_grants_correct_floor(struct job_row *row, int64_t now_ms);

/* Grants the run, unless it is too old or has a grant that `run` does not explicitly replace. Returns true if the
 * row changed. Allocates in `mem`. */
bool run_grants_add(struct job_row *row, const struct job_run *run, int64_t now_ms,
                    struct arena *mem);

#endif
