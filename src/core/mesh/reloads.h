#ifndef KITH_MESH_RELOADS_H
#define KITH_MESH_RELOADS_H
/*
 * Rate-limits HAProxy reloads for changes that can wait, namely hosts that joined. Each reload starts another worker,
 * and the previous one stays until its last connection closes, so consecutive changes are batched. The first
 * RELOADS_BURST reloads are not delayed. After that there is one per RELOADS_INTERVAL.
 */
#include "lib/base/time.h"

#define RELOADS_BURST    5
#define RELOADS_INTERVAL (5 * KITH_SEC)

struct reloads { /* valid when zeroed */
    kith_time refilled_at_us;
};

bool reloads_is_allowed(const struct reloads *r, kith_time now_us);
void reloads_record(struct reloads *r, kith_time now_us);

#endif
