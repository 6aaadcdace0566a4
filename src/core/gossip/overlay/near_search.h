#ifndef KITH_GOSSIP_NEAR_SEARCH_H
#define KITH_GOSSIP_NEAR_SEARCH_H
/*
 * Searches for members with a low round-trip time, as candidates for this peer's near overlay links (neighbours.h). The
 * failure detector's measurements cost nothing extra. Two other kinds of member are worth a ping each: the nearest of
 * NEAR_SEARCH_SAMPLE_SIZE random members by Vivaldi coordinates (coordinates.h), and the near neighbours of near
 * neighbours (T-Man, Jelasity, 2005).
 *
 * A ping opens a connection, so each search picks at most one member to ping, and skips members whose estimated round
 * trip is too long. Until coordinates are known, any candidate is measured.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/overlay/nearby.h"

#define NEAR_SEARCH_SAMPLE_SIZE 32

/* True if rtt_us is lower by more than 20 % and 2 ms: round trips in one data center vary that much with load. False
 * if either value is 0 (not measured). */
bool near_search_is_nearer(kith_time rtt_us, kith_time than_us);

/* Returns the next candidate to ping, or NULL. It is not in `except`, and its estimated round trip, if known, is
 * clearly below far_us. The result is valid until `n` changes. */
const struct ulid *near_search_next_candidate(struct nearby *n, const struct gossip_ctx *core,
                                              struct turn *t, const struct ulid *except,
                                              size_t except_n, kith_time far_us);

#endif
