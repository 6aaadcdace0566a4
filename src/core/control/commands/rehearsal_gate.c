#include "core/control/commands/rehearsal_gate.h"

#include "core/control/commands/deploy.h"
#include "core/control/stacks/sources.h"
#include "core/wire/gen/operation.h"

struct key32 rehearsal_gate_fingerprint(const struct turn *t, const struct apply *request,
                                        struct arena *mem)
{
    const struct deployment *d = request->deployment;
    const struct release_row *newest = release_read_newest(t->state, d->stack, mem);
    struct deployment contents = {.stack = d->stack,
                                  .remove_orphans = d->remove_orphans,
                                  .bundles = d->bundles,
                                  .bundles_n = d->bundles_n,
                                  .variables = d->variables,
                                  .variables_n = d->variables_n};
    struct apply covered = {
        .specs = request->specs, .specs_n = request->specs_n, .deployment = &contents};
    struct buf encoded = {0};
    struct key32 ret;

    if (newest)
        covered.cause = newest->id;
    wire_encode_unchecked(&encoded, &apply_struct, &covered);
    keys_mac(&ret, t->ring ? bytes_of(&t->ring->secret, sizeof(t->ring->secret)) : bytes_str(""),
             "kith rehearsal", buf_bytes(&encoded));
    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
    return ret;
}

bool rehearsal_gate_is_on(const struct state *state, struct bytes stack, struct arena *mem)
{
    const struct release_row *live = release_read_live(state, stack, mem);
    struct stack_row row;

    return (live ? sources_get(&row, state, stack, &live->id, mem)
                 : stack_row_get(state, STACK_ITSELF, stack, &row, mem)) &&
           row.requires_rehearsal;
}

static bool has_passed(const struct turn *t, struct key32 fingerprint, struct arena *mem)
{
    int64_t newest_ms = t->wall_us / KITH_MS - REHEARSAL_VALID_MS;
    bool passed = false;

    for (struct row row = {0}; state_walk(t->state, TABLE_ID_OPERATION, &row);) {
        struct operation_row op;
        struct wire_error err;

        if (operation_row_decode(&op, row.value, mem, &err) || op.started_ms < newest_ms ||
            !keys_equal(&op.rehearsal.fingerprint, &fingerprint))
            continue;
        newest_ms = op.started_ms;
        /* The removal of its clone may wait for a host that is down. */
        passed = op.state != OPERATION_STATE_RUNNING && !op.error.len;
    }
    return passed;
}

bool rehearsal_gate_blocks(const struct context *c, const struct turn *t,
                           const struct apply *request, struct arena *mem)
{
    const struct deployment *d = request->deployment;

    return d && !d->skip_rehearsal &&
           (d->requires_rehearsal || rehearsal_gate_is_on(t->state, d->stack, mem)) &&
           deploy_list_services(c, t, d->stack, /* request= */ NULL, mem).count &&
           !has_passed(t, rehearsal_gate_fingerprint(t, request, mem), mem);
}
