#include "core/control/commands/executor.h"

#include "core/control/commands/batch_advance.h"
#include "core/control/commands/batches.h"
#include "core/control/commands/decision.h"
#include "core/control/control_internal.h"

#include <string.h>

#define JOIN_PAUSE_MAX (10 * KITH_SEC) /* Limits the pause when members keep joining. */

void executor_on_row(struct control *c, struct turn *t, const struct row *row)
{
    struct executor *e = &c->executor;

    /* A batch that arrives during a proposal waits for its result. The check is always deferred to a later turn,
     * because the catalog has not seen the new records yet. */
    if (row->table == TABLE_ID_DECISION || e->idle)
        e->next_check_us = t->now_us + 1;
    if (row->table == TABLE_ID_DECISION)
        decision_apply(&c->context, t);
    e->idle = false;
    c->context.dirty = true;
}

static bool is_executor(const struct context *c)
{
    struct ulid proposer;

    return kv_server_find_proposer(c, &proposer) && ulid_equal(&proposer, &c->self);
}

/* Lists up to BATCHES_MAX unfinished batches in order of id. Returns their number. */
static uint32_t list_open_batches(const struct state *state, const struct decision_row *last,
                                  struct ulid ret[BATCHES_MAX])
{
    struct row row = {0};
    uint32_t n = 0;

    while (n < BATCHES_MAX && state_walk(state, TABLE_ID_BATCH, &row)) {
        memcpy(ret[n].b, row.key.data, sizeof(ret[n].b));
        const struct batch_progress *p = decision_progress(last, &ret[n]);

        /* A finished batch has no step states. */
        n += !p || p->states.len;
    }
    return n;
}

/* Returns true if a decision was proposed. */
static bool propose_next(struct control *c, struct turn *t, const struct decision_row *last,
                         const struct ulid *open, uint32_t n)
{
    uint32_t first = 0;

    while (first < n && ulid_compare(&open[first], &c->executor.last_batch) <= 0)
        first++;
    for (uint32_t k = 0; k < n; k++) {
        const struct ulid *id = &open[(first + k) % n];

        if (batch_advance_propose(c, t, last, id)) {
            c->executor.last_batch = *id;
            return true;
        }
    }
    /* A decision with records is always followed by another one: see decision.h. */
    if (last->records_n)
        decision_propose(&c->kv, &c->context, t, last, /* progress= */ NULL, NULL, 0);
    return last->records_n > 0;
}

static bool may_decide(const struct control *c, const struct turn *t,
                       const struct decision_row *last)
{
    const struct context *ctx = &c->context;
    kith_time resume_us = kith_time_min(c->scheduler.last_join_us + EXECUTOR_JOIN_PAUSE,
                                        c->scheduler.first_join_us + JOIN_PAUSE_MAX);

    return t->now_us >= resume_us && !ctx->halting &&
           quorum_has_majority(quorum_of(&ctx->catalog)) && !state_is_clock_ahead(t->state) &&
           !decision_is_host_behind(last, t);
}

kith_time executor_reconcile(struct control *c, struct turn *t)
{
    struct executor *e = &c->executor;

    if (e->idle)
        return KITH_NEVER;
    if (t->now_us < e->next_check_us)
        return e->next_check_us;
    struct arena mem = {0};
    struct decision_row last = decision_read(t->state, &mem);
    struct ulid open[BATCHES_MAX];
    uint32_t n = list_open_batches(t->state, &last, open);

    e->idle = !n && !last.records_n;
    if (e->idle)
        ;
    else if (!is_executor(&c->context))
        e->next_check_us = t->now_us + 5 * EXECUTOR_INTERVAL;
    else if (may_decide(c, t, &last) && propose_next(c, t, &last, open, n))
        e->next_check_us = t->now_us + PROPOSER_TIMEOUT; /* Earlier if the decision row arrives. */
    else
        e->next_check_us = t->now_us + EXECUTOR_INTERVAL;
    arena_deinit(&mem);
    return e->idle ? KITH_NEVER : e->next_check_us;
}
