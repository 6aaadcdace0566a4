#ifndef KITH_MESH_MESH_H
#define KITH_MESH_MESH_H
/*
 * The desired state of this host's HAProxy: the services that are reached through it, their addresses, and their
 * endpoints. Each endpoint also records the state that HAProxy has for it, so the difference can be computed as data: a
 * whole configuration (haproxy_config.h), or a few commands (haproxy_steps.h). steering.h decides the weights.
 *
 * Pure: the daemon (daemon/mesh/) runs HAProxy and talks to it.
 */
#include "core/mesh/concurrency.h"
#include "core/mesh/haproxy_https.h"
#include "core/mesh/mesh_relay.h"
#include "core/mesh/mesh_tls.h"
#include "core/wire/effect.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"
#include "lib/base/histogram.h"
#include "lib/base/latency_buckets.h"
#include "lib/base/tree.h"

/* What HAProxy has of a server. */
enum mesh_told {
    MESH_TOLD_NOTHING,
    MESH_TOLD_SERVES,
    MESH_TOLD_LEAVES, /* gets nothing new, and can be deleted when its last connection ends */
};

#define MESH_WEIGHT_MAX 256u /* HAProxy's */
#define MESH_WEIGHT     100u /* of one like the others */

struct mesh_server {
    struct ulid id;      /* of the instance or registration */
    struct ulid node;    /* its host; zero for a registration, which Kith did not start */
    struct ulid version; /* which it runs; zero for a registration */
    bool tls;            /* that is another host, whose HAProxy hands on to it */
    bool tunneled;       /* it has a private address: WireGuard encrypts in place of TLS */
    struct bytes addr;   /* of the service's arena */
    uint16_t port;
    uint32_t number;    /* HAProxy's id for it, unique within the service */
    uint32_t share;     /* its weight as the registry has it, LOOKUP_WEIGHT for most */
    uint32_t trial;     /* 0, or one more than the service's trial that it is of */
    bool wanted;        /* it is healthy, as far as the registry knows */
    bool in_transition; /* not wanted, but open to other hosts: see haproxy_tls.h */

    uint32_t weight; /* what it is to have, 0 to MESH_WEIGHT_MAX, */
    uint32_t limit;  /* and so many requests at once; 0: any */

    int64_t
        shown_until_s; /* when its certificate is to be renewed; 0: HAProxy has none, as for those elsewhere */
    enum mesh_told told;
    uint32_t told_weight, told_limit;

    uint32_t bad_ppm;        /* the share of its answers that were errors, of late */
    uint64_t failed;         /* by HAProxy's counters, see haproxy_stat.h */
    bool back;               /* it came back: what they count until now was before */
    uint64_t pace, standing; /* core/balance/endpoint_stats.h */
    uint64_t busy_us;        /* its answers took so long together, since steering last settled */
    uint32_t answers;        /* since its limit was looked at, */
    uint32_t least_us;       /* and what the quickest of them took */
    uint32_t best_us;        /* the same when it had little to do */
    uint32_t in_hand_milli;  /* requests at once, on average */
    uint32_t needed_ms;      /* when that was last half of its limit or more */
    uint32_t open_before;    /* requests that HAProxy's previous workers have open to it */
};

/* Of those requests to a service that were its trial's, or nobody's trial. They fade, see mesh_status_window(). */
struct mesh_arm {
    uint32_t requests, errors;
    uint64_t took_us;
};

/* See canary_analysis.h. */
struct mesh_rollout {
    struct ulid version,
        former; /* the wanted one, and the last that many requests went to before */
    struct mesh_arm now, before;
    bool fails;
};

/* Requests from one origin, as in struct mesh_traffic. */
struct mesh_counters {
    uint64_t responses[MESH_TRAFFIC_RESPONSES_MAX_ITEMS];
    uint64_t errors, retries;
    uint64_t buckets[LATENCY_BUCKETS], sum_us;
};

/* Of a service, through this host. */
struct mesh_numbers {
    struct mesh_arm arms[1 + MESH_SPEC_TRAFFIC_MAX_ITEMS]; /* the first: of no trial */
    struct mesh_rollout rollout;
    uint32_t withdrawn; /* a bit for each trial that gets nothing any more, since it did badly; */
    char why[MESH_INFO_WITHDRAWN_MAX + 1]; /* the last one, for people */
    uint64_t requests, errors;
    struct mesh_counters inside, outside; /* see mesh_traffic.h */
    uint64_t missing, unlogged;
    uint32_t number;  /* of the last line */
    int64_t unpaired; /* lines of failed connects, less those of the ingress: see steering.c */
    uint32_t unpaired_ms;
    struct histogram took;           /* of this window (mesh_status.h) */
    uint32_t p50_us, p95_us, p99_us; /* of the last one; 0: there were none */
    uint64_t typical_us;             /* what an answer takes, of late */
    uint64_t budget;                 /* core/balance/budget.h */
    uint32_t spent_ms;               /* when it was last used up */
    uint32_t full_ms;                /* when a request was last refused */
    uint32_t told_withdrawn;         /* HAProxy's file has these two so */
    bool told_bare;
    bool bare;        /* so answers are not asked for again for a while */
    uint32_t used_ms; /* the last request, by the clock of steering.h */
    bool retried; /* some endpoint failed, and another one answered: HAProxy's counters say which */
    bool active;  /* requests come, or something waits for its time */
    bool full;    /* requests are refused, since all endpoints have as many as they can do */
    bool panic;   /* more fail than may be left out */
};

struct mesh_service {
    TREE_ENTRY(mesh_service) by_name;
    struct bytes name, address; /* 127.77.x.y:PORT */
    struct bytes relay; /* of another cluster: its servers are gateways, which are asked for this */
    struct mesh_spec spec;
    struct pair *callers; /* who has another address, by which it is known, and that */
    uint32_t callers_n;
    struct mesh_server *servers; /* in the order of their ids */
    uint32_t servers_n;
    struct mesh_numbers numbers;
    uint32_t at_once;                /* as in struct lookup_mesh */
    struct concurrency *concurrency; /* NULL while at_once is 0 */
    bool held;       /* it is scaled to zero and back: who asks for it waits (haproxy_hold.h) */
    bool seen;       /* since the registry began to tell all again */
    bool configured; /* HAProxy's file has it as it is */
    bool answers;    /* and its present worker has read that */
    struct bytes refusal; /* HAProxy's message, while it is excluded (exclusion.h) */
    struct arena mem;     /* of all that is above; made again for each change */
};

static inline int mesh_service_compare(const struct mesh_service *a, const struct mesh_service *b)
{
    return bytes_compare(a->name, b->name);
}

TREE_HEAD(mesh_services, mesh_service);
TREE_FUNCTIONS(mesh_services, mesh_service, by_name, mesh_service_compare)

struct mesh_ingress {                      /* see haproxy_ingress.h */
    struct buf trusted;                    /* the proxies, one per line */
    int64_t healthy_until_s, told_until_s; /* wall clock */
    bool configured;                       /* HAProxy's configuration has the ingress */
};

struct mesh_tracing { /* see haproxy_trace.h */
    bool on;
    uint32_t sample_ppm;
};

struct mesh { /* a zeroed one is valid and empty */
    struct mesh_services services;
    struct mesh_services excluded; /* not in HAProxy's configuration, see exclusion.h */
    struct mesh_tls tls;
    struct mesh_relay relay;
    struct mesh_ingress ingress;
    struct mesh_https https;
    struct mesh_tracing tracing;
    bool
        renewed; /* a service came, went or has another address or `spec`: the file is to be written and read */
};

void mesh_deinit(struct mesh *m);

/* What the registry says, as far as it is about services with `mesh:`. */
void mesh_take(struct mesh *m, const struct effect_lookup *e);

/* Whose certificates count. */
void mesh_trust(struct mesh *m, const struct effect_mesh_trust *e);

struct mesh_service *mesh_find(const struct mesh *m, struct bytes name);              /* or NULL */
struct mesh_server *mesh_server(const struct mesh_service *s, const struct ulid *id); /* or NULL */
/* HAProxy has deleted it. */
void mesh_left(struct mesh_service *s, const struct ulid *id);

#endif
