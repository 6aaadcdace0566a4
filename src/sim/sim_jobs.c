#include "sim/sim_jobs.h"

#include "lib/base/mem.h"
#include "lib/base/ulid_index.h"

#include <string.h>

struct run {
    struct ulid id; /* must be first: the id index points here */
    uint32_t host;
    kith_time at_us;
};

struct sim_jobs {
    struct ulid_index runs;
    struct run **all;
    uint64_t runs_n;
    kith_time last_us[SIM_JOBS_N]; /* start of each job's last run */
    struct service_spec specs[SIM_JOBS_N];
};

static const char *const names[SIM_JOBS_N] = {"j0", "j1", "j2", "j3"};

struct sim_jobs *sim_jobs_new(void)
{
    return mem_alloc(sizeof(struct sim_jobs));
}

void sim_jobs_free(struct sim_jobs *j)
{
    if (!j)
        return;
    for (uint64_t i = 0; i < j->runs_n; i++)
        mem_free(j->all[i]);
    mem_free(j->all);
    ulid_index_deinit(&j->runs);
    mem_free(j);
}

const struct service_spec *sim_jobs_make_specs(struct sim_jobs *j, struct rng *rng)
{
    static const struct bytes program = {(const uint8_t *)PROCS_EXITS, sizeof(PROCS_EXITS) - 1};
    for (uint32_t i = 0; i < SIM_JOBS_N; i++) {
        j->specs[i] = (struct service_spec){
            .name = bytes_str(names[i]),
            .argv = &program,
            .argv_n = 1,
            .on_exit = ON_EXIT_NEVER,
            .job = {.kind = JOB_KIND_EVERY,
                    .interval_ms = (uint64_t)rng_between(rng, 2000, 15000),
                    .missed = i % 2 ? MISSED_RUN_POLICY_SKIP : MISSED_RUN_POLICY_ONCE},
            .resources = {.cpu_millis = 100},
            .stop = {.signal = 15, .grace_ms = 2000},
        };
    }
    j->specs[0].job = (struct job_spec){.kind = JOB_KIND_CRON, .cron = bytes_str("* * * * *")};
    return j->specs;
}

void sim_jobs_on_start(struct site_world *w, uint32_t host, const struct effect_start *e,
                       kith_time now_us)
{
    struct sim_jobs *j = w->jobs;
    const struct run *before =
        j ? (const struct run *)(const void *)ulid_index_find(&j->runs, &e->instance) : NULL;
    if (!j)
        return;
    if (before) {
        check_violation(
            w->check, host, now_us, "run %s of %.*s is started twice: on host %u %lld ms before",
            ulid_text(&e->instance).s, (int)e->service.len, (const char *)e->service.data,
            before->host + 1, (long long)((now_us - before->at_us) / KITH_MS));
        return;
    }
    struct run *r = mem_alloc(sizeof(*r));
    *r = (struct run){.id = e->instance, .host = host, .at_us = now_us};
    ulid_index_add(&j->runs, &r->id);
    j->all = mem_grow(j->all, j->runs_n + 1, sizeof(*j->all));
    j->all[j->runs_n++] = r;
    for (uint32_t i = 0; i < SIM_JOBS_N; i++) {
        if (bytes_equal_str(e->service, names[i]))
            j->last_us[i] = now_us;
    }
}

bool sim_jobs_ran_since(const struct sim_jobs *j, kith_time since_us, struct buf *ret_why)
{
    for (uint32_t i = 0; j && i < SIM_JOBS_N; i++) {
        if (j->last_us[i] < since_us) {
            buf_printf(ret_why, "job %s does not run any more", names[i]);
            return false;
        }
    }
    return true;
}

uint64_t sim_jobs_run_count(const struct sim_jobs *j)
{
    return j ? j->runs_n : 0;
}
