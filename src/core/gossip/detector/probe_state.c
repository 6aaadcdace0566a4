#include "core/gossip/detector/probe_state.h"

#include "lib/base/mem.h"

/* A round trip above the base raises the base by 1/N of the difference. */
#define BASE_SMOOTHING 64

static int compare_id(const struct probe_state *a, const struct probe_state *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_FUNCTIONS(probe_state_tree, probe_state, by_id, compare_id)

struct probe_state *probe_state_find(struct probe_state_tree *tree, const struct ulid *id)
{
    struct probe_state key = {.id = *id};
    return TREE_FIND(probe_state_tree, tree, &key);
}

struct probe_state *probe_state_get_or_add(struct probe_state_tree *tree, const struct ulid *id)
{
    struct probe_state *ps = probe_state_find(tree, id);
    if (!ps) {
        ps = mem_alloc(sizeof(*ps));
        ps->id = *id;
        TREE_INSERT(probe_state_tree, tree, ps);
    }
    return ps;
}

struct probe_state *probe_state_first(struct probe_state_tree *tree)
{
    return TREE_FIRST(probe_state_tree, tree);
}

struct probe_state *probe_state_next(struct probe_state *ps)
{
    return TREE_NEXT(probe_state_tree, /* tree= */ NULL, ps);
}

void probe_state_drop(struct probe_state_tree *tree, struct probe_state *ps)
{
    TREE_REMOVE(probe_state_tree, tree, ps);
    mem_free(ps);
}

void probe_state_clear(struct probe_state_tree *tree)
{
    struct probe_state *ps;
    while ((ps = probe_state_first(tree)))
        probe_state_drop(tree, ps);
}

void probe_state_clear_suspicion(struct probe_state *ps)
{
    ps->unanswered_since_us = 0;
    ps->suspected = false;
    ps->report_sent_us = 0;
    ps->verdict_pending = false;
}

void probe_state_clear_reports(struct probe_state *ps)
{
    for (size_t i = 0; i < ps->observers_n; i++)
        ps->observers[i].report = OBSERVED_NOTHING;
}

struct observer_slot *probe_state_find_observer(struct probe_state *ps, const struct ulid *observer)
{
    for (size_t i = 0; i < ps->observers_n; i++) {
        if (ulid_equal(&ps->observers[i].id, observer))
            return &ps->observers[i];
    }
    return NULL;
}

void probe_state_set_observers(struct probe_state *ps, const struct ulid *observers, size_t n,
                               const struct ulid *self, kith_time now_us)
{
    kith_time since_us = ps->observers_n > 0 ? now_us : 0;
    struct observer_slot slots[RINGS_OBSERVERS];
    size_t slots_n = 0;
    for (size_t i = 0; i < n; i++) {
        if (ulid_equal(&observers[i], self))
            continue;
        const struct observer_slot *existing = probe_state_find_observer(ps, &observers[i]);
        slots[slots_n++] =
            existing ? *existing : (struct observer_slot){.id = observers[i], .since_us = since_us};
    }
    for (size_t i = 0; i < slots_n; i++)
        ps->observers[i] = slots[i];
    ps->observers_n = slots_n;
}

void probe_state_record_rtt(struct probe_state *ps, kith_time rtt_us, bool established)
{
    /* A slowly rising minimum. Even under 30 % loss, half of the acks arrive without delay. */
    if (ps->base_rtt_us == 0 || rtt_us < ps->base_rtt_us)
        ps->base_rtt_us = rtt_us;
    else
        ps->base_rtt_us += (rtt_us - ps->base_rtt_us) / BASE_SMOOTHING;
    if (!established)
        return;
    if (ps->srtt_us == 0) {
        ps->srtt_us = rtt_us;
        return;
    }
    ps->srtt_us += (rtt_us - ps->srtt_us) / 8;
}

kith_time probe_state_timeout(const struct probe_state *ps, kith_time floor_us)
{
    if (ps->base_rtt_us == 0)
        return PROBE_STATE_TIMEOUT_FIRST * floor_us;
    kith_time capped_us = kith_time_min(floor_us + 4 * ps->base_rtt_us, 2 * floor_us);
    kith_time min_us = floor_us + 2 * ps->base_rtt_us;
    return capped_us > min_us ? capped_us : min_us;
}

bool probe_state_nonce_is_recent(const struct probe_state *ps, uint64_t nonce)
{
    uint32_t n = ps->probes < PROBE_STATE_NONCES ? ps->probes : PROBE_STATE_NONCES;
    for (uint32_t i = 0; i < n; i++) {
        if (ps->nonces[i] == nonce)
            return true;
    }
    return false;
}
