#ifndef KITH_CONTROL_RANK_H
#define KITH_CONTROL_RANK_H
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

#define RANK_WEIGHT_MAX 16u

/* The higher the better. */
uint64_t rank_score(const struct ulid *service, const struct ulid *node, uint32_t weight);
uint32_t rank_weight(const struct member *m);

/* The CPU, memory and disk that may be reserved on a host, from its member row. 0 means unknown, and is not
 * enforced. `limits` is the host's limit for reservations. Older hosts do not report it, and offer their whole
 * capacity and unlimited disk. */
struct resources tally_allocatable(const struct resources *capacity,
                                   const struct resources *claims);

/* An affinity rule that excludes a host for the service being placed (colocation.h). */
struct affinity_exclusion {
    struct bytes other; /* the other service's name, borrowed; empty if there is no conflict */
    enum affinity_kind kind;
    bool own; /* this service declares the rule, not the other one */
};

/* One live host. The fields from `service_count` on refer to the service being placed. */
struct tally_host {
    struct ulid node;
    struct resources capacity;    /* 0 if unknown */
    struct resources allocatable; /* see tally_allocatable() */
    struct resources used;
    uint32_t placements;
    uint32_t service_count; /* the service's placements on this host */
    struct bytes domain;    /* value of the tag to spread over; borrowed from the member row */
    uint32_t domain_count;  /* the service's placements on all hosts of this domain */
    uint32_t preferences;   /* satisfied tag and affinity preferences */
    bool barred;            /* fails the service's requirements, see tags_allow() */
    struct affinity_exclusion conflict;
    uint32_t blockers;    /* instances here that conflict under place.not_with */
    uint32_t other_count; /* scratch for colocation_apply_rules() */
    bool no_devices;      /* too few free devices */
    int64_t cost;         /* device fragmentation cost (fragment.h) */
    int64_t price;        /* strategy cheap: tags_cost() */
    uint32_t starts, bad_starts,
        /* For the adaptive strategy (placement_history.h). bad_quarters is 4 * bad_starts / starts. */
        bad_quarters;
};

/* Computed lazily, because that walks all placements and most checks of a service find no slot to fill. */
struct tally {                /* to initialize, zero everything and set `mem` */
    struct arena *mem;        /* borrowed */
    struct tally_host *hosts; /* sorted by id; NULL until computed */
    size_t count;
    struct ulid service;           /* the service being placed */
    struct tally_devices *devices; /* NULL if no host has devices */
    const struct catalog *tags;    /* for tag lookups; NULL if the service has no tag rules */
    uint64_t generation;           /* the catalog's placement_version that the ranking reflects */
    bool uses_history; /* the ranking includes start history, which depends on instances */
    uint32_t starts;   /* the service's starts on all hosts */
    bool awaits_other; /* a related service that must be placed first has no host yet */
    const struct service_spec *applied; /* for dry runs: specifications to treat as applied */
    uint32_t applied_n;
    struct assumed_placement *assumed; /* for dry runs: see colocation_assume() */
};

/* Lets a coordinator reuse the ranking across turns: call at the start of a turn, to discard a stale ranking. To
 * keep the ranking valid, increment `generation` for each written placement that ranking_reserve() has accounted
 * for. */
void tally_revalidate(struct tally *t, const struct catalog *c);
/* Selects the service to place. Computes the totals on first use, and the per-service fields when the service
 * differs from the last call. */
void tally_select_service(struct tally *t, const struct catalog *c, const struct service *s);
/* These two account for one more or one less instance of the selected service on `node`. They ignore unknown hosts. */
void tally_add(struct tally *t, const struct ulid *node, const struct service_spec *spec);
void tally_remove(struct tally *t, const struct ulid *node, const struct service_spec *spec);
struct tally_host *tally_find(const struct tally *t, const struct ulid *node); /* NULL if absent */
bool tally_fits(const struct tally_host *h, const struct service_spec *spec);
/* Whether one more instance would exceed the host's physical CPU or memory. */
bool tally_overcommits(const struct tally_host *h, const struct service_spec *spec);
/* The reserved fraction of CPU or memory, whichever is higher, with one more instance. */
uint32_t tally_permille(const struct tally_host *h, const struct service_spec *spec);
/* Compares hosts for the service, regardless of the slot. Negative if `a` is better. In a tie, the higher
 * tally_score() wins. */
int tally_compare_hosts(const struct service_spec *spec, const struct tally_host *a,
                        const struct tally_host *b);
uint64_t tally_score(const struct service *s, const struct slot *slot, const struct tally_host *h);
/* Whether a is the better host for this slot. */
bool tally_is_better(const struct catalog *c, const struct service *s, const struct slot *slot,
                     const struct tally_host *a, const struct tally_host *b);

#endif
