#ifndef KITH_SIM_VIEW_H
#define KITH_SIM_VIEW_H
/*
 * Reads a peer's cluster state directly from its rows. The simulator has its own implementation, so that a bug in
 * src/core/control cannot hide itself.
 */
#include "core/state/members.h"

struct sim_view_service {
    struct ulid id;
    struct bytes name;
    enum desired desired;
    uint32_t count;   /* desired instances */
    uint32_t healthy; /* running on live hosts */
    uint32_t live;    /* instances with a process on live hosts, healthy or not */
    uint32_t failed;  /* instances in the failed state */
    bool can_run;     /* it and all its transitive dependencies exist and are meant to run */
};

/* Lists the services by id, in `mem`. Returns their number. */
size_t sim_view_list_services(const struct state *state, const struct members *members,
                              struct sim_view_service **ret, struct arena *mem);

/* Lists, in `mem`, the distinct services with a healthy instance on a live or still responding host. `self` counts
 * as alive even while other hosts consider it dead. */
size_t sim_view_list_healthy(const struct state *state, const struct members *members,
                             const struct ulid *self, struct ulid **ret, struct arena *mem);

/* Lists the dependencies of an instance of `node`, according to the specification that it starts from. */
size_t sim_view_list_needs(const struct state *state, const struct ulid *node,
                           const struct ulid *instance, struct ulid *ret, size_t max);

/* Returns whether this host knows that the owner of a row with this key and incarnation was forgotten, so that the
 * row may be removed. */
bool sim_view_is_forgotten(const struct state *state, struct bytes key, uint64_t incarnation);

/* Another instance of the same service. */
struct sim_view_sibling {
    struct ulid node, instance;
    int64_t started_ms;
    bool same_slot, restarted;
    bool healthy; /* running on a live or still responding host, and not about to stop */
};

/* An instance that is about to be stopped. */
struct sim_view_stop {
    char service[65];
    uint32_t slot, count;
    int64_t started_ms;
    /* The stop has a legitimate cause: its service was changed, stopped or removed, a variable that it started with
     * has changed, its slot is beyond the count or is moving, or its host is leaving. */
    bool expected;
    bool for_update;                 /* it stops for a new version */
    uint32_t healthy_before;         /* healthy instances before that update; 0 if unknown */
    struct sim_view_sibling *others; /* in mem */
    size_t others_n;
};

/* Describes an instance that is about to be stopped. Returns false if it has no row. */
bool sim_view_describe_stop(const struct state *state, const struct members *members,
                            const struct ulid *node, const struct ulid *instance,
                            struct sim_view_stop *ret, struct arena *mem);

#endif
