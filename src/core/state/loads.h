#ifndef KITH_STATE_LOADS_H
#define KITH_STATE_LOADS_H
/*
 * The load of hosts and endpoints: the latest report of each, only in memory and never in the registry. gossip delivers
 * the reports (core/gossip/load/loadcast.h), and control reads them.
 *
 * An entry takes 16 bytes. As on the wire, a host is identified by 32 bits of its id's hash, and an endpoint by those
 * and 16 bits of its instance's. With 1,000 hosts, two collide in one cluster of 8,000. With ten instances on a host,
 * endpoints collide on one host in 1,000. Ages are measured by this host's clock, in tenths of a second.
 */
#include "lib/base/time.h"
#include "lib/base/ulid.h"

#define LOADS_TENTH (100 * KITH_MS)
/* A report replaces the stored one only if it was measured at least this much later. A smaller difference may be
 * network delay, which forwarding peers cannot measure. Hosts report less often than this. */
#define LOADS_MIN_GAP (1500 * KITH_MS)
#define LOADS_MAX     65536      /* entries; further keys are ignored */
#define LOADS_TTL     (KITH_MIN) /* an entry expires at this age */
#define LOADS_SOURCES 16         /* number of source ids, see loads_put() */

struct loads;

struct load_value { /* the load of a host or an endpoint */
    /* For a host: CPU usage (high byte) and memory usage (low byte), in 250ths. For an endpoint: latency in units of
     * 100 us. */
    uint16_t value;
    kith_time measured_us; /* when it was measured, by this peer's clock */
};

struct loads *loads_new(void);
void loads_free(struct loads *l);

/* The keys that identify hosts and endpoints on the wire. */
uint64_t loads_host_key(const struct ulid *node);         /* the low 16 bits are zero */
uint16_t loads_endpoint_key(const struct ulid *instance); /* never 0 */
uint16_t loads_host_value(uint32_t cpu_permille, uint32_t memory_permille);
/* As `memory_permille`, means that the host's disk accepts no writes. Earlier releases read it as full memory. */
#define LOADS_STALLED UINT16_MAX
/* As `cpu_permille` beside that, means that the disk reports errors. Earlier releases read it as a busy CPU. */
#define LOADS_IO_ERROR UINT16_MAX

/* Stores a report. `key` is loads_host_key(), ORed with loads_endpoint_key() for an endpoint. `source` identifies
 * the sender, and is below LOADS_SOURCES. Returns true if the report is new (see LOADS_MIN_GAP) and was stored; it
 * is then pending for forwarding. */
bool loads_put(struct loads *l, uint64_t key, const struct load_value *load, uint8_t source,
               kith_time now_us);

/* Stores a report that the host sent directly to this peer. Any later measurement replaces it. Direct reports are
 * kept separately: they are never forwarded, and do not suppress the forwarding of broadcast reports. */
void loads_put_direct(struct loads *l, uint64_t key, const struct load_value *load,
                      kith_time now_us);

/* These return the newer of the broadcast and the direct report. They return false if there is no report younger
 * than LOADS_TTL, or if `l` is NULL. */
bool loads_get_host(const struct loads *l, const struct ulid *node, kith_time now_us,
                    struct load_value *ret);
bool loads_get_endpoint(const struct loads *l, const struct ulid *node, const struct ulid *instance,
                        kith_time now_us, struct load_value *ret);

/* Whether the host reports a stalled disk, and whether any host has done so within LOADS_TTL. */
bool loads_host_is_stalled(const struct loads *l, const struct ulid *node, kith_time now_us);
bool loads_any_stalled(const struct loads *l, kith_time now_us);
bool loads_host_has_io_error(const struct loads *l, const struct ulid *node, kith_time now_us);

/* loads_next_pending() iterates over the entries that have not been forwarded, in key order, so a host precedes its
 * endpoints. Start with *at = 0. It returns false at the end. */
struct load_update {
    uint64_t key;
    struct load_value load;
    uint8_t source;
};
bool loads_next_pending(const struct loads *l, size_t *at, kith_time now_us,
                        struct load_update *ret);
/* Iterates in the same way over all broadcast reports. */
bool loads_next(const struct loads *l, size_t *at, kith_time now_us, struct load_update *ret);
/* Marks all pending entries as forwarded. */
void loads_mark_forwarded(struct loads *l);

void loads_expire(struct loads *l, kith_time now_us); /* call periodically */
size_t loads_count(const struct loads *l);

#endif
