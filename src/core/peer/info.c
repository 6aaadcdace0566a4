#include "core/peer/info.h"

#include "core/auth/authority.h"
#include "lib/base/buf.h"

static struct bytes concat_name(struct arena *mem, const char *first, const char *second)
{
    return bytes_str(arena_printf(mem, "%s%s", first, second));
}

static void send_pong(struct turn *t, const struct incoming *in)
{
    struct buf payload = {0};
    pong_encode(&payload, &(struct pong){.wall_us = t->wall_us});
    turn_reply(t, in, WIRE_PONG, buf_bytes(&payload), /* wait= */ 0);
    buf_deinit(&payload);
}

/* `list` must have a free entry. */
static void add_counter(struct info *info, struct counter *list, struct bytes name, uint64_t value)
{
    list[info->counters_n++] = (struct counter){.name = name, .value = (int64_t)value};
}

void info_count_frame(struct info_state *stats, enum wire_lane lane, size_t bytes)
{
    if ((size_t)lane >= POST_LANES)
        return;
    stats->received[lane].frames++;
    stats->received[lane].bytes += bytes;
}

bool info_receive(struct info_state *stats, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind != WIRE_GET_INFO && in->envelope->kind != WIRE_PING)
        return false;
    if (!authority_may_send(in->who.kind, AUTHORITY_READ)) {
        turn_fail(t, in, FAIL_CODE_NOT_ALLOWED, "this key may not read");
        return true;
    }
    if (in->envelope->kind == WIRE_PING) {
        send_pong(t, in);
        return true;
    }
    if (stats->waiters_n == INFO_WAITERS_MAX) {
        turn_fail(t, in, FAIL_CODE_BUSY, "%d others wait for the same answer", INFO_WAITERS_MAX);
        return true;
    }
    stats->waiters[stats->waiters_n++] =
        (struct info_waiter){.route = in->route, .correlation = in->envelope->correlation};
    if (stats->waiters_n == 1)
        effects_add(t->out, &(struct effect){.kind = EFFECT_READ_COUNTERS});
    return true;
}

static void add_machine_counters(struct info *info, const struct info_state *stats,
                                 const struct turn *t, struct arena *mem)
{
    const struct {
        const char *name;
        uint64_t value;
    } list[] = {
        {"peer_steps", stats->steps},
        {"store_failures", stats->store_failures},
        {"store_token", state_token(t->state)},
        {"store_unstored", state_store_backlog(t->state)},
        {"outbox_effects", stats->outbox_count},
        {"outbox_dropped", stats->outbox_dropped},
    };
    size_t count = sizeof(list) / sizeof(list[0]);
    struct counter *out = arena_array(mem, count, sizeof(*out));
    for (size_t i = 0; i < count; i++)
        add_counter(info, out, bytes_str(list[i].name), list[i].value);
    info->counters = out;
}

/* Adds frames and bytes by lane, and the counters from outside the state machine. */
static void add_traffic(struct info *info, const struct info_state *stats, const struct turn *t,
                        const struct event_counters_read *counted, struct arena *mem)
{
    const struct wire_enum *lanes = &wire_lane_enum;
    size_t capacity = info->counters_n + 4 * lanes->values_n + counted->counters_n;
    struct counter *list = arena_array(mem, capacity, sizeof(*list));
    for (uint32_t i = 0; i < info->counters_n; i++)
        list[i] = info->counters[i];
    for (size_t i = 0; i < lanes->values_n; i++) {
        const char *lane = arena_printf(mem, "lane.%s.", lanes->values[i].name);
        const struct post_count *in = &stats->received[lanes->values[i].id];
        const struct post_count *out = &t->post->sent[lanes->values[i].id];
        add_counter(info, list, concat_name(mem, lane, "frames_in"), in->frames);
        add_counter(info, list, concat_name(mem, lane, "bytes_in"), in->bytes);
        add_counter(info, list, concat_name(mem, lane, "frames_out"), out->frames);
        add_counter(info, list, concat_name(mem, lane, "bytes_out"), out->bytes);
    }
    for (uint32_t i = 0; i < counted->counters_n; i++)
        add_counter(info, list, counted->counters[i].name, (uint64_t)counted->counters[i].value);
    info->counters = list;
}

void info_reply_all(struct info_state *stats, const struct gossip *gossip,
                    const struct control *control, const struct members *members, struct turn *t,
                    const struct event_counters_read *counted)
{
    struct arena mem = {0};
    struct info info = {
        .id = t->post->self,
        .name = stats->name,
        .cluster = t->post->cluster,
        .version = stats->version,
        .incarnation = state_incarnation(t->state),
        .members_alive = (uint32_t)members_alive_count(members),
        .members_known = (uint32_t)members_count(members),
        .uptime_ms = (uint64_t)((t->now_us - stats->started_us) / KITH_MS),
        .rows = state_count(t->state),
        .digest = state_digest(t->state),
        .clock_ahead = state_is_clock_ahead(t->state),
        .clock_offset_ms = state_clock_skew(t->state) / KITH_MS,
    };
    add_machine_counters(&info, stats, t, &mem);
    gossip_add_counters(gossip, &info, &mem);
    control_add_counters(control, t, &info, &mem);
    add_traffic(&info, stats, t, counted, &mem);

    struct buf payload = {0};
    info_encode(&payload, &info);
    for (size_t i = 0; i < stats->waiters_n; i++)
        post_reply(t->post, t->out, stats->waiters[i].route, WIRE_INFO, buf_bytes(&payload),
                   stats->waiters[i].correlation);
    stats->waiters_n = 0;
    buf_deinit(&payload);
    arena_deinit(&mem);
}
