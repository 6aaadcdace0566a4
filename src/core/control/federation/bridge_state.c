#include "core/control/federation/bridge_state.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/relays.h"
#include "core/state/loads.h"

static const struct row *find_state_row(const struct turn *t, const struct ulid *node,
                                        struct bytes bridge, struct buf *key)
{
    buf_append(key, node->b, sizeof(node->b));
    buf_append(key, bridge.data, bridge.len);
    return state_get(t->state, TABLE_ID_BRIDGE_STATE, buf_bytes(key));
}

bool bridge_state_read(const struct turn *t, const struct member *m, struct bytes bridge,
                       struct bridge_state_row *ret, struct arena *mem)
{
    struct wire_error err;
    struct buf key = {0};
    const struct row *row =
        m->state == MEMBER_STATE_ALIVE ? find_state_row(t, &m->id, bridge, &key) : NULL;

    buf_deinit(&key);
    return row && bridge_state_row_decode(ret, arena_bytes(mem, row->value), mem, &err) == 0;
}

bool bridge_state_is_up(const struct turn *t, const struct members *members, struct bytes bridge)
{
    const struct member *m = members_first(members);
    struct bridge_state_row status;
    struct arena mem = {0};

    while (m && !(bridge_state_read(t, m, bridge, &status, &mem) && status.up))
        m = members_next(members, m);
    arena_deinit(&mem);
    return m != NULL;
}

bool bridge_state_find_connected(const struct turn *t, const struct members *members,
                                 struct bytes bridge, const struct ulid *self, struct ulid *ret)
{
    const struct member *m = members_first(members);
    struct bridge_state_row status;
    struct arena mem = {0};

    while (m && !(!ulid_equal(&m->id, self) && bridge_state_read(t, m, bridge, &status, &mem) &&
                  status.up))
        m = members_next(members, m);
    if (m)
        *ret = m->id;
    arena_deinit(&mem);
    return m != NULL;
}

bool bridge_state_is_top_ranked(const struct turn *t, const struct members *members,
                                struct bytes bridge, const struct ulid *self)
{
    const struct member *first = NULL;
    uint32_t first_rank = 0;
    struct bridge_state_row status;
    struct arena mem = {0};

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (!bridge_state_read(t, m, bridge, &status, &mem) || !status.up)
            continue;
        uint32_t rank = gateways_rank(members, bridge, &m->id);

        /* Members that were not selected for the bridge (gateways.h) all have the same rank, and may be the only
         * connected ones. The id breaks ties. */
        if (!first || rank < first_rank ||
            (rank == first_rank && ulid_compare(&m->id, &first->id) < 0)) {
            first = m;
            first_rank = rank;
        }
    }
    arena_deinit(&mem);
    return first && ulid_equal(&first->id, self);
}

/* Smaller changes of the free CPU percentage are not written. */
#define FREE_CPU_STEP 10u

static bool has_free_cpu_changed(uint32_t a, uint32_t b)
{
    return !a != !b || a >= b + FREE_CPU_STEP || b >= a + FREE_CPU_STEP;
}

void bridge_state_publish(struct context *c, struct turn *t, struct bytes bridge,
                          const struct bridge_link *up, bool relays)
{
    struct bridge_state_row stored = {0},
                            status = {.up = up != NULL, .since_ms = t->wall_us / KITH_MS};
    struct buf key = {0}, value = {0};
    struct arena mem = {0};
    struct wire_error err;
    const struct row *row = find_state_row(t, &c->self, bridge, &key);
    bool was_up = row && bridge_state_row_decode(&stored, row->value, &mem, &err) == 0 && stored.up;

    if (up)
        status.remote_addr = bytes_str(up->uri ? up->uri : up->source_addr);
    if (was_up == status.up)
        status.since_ms = stored.since_ms;
    status.relays =
        up ? relays : stored.relays && t->wall_us < status.since_ms * KITH_MS + RELAYS_LINGER;
    if (was_up != status.up)
        effect_log(t->out, LOG_INFO_, "bridge " BYTES_FMT ": %s" BYTES_FMT, BYTES_ARG(bridge),
                   up ? "connected with " : "not connected any more",
                   BYTES_ARG(status.remote_addr));
    status.rtt_us =
        up && up->rtt_us ? (uint32_t)kith_time_min(up->rtt_us, UINT32_MAX - 1) : stored.rtt_us;
    status.free_cpu = up ? up->free_cpu : stored.free_cpu;
    if (was_up == status.up && !has_free_cpu_changed(status.free_cpu, stored.free_cpu))
        status.free_cpu = stored.free_cpu;
    if (was_up != status.up || stored.relays != status.relays ||
        status.free_cpu != stored.free_cpu) {
        bridge_state_row_encode(&value, &status);
        context_put(c, t, TABLE_ID_BRIDGE_STATE, buf_bytes(&key), buf_bytes(&value),
                    /* major= */ 0);
    }
    buf_deinit(&key);
    buf_deinit(&value);
    arena_deinit(&mem);
}

uint32_t bridge_state_free_cpu(const struct turn *t, const struct members *members)
{
    uint32_t hosts = 0, load_sum = 0;
    struct load_value load;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || !loads_get_host(t->loads, &m->id, t->now_us, &load))
            continue;
        hosts++;
        load_sum += load.value >> 8;
    }
    if (!hosts)
        return 0;
    /* loads.h reports 250 for full load. */
    return load_sum < 250 * hosts ? 101 - 100 * load_sum / (250 * hosts) : 1;
}

void bridge_state_update_failover(struct endpoint_set *ep, const struct context *c,
                                  const struct turn *t, const struct bridge *list, uint32_t n)
{
    struct arena mem = {0};
    struct failover_cluster *peers = arena_array(&mem, n, sizeof(*peers));
    struct bridge_state_row status;

    for (uint32_t i = 0; i < n; i++) {
        peers[i] = (struct failover_cluster){.name = list[i].name, .rtt_us = UINT32_MAX};
        for (const struct member *m = members_first(c->catalog.members); m;
             m = members_next(c->catalog.members, m)) {
            if (!bridge_state_read(t, m, list[i].name, &status, &mem) || !status.up)
                continue;
            if (status.rtt_us && status.rtt_us < peers[i].rtt_us)
                peers[i].rtt_us = status.rtt_us;
            peers[i].free_pct_plus_1 = status.free_cpu > peers[i].free_pct_plus_1
                                           ? status.free_cpu
                                           : peers[i].free_pct_plus_1;
        }
    }
    failover_set_clusters(&ep->failover, peers, n);
    arena_deinit(&mem);
}
