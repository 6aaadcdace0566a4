#include "core/control/commands/release_stalls.h"

#include "lib/base/mem.h"

struct release_stall {
    struct ulid release, service;
    uint32_t updated_count; /* the highest so far */
    kith_time timeout_us;   /* a blocker with another timeout starts a new measurement */
    kith_time total_us, measured_us;
    bool was_blocked;
};

static struct release_stall *find_stall(const struct release_watch *w, const struct ulid *release,
                                        const struct ulid *service)
{
    for (uint32_t k = 0; k < w->stalls_n; k++) {
        if (ulid_equal(&w->stalls[k].release, release) &&
            ulid_equal(&w->stalls[k].service, service))
            return &w->stalls[k];
    }
    return NULL;
}

kith_time release_stalls_measure(struct release_watch *w, const struct ulid *release,
                                 const struct ulid *service, const struct assessment *a,
                                 kith_time now_us)
{
    struct release_stall *stall = find_stall(w, release, service);
    bool is_blocked = a->timeout_us != KITH_NEVER;

    if (!stall && !is_blocked)
        return 0;
    if (!stall) {
        w->stalls = mem_grow(w->stalls, w->stalls_n + 1, sizeof(*w->stalls));
        stall = &w->stalls[w->stalls_n++];
        *stall = (struct release_stall){.release = *release, .service = *service};
    }
    /* A longer gap is a pause of this host, and says nothing about the service. */
    if (stall->was_blocked)
        stall->total_us += kith_time_min(now_us - stall->measured_us, 2 * RELEASE_STALLS_POLL);
    if (a->counts.updated_count > stall->updated_count) {
        stall->updated_count = a->counts.updated_count;
        stall->total_us = 0;
    }
    if (is_blocked && a->timeout_us != stall->timeout_us) {
        stall->timeout_us = a->timeout_us;
        stall->total_us = 0;
    }
    stall->was_blocked = is_blocked;
    stall->measured_us = now_us;
    return stall->total_us;
}

void release_stalls_prune(struct release_watch *w, kith_time now_us)
{
    uint32_t kept = 0;

    for (uint32_t k = 0; k < w->stalls_n; k++) {
        if (w->stalls[k].measured_us == now_us)
            w->stalls[kept++] = w->stalls[k];
    }
    w->stalls_n = kept;
}
