#include "core/control/kv/grants.h"

#include "core/control/services/run_grants.h"
#include "core/state/cluster_time.h"
#include "core/state/state.h"
#include "core/wire/gen/batch.h"

#include <string.h>

static const char *grant_run(struct grants *g, struct turn *t, const struct key_op *op,
                             struct arena *mem)
{
    struct job_run run;
    struct wire_error err;
    struct ulid service;

    if (op->key.len != sizeof(service.b) || job_run_decode(&run, op->value, mem, &err))
        return "that is not a valid job run";
    memcpy(service.b, op->key.data, sizeof(service.b));
    if (!g->job_loaded)
        g->job = run_grants_read(t->state, &service, mem);
    g->job_loaded = true;
    if (run_grants_add(&g->job, &run, cluster_time_now(t->state) / KITH_MS, mem))
        g->job_changed = true;
    return NULL;
}

/* Compare-and-set: the requested number must follow that of the current row. */
static const char *grant_lease(struct grants *g, struct turn *t, const struct key_op *op,
                               struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_LEASE, op->key);
    struct lease_row want, current = {0};
    struct wire_error err;

    if (lease_row_decode(&want, op->value, mem, &err) ||
        (row && lease_row_decode(&current, row->value, mem, &err)))
        return "that is not a valid lease";
    /* An error, so that the claim's other lease is not granted either. */
    if (want.number != current.number + 1)
        return "the lease has changed";
    g->lease = want;
    g->lease_changed = true;
    return NULL;
}

/* Only the first cluster that uses an invitation joins. */
static const char *grant_invitation(struct grants *g, struct turn *t, const struct key_op *op,
                                    struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_BRIDGE, op->key);
    struct bridge_row want, current;
    struct wire_error err;

    if (bridge_row_decode(&want, op->value, mem, &err))
        return "that is not a valid bridge";
    if (g->bridge_changed || !row || bridge_row_decode(&current, row->value, mem, &err) ||
        current.removed_ms || !ulid_is_zero(&current.cluster) ||
        key32_compare(&current.invite, &want.invite) != 0)
        return NULL;
    g->bridge = want;
    g->bridge_changed = true;
    return NULL;
}

/* Accepts an executor's decision only if its number follows that of the current row. */
static const char *grant_decision(struct grants *g, struct turn *t, const struct key_op *op,
                                  struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_DECISION, op->key);
    struct decision_row want, current = {0};
    struct wire_error err;

    if (decision_row_decode(&want, op->value, mem, &err) ||
        (row && decision_row_decode(&current, row->value, mem, &err)))
        return "that is not a valid decision";
    if (want.number == current.number + 1 && !g->decision.len)
        g->decision = arena_bytes(mem, op->value);
    return NULL;
}

const char *grants_apply(struct grants *g, struct turn *t, const struct key_op *op,
                         struct arena *mem)
{
    switch (op->kind) {
    case KEY_OP_KIND_CLAIM:
        return grant_run(g, t, op, mem);
    case KEY_OP_KIND_LEASE:
        return grant_lease(g, t, op, mem);
    case KEY_OP_KIND_DECIDE:
        return grant_decision(g, t, op, mem);
    default:
        return grant_invitation(g, t, op, mem);
    }
}

uint32_t grants_count_changes(const struct grants *g)
{
    return g ? (uint32_t)g->job_changed + g->lease_changed + g->bridge_changed +
                   (g->decision.len > 0)
             : 0;
}

uint32_t grants_encode_rows(const struct grants *g, struct grant_row ret[GRANTS_ROWS])
{
    uint32_t n = 0;

    memset(ret, 0, GRANTS_ROWS * sizeof(*ret));
    if (g->job_changed) {
        ret[n].table = TABLE_ID_JOB;
        job_row_encode(&ret[n++].value, &g->job);
    }
    if (g->lease_changed) {
        ret[n].table = TABLE_ID_LEASE;
        lease_row_encode(&ret[n++].value, &g->lease);
    }
    if (g->decision.len) {
        ret[n].table = TABLE_ID_DECISION;
        buf_append(&ret[n++].value, g->decision.data, g->decision.len);
    }
    if (g->bridge_changed) {
        ret[n].table = TABLE_ID_BRIDGE;
        bridge_row_encode(&ret[n++].value, &g->bridge);
    }
    return n;
}
