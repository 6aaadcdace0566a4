#include "sim/moves.h"

#include "core/state/hash.h"
#include "lib/base/buf.h"

#include <string.h>

#define LEAST_BYTES (UINT64_C(1) << 20)
#define DOUBLINGS   15 /* number of size classes, each twice the previous one */

static uint64_t size_of(const struct effect_move_data *e)
{
    uint64_t draw = hash64_pair(e->service, e->slot);
    uint64_t all = (LEAST_BYTES << draw % DOUBLINGS) + (draw >> 8) % LEAST_BYTES;

    if (e->pass == DATA_PASS_PROBE)
        return 0;
    return e->pass == DATA_PASS_LIVE ? all : all / 50;
}

void moves_begin(struct sim_queue *queue, const struct effect_move_data *e, uint32_t from,
                 uint32_t to, uint32_t run, kith_time now_us)
{
    uint64_t bytes = size_of(e);
    struct buf which = {0}; /* decoded by complete_pass() */

    if (e->pass == DATA_PASS_GIVE_UP)
        return;
    buf_byte(&which, e->pass == DATA_PASS_LAST);
    buf_append(&which, e->data.b, sizeof(e->data.b));
    buf_byte(&which, (uint8_t)e->service.len);
    buf_append(&which, e->service.data, e->service.len);
    buf_append(&which, e->slot.data, e->slot.len);
    sim_queue_add(queue, &(struct sim_item){.at_us = now_us + KITH_SEC / 10 +
                                                     (kith_time)(bytes * KITH_SEC / MOVES_RATE),
                                            .kind = SIM_MOVED,
                                            .host = to,
                                            .run = run,
                                            .a = e->number,
                                            .b = from,
                                            .c = bytes,
                                            .data = buf_bytes(&which)});
    buf_deinit(&which);
}

/* Moves the directory if this is the last pass. Returns false if the source has no data. */
static bool arrive(struct sim_folders *folders, uint32_t from, const struct sim_item *item,
                   struct ulid *ret_aside)
{
    const uint8_t *which = item->data.data;
    struct effect_move_data e = {0};
    size_t service = which[1 + sizeof(e.data.b)], head = 2 + sizeof(e.data.b);

    memcpy(e.data.b, which + 1, sizeof(e.data.b));
    e.service = bytes_of(which + head, service);
    e.slot = bytes_of(which + head + service, item->data.len - head - service);
    return !which[0] || sim_data_dirs_move(folders, from, item->host, &e, ret_aside);
}

struct event_data_moved moves_end(struct net *net, struct sim_folders *folders, struct rng *rng,
                                  const struct sim_item *item)
{
    struct event_data_moved e = {.number = item->a, .bytes = item->c};
    uint32_t from = (uint32_t)item->b;

    if (from == NET_NOBODY || !net_host(net, from)->listens || net_is_cut(net, from, item->host))
        e.why = bytes_str("the other host is unreachable");
    else if (rng_below(rng, MOVES_FAIL) == 0)
        e.why = bytes_str("rsync: No space left on device");
    else if (!arrive(folders, from, item, &e.aside))
        e.why = bytes_str("that host has no data of it");
    return e;
}
