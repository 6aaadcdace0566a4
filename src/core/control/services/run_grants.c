#include "core/control/services/run_grants.h"

#include "core/control/services/schedule.h"
#include "core/state/hash.h"

#include <string.h>

struct ulid run_grants_run_id(const struct ulid *service, int64_t run_ms)
{
    struct ulid id;
    uint64_t ms = (uint64_t)run_ms,
             hash = hash64_pair(ulid_bytes(service), bytes_of(&ms, sizeof(ms)));

    /* Layout: 6 bytes of time as in any ULID, 8 bytes of hash, and the last 2 bytes of the service's id. */
    for (size_t k = 0; k < 6; k++)
        id.b[k] = (uint8_t)(ms >> (40 - 8 * k));
    for (size_t k = 6; k < 14; k++)
        id.b[k] = (uint8_t)(hash >> (8 * (k - 6)));
    memcpy(id.b + 14, service->b + 14, 2);
    return id;
}

struct job_row run_grants_read(const struct state *state, const struct ulid *service,
                               struct arena *mem)
{
    const struct row *row = state_get(state, TABLE_ID_JOB, ulid_bytes(service));
    struct job_row ret = {0};
    struct wire_error err;

    if (row && job_row_decode(&ret, row->value, mem, &err))
        ret = (struct job_row){0};
    return ret;
}

const struct job_run *run_grants_find(const struct job_row *row, const struct ulid *run)
{
    for (uint32_t k = 0; k < row->runs_n; k++) {
        if (ulid_equal(&row->runs[k].id, run))
            return &row->runs[k];
    }
    return NULL;
}

uint64_t run_grants_new_series(struct rng *rng)
{
    return (rng_u64(rng) | UINT64_C(1) << 63) & ~RUN_GRANTS_COUNTER_MASK;
}

bool run_grants_same_series(uint64_t a, uint64_t b)
{
    return (a & ~RUN_GRANTS_COUNTER_MASK) == (b & ~RUN_GRANTS_COUNTER_MASK);
}

static bool replaces_grant(const struct job_run *run, const struct job_run *existing)
{
    return ulid_equal(&existing->node, &run->previous_node) &&
           (!run->attempt || run->previous_attempt == existing->attempt);
}

void run_grants_correct_floor(struct job_row *row, int64_t now_ms)
{
    if (row->floor_ms > 0 && row->floor_ms - SCHEDULE_CORRECTION_MS > now_ms)
        row->floor_ms = now_ms - SCHEDULE_CORRECTION_MS;
}

bool run_grants_add(struct job_row *row, const struct job_run *run, int64_t now_ms,
                    struct arena *mem)
{
    const struct job_run *existing = run_grants_find(row, &run->id);
    struct job_run *runs = arena_array(mem, RUN_GRANTS_MAX + 1, sizeof(*runs));

    run_grants_correct_floor(row, now_ms);
    if (existing ? !replaces_grant(run, existing) : run->scheduled_ms <= row->floor_ms)
        return false;
    if (row->runs && row->runs_n)
        memcpy(runs, row->runs, row->runs_n * sizeof(*runs));
    if (existing) {
        runs[existing - row->runs] = *run;
    } else {
        runs[row->runs_n++] = *run;
    }
    row->runs = runs;
    if (row->runs_n <= RUN_GRANTS_MAX)
        return true;
    if (runs[0].scheduled_ms > row->floor_ms && runs[0].scheduled_ms <= now_ms)
        row->floor_ms = runs[0].scheduled_ms;
    memmove(runs, runs + 1, --row->runs_n * sizeof(*runs));
    return true;
}
