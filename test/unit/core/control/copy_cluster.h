#ifndef KITH_TEST_CONTROL_COPY_CLUSTER_H
#define KITH_TEST_CONTROL_COPY_CLUSTER_H
/*
 * A world for tests of standby copies. It has pools (pool_disks.h), and a failure detector: a host accuses another one
 * that it has not reached for CLUSTER_DETECTION, and an accused host refutes that. Hosts relay rows to each other.
 */
#include "pool_disks.h"

#define CLUSTER_DETECTION (2 * KITH_SEC)
#define CLUSTER_EVERY     (10 * KITH_SEC)
#define CLUSTER_MAX_LOSS  (60 * KITH_SEC)

struct world *cluster_new(unsigned hosts);
/* Fails the test if the log has a "WRONG". */
void cluster_free(struct world *w);

/* `names` has one letter for each volume: "a" mounts "aa", and "0" is a data directory. `copies` may be 0.
 * In w->kept. */
struct service_spec cluster_spec(struct world *w, const char *service, const char *names,
                                 uint32_t copies, bool manual);
/* Sends change_volume. The answer comes later. */
void cluster_ask(struct world *w, unsigned node, enum volume_action action, const char *name,
                 const char *host);

/* No host is notified of these. */
void cluster_power_off(struct world *w, unsigned node);
void cluster_isolate(struct world *w, unsigned node);
void cluster_heal(struct world *w);
/* Ids stay in the future after a clock is corrected, until the daemon restarts. This puts the host's there. */
void cluster_advance_ids(struct world *w, unsigned node);

/* As this node knows it; NULL: it does not. */
const struct volume *cluster_volume(struct world *w, unsigned node, const char *name);
/* As `kith volumes` shows it there. In w->kept. */
const struct volume_info *cluster_info(struct world *w, unsigned node, const char *name);
/* The host with this id. */
unsigned cluster_index(const struct world *w, const struct ulid *id);

#endif
