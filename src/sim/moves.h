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

#define MOVES_RATE (UINT64_C(64) << 20) /* bytes per second */
#define MOVES_FAIL 30

/* Starts a pass from host `from`, which is NET_NO_HOST if it does not exist, to host `to`. Schedules SIM_MOVED for
 * its completion. */
void moves_begin(struct sim_queue *queue, const struct effect_move_data *e, uint32_t from,
                 uint32_t to, uint32_t run, kith_time now_us);

/* Handles SIM_MOVED, and returns the event for the daemon. */
struct event_data_moved moves_end(struct net *net, struct sim_data_dirs *dirs, struct rng *rng,
                                  const struct sim_item *item);

#endif
