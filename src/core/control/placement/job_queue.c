#include "core/control/placement/job_queue.h"

#include "core/control/common/context.h"

#include <stdlib.h>

static int compare_queue_order(const void *a, const void *b)
{
    const struct queued_run *x = a, *y = b;
    int64_t next_x = x->next_ms ? x->next_ms : INT64_MAX,
            next_y = y->next_ms ? y->next_ms : INT64_MAX;

    if (x->priority != y->priority)
        return x->priority > y->priority ? -1 : 1;
    if (next_x != next_y)
        return next_x < next_y ? -1 : 1;
    if (x->since_ms != y->since_ms)
        return x->since_ms < y->since_ms ? -1 : 1;
    return ulid_compare(&x->service, &y->service);
}

/* Returns false if the service has no waiting run. */
static bool read_queued_run(const struct catalog *c, const struct service *s,
                            struct queued_run *ret)
{
    struct slot slot = slot_ordinal(0);
    const struct placement *p = s->is_job ? catalog_placement(s, &slot) : NULL;

    if (!p || !p->row.pending_run_ms || !ulid_is_zero(&p->row.node) || !service_is_active(c, s))
        return false;
    *ret = (struct queued_run){.service = s->id,
                               .priority = startable_spec(c, s)->priority,
                               .next_ms = p->row.next_ms,
                               .since_ms = p->row.pending_run_ms};
    return true;
}

static struct queued_run *list_runs_ahead(const struct catalog *c, const struct queued_run *own,
                                          uint32_t *ret_n, struct arena *mem)
{
    struct queued_run *all, run;
    struct service *s;
    uint32_t n = 0;

    SERVICES_FOREACH(s, c)
    n += s->is_job;
    all = arena_array(mem, n, sizeof(*all));
    *ret_n = 0;
    SERVICES_FOREACH(s, c)
    {
        if (read_queued_run(c, s, &run) && !ulid_equal(&run.service, &own->service) &&
            compare_queue_order(&run, own) < 0)
            all[(*ret_n)++] = run;
    }
    if (*ret_n)
        qsort(all, *ret_n, sizeof(*all), compare_queue_order);
    return all;
}

void job_queue_reserve_ahead(struct scheduler *scheduler, const struct context *c,
                             const struct turn *t, const struct queued_run *own,
                             struct ranking *ranking)
{
    uint32_t n, fitting;
    const struct queued_run *all = list_runs_ahead(&c->catalog, own, &n, ranking->mem);

    for (uint32_t k = 0; k < n; k++) {
        struct slot_eval eval = {.service = catalog_get(&c->catalog, &all[k].service),
                                 .slot = slot_ordinal(0)};

        ranking_select_service(ranking, &c->catalog, eval.service);
        const struct ranked_host *h = host_select_best(scheduler, c, t, &eval, ranking, &fitting);

        if (h) {
            struct ulid node = h->node;

            ranking_reserve(ranking, &node, startable_spec(&c->catalog, eval.service));
        }
    }
}
