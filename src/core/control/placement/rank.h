#ifndef KITH_CONTROL_RANK_H
#define KITH_CONTROL_RANK_H
/*
 * Ranks hosts. For a service's coordinator: rendezvous hashing, weighted by CPUs (Thaler and Ravishankar, 1998; a host
 * of weight w is hashed w times, which avoids floating point). For a slot's host: by its free capacity, computed from
 * the placements of the whole cluster, and by what already runs there.
 */
#include "core/control/catalog/service_status.h"

#define RANK_WEIGHT_MAX 16u

/* The higher the better. */
uint64_t rank_score(const struct ulid *service, const struct ulid *node, uint32_t weight);
uint32_t rank_weight(const struct member *m);

/* What a host gives away at most of its processors, memory and disk, as its member row has both; 0: not known, and not
 * counted. One of an earlier version does not say, and gives what it has, of its disk any. */
struct resources tally_most(const struct resources *capacity, const struct resources *claims);

/* A rule about another service that keeps this one from a host (colocation.h). */
struct objection {
    struct bytes other; /* empty: there is none. In a service's row */
    enum affinity_kind kind;
    bool own; /* the rule is this service's; else the other one's */
};

/* What is given away of each live host. */
struct tally_host {
    struct ulid node;
    struct resources capacity; /* 0: not known */
    struct resources most;     /* tally_most() */
    struct resources used;
    uint32_t placements;
    uint32_t of_service; /* of the service that is being placed */
    struct bytes place;  /* the value of the tag that it is spread over; in the member's row */
    uint32_t of_place;   /* of the service, on all hosts with this one */
    uint32_t liked;      /* tags that it prefers, and neighbours */
    bool barred;         /* it requires others */
    struct objection objection;
    uint32_t shunned; /* instances there that place.not_with keeps it from */
    uint32_t met;     /* for colocation_count() alone */
    bool no_devices;  /* it has too few for that one, */
    int64_t cost;     /* or it would cost so much of them (fragment.h) */
    int64_t price;    /* strategy cheap: tags_cost() */
    uint32_t starts, bad,
        badly; /* strategy adaptive, see placement_history.h; badly: in quarters */
};

/* Counted when a slot first needs a host, which most looks at a service do not find: it walks all placements. */
struct tally {                /* all but `mem` zeroed at first */
    struct arena *mem;        /* borrowed */
    struct tally_host *hosts; /* by id; NULL: not counted yet */
    size_t count;
    struct ulid service;           /* whose `of_service` are counted */
    struct tally_devices *devices; /* NULL: no host has any */
    const struct catalog *tags;    /* NULL: tags mean nothing to that service */
    uint64_t given;                /* of the catalog, as far as it is counted */
    bool learns;                   /* what is known of a service goes by its instances, too: */
    uint32_t starts;               /* of it on all hosts */
    bool awaits;                   /* a neighbour that is to be placed before it lacks a host */
    const struct service_spec
        *applied; /* what is only thought through: as if these were applied, */
    uint32_t applied_n;
    struct supposed *supposed; /* and colocation_suppose() */
};

/* For a coordinator, which decides again and again: at the beginning of a turn, drops what is counted unless it still
 * holds. Each slot that was given a host since, and told by tally_add(), is to count `given` up. */
void tally_keep(struct tally *t, const struct catalog *c);
/* Counts everything, if that is not done, and `of_service` of each host, if the service is another than before. */
void tally_service(struct tally *t, const struct catalog *c, const struct service *s);
void tally_add(struct tally *t, const struct ulid *node, const struct service_spec *spec);
void tally_remove(struct tally *t, const struct ulid *node, const struct service_spec *spec);
struct tally_host *tally_find(const struct tally *t, const struct ulid *node); /* NULL: none */
bool tally_fits(const struct tally_host *h, const struct service_spec *spec);
/* It fits only since more is given away there than there is. */
bool tally_crowds(const struct tally_host *h, const struct service_spec *spec);
uint32_t tally_permille(const struct tally_host *h, const struct service_spec *spec); /* with it */
/* Which is the better host for the service, whatever the slot: < 0: a. 0: the higher tally_score() decides. */
int tally_order(const struct service_spec *spec, const struct tally_host *a,
                const struct tally_host *b);
uint64_t tally_score(const struct service *s, const struct slot *slot, const struct tally_host *h);
/* Whether a is the better host for this slot. */
bool tally_better(const struct catalog *c, const struct service *s, const struct slot *slot,
                  const struct tally_host *a, const struct tally_host *b);

#endif
