#ifndef KITH_SIM_MOVES_H
#define KITH_SIM_MOVES_H
/*
 * Simulates moves of data directories between virtual hosts (EFFECT_MOVE_DATA). A slot's name determines its size, from
 * 1 MiB to 16 GiB. The first pass copies that at MOVES_RATE, and the last pass takes a fiftieth of the time. Whether
 * the other host still responds is checked at the end of a pass. One in MOVES_FAIL fails regardless of the hosts, as
 * with a full disk.
 */
#include "core/wire/event.h"
#include "lib/base/rng.h"
#include "sim/net.h"
#include "sim/sim_data_dirs.h"
#include "sim/sim_queue.h"

#define MOVES_RATE (UINT64_C(64) << 20) /* bytes a second */
#define MOVES_FAIL 30

/* Host `to` brings it from host `from` (NET_NOBODY: there is no such host); SIM_MOVED comes when it is over. */
void moves_begin(struct sim_queue *queue, const struct effect_move_data *e, uint32_t from,
                 uint32_t to, uint32_t run, kith_time now_us);

/* SIM_MOVED. */
struct event_data_moved moves_end(struct net *net, struct sim_folders *folders, struct rng *rng,
                                  const struct sim_item *item);

#endif
