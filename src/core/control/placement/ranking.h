#ifndef KITH_CONTROL_RANKING_H
#define KITH_CONTROL_RANKING_H
/*
 * Filters and scores hosts for the scheduler. A struct ranking is a snapshot of all live hosts with their reserved
 * resources and instance counts, computed from all placements (assignments of a replica slot to a host). Select a
 * service, and then test and compare the hosts for that service.
 *
 * The rendezvous_*() functions rank hosts as a service's coordinator, the host that schedules the service. They use
 * rendezvous hashing, weighted by CPUs (Thaler and Ravishankar, 1998; a host of weight w is hashed w times, which
 * avoids floating point).
 */
#include "core/control/catalog/service_status.h"

#define RENDEZVOUS_WEIGHT_MAX 16u

/* The higher the better. */
uint64_t rendezvous_score(const struct ulid *service, const struct ulid *node, uint32_t weight);
uint32_t rendezvous_weight(const struct member *m);

/* The CPU, memory and disk that may be reserved on a host, from its member row. 0 means unknown, and is not
 * enforced. `limits` is the host's limit for reservations. Older hosts do not report it, and offer their whole
 * capacity and unlimited disk. */
struct resources ranking_allocatable(const struct resources *capacity,
                                     const struct resources *limits);

/* An affinity rule that excludes a host for the service being placed (colocation.h). */
struct affinity_exclusion {
    struct bytes other; /* the other service's name, borrowed; empty if there is no conflict */
    enum affinity_kind kind;
    bool is_own_rule; /* this service declares the rule, not the other one */
};

/* One live host. The fields from `service_count` on refer to the service being placed. */
struct ranked_host {
    struct ulid node;
    struct resources capacity;    /* 0 if unknown */
    struct resources allocatable; /* see ranking_allocatable() */
    struct resources used;
    uint32_t placements;
    uint32_t service_count; /* the service's placements on this host */
    struct bytes domain;    /* value of the tag to spread over; borrowed from the member row */
    uint32_t domain_count;  /* the service's placements on all hosts of this domain */
    uint32_t preferences;   /* satisfied tag and affinity preferences */
    bool fails_constraints; /* fails the service's requirements, see tags_allow_service() */
    struct affinity_exclusion conflict;
    uint32_t blockers;     /* instances here that conflict under place.not_with */
    uint32_t other_count;  /* scratch for colocation_apply_rules() */
    bool lacks_devices;    /* too few free devices */
    int64_t fragment_cost; /* device fragmentation cost (device_packing.h) */
    int64_t price;         /* strategy cheap: tags_cost() */
    uint32_t starts, bad_starts,
        /* For the adaptive strategy (placement_history.h). bad_quarters is 4 * bad_starts / starts. */
        bad_quarters;
};

/* Computed lazily, because that walks all placements and most checks of a service find no slot to fill. */
struct ranking {               /* to initialize, zero everything and set `mem` */
    struct arena *mem;         /* borrowed */
    struct ranked_host *hosts; /* sorted by id; NULL until computed */
    size_t count;
    struct ulid service;               /* the service being placed */
    struct ranking_devices *devices;   /* NULL if no host has devices */
    const struct catalog *tag_catalog; /* for tag lookups; NULL if the service has no tag rules */
    uint64_t generation; /* the catalog's placement_version that the ranking reflects */
    bool uses_history;   /* the ranking includes start history, which depends on instances */
    uint32_t starts;     /* the service's starts on all hosts */
    bool awaits_other;   /* a related service that must be placed first has no host yet */
    const struct service_spec *dry_run_specs; /* for dry runs: specifications to treat as applied */
    uint32_t dry_run_specs_n;
    struct assumed_placement *assumed; /* for dry runs: see colocation_assume() */
};

/* Lets a coordinator reuse the ranking across turns: call at the start of a turn, to discard a stale ranking. To
 * keep the ranking valid, increment `generation` for each written placement that ranking_reserve() has accounted
 * for. */
void ranking_revalidate(struct ranking *r, const struct catalog *c);
/* Selects the service to place. Computes the totals on first use, and the per-service fields when the service
 * differs from the last call. */
void ranking_select_service(struct ranking *r, const struct catalog *c, const struct service *s);
/* These two account for one more or one less instance of the selected service on `node`. They ignore unknown hosts. */
void ranking_reserve(struct ranking *r, const struct ulid *node, const struct service_spec *spec);
void ranking_release(struct ranking *r, const struct ulid *node, const struct service_spec *spec);
/* NULL if absent */
struct ranked_host *ranking_find_host(const struct ranking *r, const struct ulid *node);
bool ranking_host_fits(const struct ranked_host *h, const struct service_spec *spec);
/* Whether one more instance would exceed the host's physical CPU or memory. */
bool ranking_overcommits(const struct ranked_host *h, const struct service_spec *spec);
/* The reserved fraction of CPU or memory, whichever is higher, with one more instance. */
uint32_t ranking_used_permille(const struct ranked_host *h, const struct service_spec *spec);
/* Compares hosts for the service, regardless of the slot. Negative if `a` is better. In a tie, the higher
 * ranking_tie_breaker() wins. */
int ranking_compare_hosts(const struct service_spec *spec, const struct ranked_host *a,
                          const struct ranked_host *b);
uint64_t ranking_tie_breaker(const struct service *s, const struct slot *slot,
                             const struct ranked_host *h);

#endif
