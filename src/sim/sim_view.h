#ifndef KITH_SIM_VIEW_H
#define KITH_SIM_VIEW_H
/*
 * Reads a peer's registry directly from its rows. The simulator has its own implementation, so that a bug in
 * src/core/control cannot hide itself.
 */
#include "core/state/members.h"

struct sim_view_service {
    struct ulid id;
    struct bytes name;
    enum desired desired;
    uint32_t count;   /* wanted */
    uint32_t healthy; /* running on live hosts */
    uint32_t live;    /* instances with a process on live hosts, healthy or not */
    uint32_t failed;  /* given up */
    bool can_run;     /* all it needs, transitively, is wanted and exists */
};

/* Every service, in order of id; the list and texts lie in mem. Returns how many. */
size_t sim_view_services(const struct state *state, const struct members *members,
                         struct sim_view_service **ret, struct arena *mem);

/* Services of which at least one instance is healthy on a live host, each once, in mem. `self` lives in its own
 * eyes, also while the others consider it dead. */
size_t sim_view_healthy(const struct state *state, const struct members *members,
                        const struct ulid *self, struct ulid **ret, struct arena *mem);

/* Services that an instance of this node needs, by the specification it is started from. */
size_t sim_view_needs(const struct state *state, const struct ulid *node,
                      const struct ulid *instance, struct ulid *ret, size_t max);

/* An own row of that key and incarnation goes with its node, which was forgotten, as this host knows. */
bool sim_view_forgotten(const struct state *state, struct bytes key, uint64_t incarnation);

/* Another instance of its service. */
struct sim_view_peer {
    struct ulid node, instance;
    int64_t started_ms;
    bool same_slot, restarted;
    bool healthy; /* on a host that lives, or answers without its daemon, and not about to end */
};

/* An instance that is about to end. */
struct sim_view_end {
    char service[65];
    uint32_t slot, count;
    int64_t started_ms;
    /* Its service was changed, stopped or removed, a value that it was started with is another now, its slot is more
     * than the count, or its host leaves. */
    bool concerned;
    bool changes;                 /* it ends for a new version, */
    uint32_t before;              /* before which so many were well; 0: nobody knows */
    struct sim_view_peer *others; /* in mem */
    size_t others_n;
};

/* False: this node has no row of it. */
bool sim_view_end(const struct state *state, const struct members *members, const struct ulid *node,
                  const struct ulid *instance, struct sim_view_end *ret, struct arena *mem);

#endif
