#ifndef KITH_SIM_SPREAD_H
#define KITH_SIM_SPREAD_H
/* Tracks which keys of a growing set each simulated host has on its disk. It needs one bit for each host and key. */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

struct spread;

struct spread *spread_new(uint32_t hosts);
void spread_free(struct spread *s); /* accepts NULL */

/* The host writes `key` in the store batch `token`, which is not 0. Writing a key again changes nothing. */
void spread_on_write(struct spread *s, uint32_t host, struct bytes key, uint64_t token);
/* The host's batches up to `token` are on its disk. */
void spread_on_stored(struct spread *s, uint32_t host, uint64_t token, kith_time now_us);

/* The number of distinct keys that any host has written. */
uint32_t spread_key_count(const struct spread *s);
/* Whether the host has all of those keys on its disk, and if so, since when. False while there is no key. */
bool spread_is_complete(const struct spread *s, uint32_t host, kith_time *ret_since_us);

#endif
