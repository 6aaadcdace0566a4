#include "sim/moves.h"

#include "core/state/hash.h"
#include "lib/base/buf.h"

#include <string.h>

#define SIZE_MIN_BYTES (UINT64_C(1) << 20)
#define DOUBLINGS      15 /* number of size classes, each twice the previous one */

static uint64_t pass_bytes(const struct effect_move_data *e)
{
    uint64_t hash = hash64_pair(e->service, e->slot);
    uint64_t total = (SIZE_MIN_BYTES << hash % DOUBLINGS) + (hash >> 8) % SIZE_MIN_BYTES;

    if (e->pass == DATA_PASS_PROBE)
        return 0;
    return e->pass == DATA_PASS_LIVE ? total : total / 50;
}

void moves_begin(struct sim_queue *queue, const struct effect_move_data *e, uint32_t from,
                 uint32_t to, uint32_t run, kith_time now_us)
{
    uint64_t bytes = pass_bytes(e);
    struct buf encoded = {0}; /* decoded by complete_pass() */

    if (e->pass == DATA_PASS_GIVE_UP)
        return;
    buf_byte(&encoded, e->pass == DATA_PASS_LAST);
    buf_append(&encoded, e->lineage.b, sizeof(e->lineage.b));
    buf_byte(&encoded, (uint8_t)e->service.len);
    buf_append(&encoded, e->service.data, e->service.len);
    buf_append(&encoded, e->slot.data, e->slot.len);
    sim_queue_add(queue, &(struct sim_item){.at_us = now_us + KITH_SEC / 10 +
                                                     (kith_time)(bytes * KITH_SEC / MOVES_RATE),
                                            .kind = SIM_MOVED,
                                            .host = to,
                                            .run = run,
                                            .a = e->number,
                                            .b = from,
                                            .c = bytes,
                                            .data = buf_bytes(&encoded)});
    buf_deinit(&encoded);
}

/* Copies the directory if this is the last pass. Returns false if the source has no data. Sets *ret_retained to the
 * id of other data that was set aside on the target, if any. */
static bool complete_pass(struct sim_data_dirs *dirs, uint32_t from, const struct sim_item *item,
                          struct ulid *ret_retained)
{
    const uint8_t *encoded = item->data.data;
    struct effect_move_data e = {0};
    size_t service_len = encoded[1 + sizeof(e.lineage.b)], head = 2 + sizeof(e.lineage.b);

    memcpy(e.lineage.b, encoded + 1, sizeof(e.lineage.b));
    e.service = bytes_of(encoded + head, service_len);
    e.slot = bytes_of(encoded + head + service_len, item->data.len - head - service_len);
    return !encoded[0] || sim_data_dirs_move(dirs, from, item->host, &e, ret_retained);
}

struct event_data_moved moves_end(struct net *net, struct sim_data_dirs *dirs, struct rng *rng,
                                  const struct sim_item *item)
{
    struct event_data_moved e = {.number = item->a, .bytes = item->c};
    uint32_t from = (uint32_t)item->b;

    if (from == NET_NO_HOST || !net_host(net, from)->listens ||
        net_is_partitioned(net, from, item->host))
        e.why = bytes_str("the other host is unreachable");
    else if (rng_below(rng, MOVES_FAIL) == 0)
        e.why = bytes_str("rsync: No space left on device");
    else if (!complete_pass(dirs, from, item, &e.retained_lineage))
        e.why = bytes_str("that host has no data of it");
    return e;
}
