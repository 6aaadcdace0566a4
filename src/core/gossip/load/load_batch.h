#ifndef KITH_GOSSIP_LOAD_BATCH_H
#define KITH_GOSSIP_LOAD_BATCH_H
/* Converts between the load table (core/state/loads.h) and the message load_batch: encodes local changes, and
 * applies those of a neighbour. An entry is the CPU and memory use of a host, or the latency of one of its service
 * endpoints. An entry's `source` is a small number for the link on which it arrived, or 0 for a local measurement. */
#include "core/gossip/load/host_map.h"
#include "core/state/loads.h"
#include "core/wire/gen/topic.h"

#define LOAD_BATCH_OWN 255 /* as `skip_source`: send only this peer's own measurements */

/* Describes the receiver of a batch. */
struct load_target {
    uint8_t skip_source;             /* skip entries from this source, which already has them */
    bool include_unchanged;          /* include unchanged entries, for a new receiver */
    const struct host_map *host_map; /* this peer's numbering of the members */
    /* The digest of the receiver's host map, or 0 if unknown. If it matches this peer's, hosts are identified by
     * index. */
    uint32_t remote_digest;
};

/* Encodes the entries for this target. Returns false if there are none. An endpoint is sent only together with its
 * host's entry. Hosts beyond 2,048 by hash and 2,048 by index are omitted. */
bool load_batch_write(struct buf *out, const struct loads *loads, const struct load_target *target,
                      kith_time now_us);

struct load_read_result {
    uint32_t updated, outdated; /* entries that were newer, and not newer, than the local ones */
    uint32_t unknown_hosts;     /* hosts skipped because their index could not be resolved */
    uint32_t sender_digest;     /* the digest of the sender's host map */
};

/* Applies a batch. Returns 0, or WIRE_BAD with *err set and nothing applied. */
int load_batch_read(struct load_read_result *ret, struct loads *loads,
                    const struct host_map *host_map, struct bytes payload, uint8_t source,
                    kith_time now_us, struct wire_error *err);

#endif
