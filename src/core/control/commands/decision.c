#include "core/control/commands/decision.h"

#include "core/control/catalog/versions.h"
#include "core/control/kv/key_store.h"
#include "core/state/merge.h"

#include <string.h>

/* How long decisions list the timestamp of a changed service. By then every live host has received the change. */
#define STAMP_TTL (10 * KITH_MIN)

struct decision_row decision_read(const struct state *state, struct arena *mem)
{
    const struct row *row = state_get(state, TABLE_ID_DECISION, bytes_str(DECISION_KEY));
    struct decision_row ret = {0};
    struct wire_error err;

    if (row && decision_row_decode(&ret, row->value, mem, &err))
        ret = (struct decision_row){0};
    return ret;
}

const struct batch_progress *decision_progress(const struct decision_row *d,
                                               const struct ulid *batch)
{
    for (uint32_t k = 0; k < d->batches_n; k++) {
        if (ulid_equal(&d->batches[k].batch, batch))
            return &d->batches[k];
    }
    return NULL;
}

static bool is_recent(const struct service_stamp *s, const struct turn *t)
{
    kith_time at_us = hlc_wall_us(s->stamp);

    return at_us + STAMP_TTL > t->wall_us && at_us / KITH_MS > state_collected_ms(t->state);
}

bool decision_is_host_behind(const struct decision_row *d, const struct turn *t)
{
    for (uint32_t k = 0; k < d->stamps_n; k++) {
        const struct service_stamp *s = &d->stamps[k];

        if (is_recent(s, t) && version_last_change(t->state, &s->service).hlc < s->stamp)
            return true;
    }
    return false;
}

/* Keeps the recent service timestamps of `last` and adds the new ones. Drops the oldest if the list is full. */
static void carry_over_timestamps(struct decision_row *next, const struct decision_row *last,
                                  const struct turn *t, struct arena *mem)
{
    struct service_stamp *all = arena_array(mem, last->stamps_n + next->records_n, sizeof(*all));
    uint32_t n = 0;

    for (uint32_t k = 0; k < last->stamps_n; k++) {
        if (is_recent(&last->stamps[k], t))
            all[n++] = last->stamps[k];
    }
    for (uint32_t k = 0; k < next->records_n; k++) {
        struct row row;

        if (row_read(&row, next->records[k], &t->post->cluster, mem) ||
            (row.table != TABLE_ID_SERVICE && row.table != TABLE_ID_COUNT))
            continue;
        memcpy(all[n].service.b, row.key.data, sizeof(all[n].service.b));
        all[n++].stamp = row.version.minor;
    }
    next->stamps_n = n < DECISION_ROW_STAMPS_MAX_ITEMS ? n : DECISION_ROW_STAMPS_MAX_ITEMS;
    next->stamps = n ? all + n - next->stamps_n : NULL;
}

/* Copies the progress of the other batches from `last`, and adds `progress`. Finished batches, which have no step
 * states, stay listed until the list is full, because an executor may still have their batch row. */
static void carry_over_progress(struct decision_row *next, const struct decision_row *last,
                                const struct batch_progress *progress, struct arena *mem)
{
    struct batch_progress *all = arena_array(mem, last->batches_n + 1, sizeof(*all));
    uint32_t n = 0, evicted = 0;

    for (uint32_t k = 0; k < last->batches_n; k++) {
        if (!progress || !ulid_equal(&last->batches[k].batch, &progress->batch))
            all[n++] = last->batches[k];
    }
    if (progress && n == DECISION_ROW_BATCHES_MAX_ITEMS) {
        while (evicted < n && all[evicted].states.len)
            evicted++;
        evicted = evicted < n ? evicted : 0;
        memmove(all + evicted, all + evicted + 1, (--n - evicted) * sizeof(*all));
    }
    if (progress)
        all[n++] = *progress;
    next->batches = all;
    next->batches_n = n;
}

void decision_propose(struct key_store *store, struct context *c, struct turn *t,
                      const struct decision_row *last, const struct batch_progress *progress,
                      const struct bytes *records, uint32_t records_n)
{
    struct decision_row next = {
        .number = last->number + 1, .node = c->self, .records = records, .records_n = records_n};
    struct buf value = {0}, payload = {0};
    struct arena mem = {0};

    carry_over_timestamps(&next, last, t, &mem);
    carry_over_progress(&next, last, progress, &mem);
    decision_row_encode(&value, &next);
    struct key_op op = {
        .kind = KEY_OP_KIND_DECIDE, .key = bytes_str(DECISION_KEY), .value = buf_bytes(&value)};

    change_keys_encode(&payload, &(struct change_keys){.ops = &op, .ops_n = 1});
    proposer_submit(store, c, t, /* in= */ NULL, /* forwarded= */ false, buf_bytes(&payload));
    buf_deinit(&value);
    buf_deinit(&payload);
    arena_deinit(&mem);
}

void decision_apply(const struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct decision_row d = decision_read(t->state, &mem);
    /* The deciding host also broadcasts the records, for hosts that miss the decision row. */
    bool decided_here = ulid_equal(&d.node, &c->self);

    for (uint32_t k = 0; k < d.records_n; k++)
        (void)(decided_here ? state_commit_draft(t->state, d.records[k])
                            : state_merge(t->state, d.records[k]));
    arena_deinit(&mem);
}
