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

/* A server's state in the running HAProxy. */
enum mesh_server_state {
    MESH_SERVER_ABSENT,
    MESH_SERVER_READY,
    MESH_SERVER_DRAINING, /* gets no new connections; deleted after the last one closes */
};

#define MESH_WEIGHT_MAX 256u /* HAProxy's maximum */
#define MESH_WEIGHT     100u /* the default */

struct mesh_server {
    struct ulid id;      /* of the instance or registration */
    struct ulid node;    /* its host; zero for a registration, which Kith did not start */
    struct ulid version; /* the service version that it runs; zero for a registration */
    bool tls;            /* reached over TLS through its host's HAProxy */
    bool tunneled;       /* it has a private address: WireGuard encrypts in place of TLS */
    struct bytes addr;   /* in the service's arena */
    uint16_t port;
    uint32_t haproxy_id;  /* unique within the service */
    uint32_t base_weight; /* from the registry; usually LOOKUP_WEIGHT */
    uint32_t canary;      /* the number of its backend: see mesh_backend_count() */
    bool wanted;          /* healthy according to the registry, and not `lacks_tls` */
    bool lacks_tls;       /* healthy, but `require_tls` rules it out */
    bool in_transition; /* starting or stopping: not `wanted`, but accepts calls from other hosts */

    uint32_t weight; /* desired weight, 0 to MESH_WEIGHT_MAX */
    uint32_t limit;  /* desired limit of concurrent requests; 0: none */

    /* When to renew its certificate. 0 if HAProxy has none, as for servers on other hosts. */
    int64_t cert_renew_s;
    enum mesh_server_state applied;
    uint32_t applied_weight, applied_limit;

    uint32_t error_ppm; /* moving average of the error rate */
    uint64_t failed;    /* the last value of HAProxy's failure counters (haproxy_stat.h) */
    bool recovered;     /* it became healthy again: ignore the failures counted so far */
    /* Latency estimate and ejection state (core/balance/endpoint_stats.h). */
    uint64_t latency, ejection;
    uint64_t busy_us;          /* sum of response times since the last steering_update() */
    uint32_t responses;        /* since the limit was last evaluated */
    uint32_t fastest_us;       /* the lowest latency among those responses */
    uint32_t baseline_us;      /* the lowest latency under light load */
    uint32_t in_flight_milli;  /* average concurrent requests, in thousandths */
    uint32_t limit_used_ms;    /* when that average was last at least half of the limit */
    uint32_t old_workers_open; /* requests that HAProxy's previous workers have open to it */
};

/* Request counters of one canary or version, or of the baseline. They decay in mesh_status_end_window(). */
struct mesh_arm {
    uint32_t requests, errors;
    uint64_t latency_sum_us;
};

/* See canary_analysis.h. */
struct mesh_rollout {
    struct ulid version,
        /* The desired version, and the last one before it that had enough requests to be a baseline. */
        previous;
    struct mesh_arm current, baseline;
    bool failed;
};

/* Requests from one origin, as in struct mesh_traffic. */
struct mesh_counters {
    uint64_t responses[MESH_TRAFFIC_RESPONSES_MAX_ITEMS];
    uint64_t errors, retries;
    uint64_t buckets[LATENCY_BUCKETS], sum_us;
};

/* Statistics and steering state for a service's requests through this host. */
struct mesh_service_stats {
    struct mesh_arm arms[1 + MESH_SPEC_TRAFFIC_MAX_ITEMS]; /* [0] is the baseline */
    struct mesh_rollout rollout;
    uint32_t withdrawn;                    /* bitmask of the canaries withdrawn for bad results */
    char why[MESH_INFO_WITHDRAWN_MAX + 1]; /* the reason for the last withdrawal, for users */
    uint64_t requests, errors;
    /* Requests from other services, and through the ingress. */
    struct mesh_counters internal, ingress;
    /* Lost log lines: in this window (they may still arrive), and in earlier ones. */
    uint64_t missing, unlogged;
    uint32_t log_seq, direct_log_seq; /* sequence numbers of the last log lines */
    /* Log lines whose duplicate is still expected: see is_repeated() in steering.c. */
    int64_t unpaired;
    uint32_t unpaired_ms;
    struct histogram latencies;      /* of this window (mesh_status.h) */
    uint32_t p50_us, p95_us, p99_us; /* of the previous window; 0: no samples */
    uint64_t typical_us;             /* moving average of the latency of successful responses */
    uint64_t budget;                 /* the retry budget (core/balance/budget.h) */
    uint32_t exhausted_ms;           /* when the budget was last exhausted */
    uint32_t saturated_ms;           /* when a request was last refused */
    uint32_t applied_withdrawn;      /* HAProxy's current values of `withdrawn` and `no_retries` */
    bool applied_no_retries;
    bool no_retries;       /* the budget is exhausted: only connection failures are retried */
    uint32_t last_used_ms; /* time of the last request, by the clock of steering.h */
    bool retried;          /* a request was retried: HAProxy's counters show where it failed */
    bool active;           /* recently used or changed, so steering_update() evaluates it */
    bool saturated;        /* requests were recently refused for lack of a free endpoint */
    bool panic;            /* more endpoints are failing than may be ejected */
};

struct mesh_service {
    TREE_ENTRY(mesh_service) by_name;
    struct bytes name, address; /* 127.77.x.y:PORT */
    /* For a service of another cluster: the SNI name to send to its servers, which are gateways. */
    struct bytes relay_sni;
    struct mesh_spec spec;
    uint16_t port_number;      /* as in lookup_mesh */
    struct bytes *passwords;   /* the htpasswd file of each of spec.routes */
    uint64_t routes_stamp;     /* a hash of spec.routes and `passwords` */
    struct bytes *route_ports; /* the names of the other ports that routes lead to */
    uint32_t route_ports_n;
    struct pair *callers; /* maps each caller to the address that identifies it */
    uint32_t callers_n;
    struct mesh_server *servers; /* sorted by id */
    uint32_t servers_n;
    struct mesh_service_stats stats;
    struct ulid access_log;  /* as in struct lookup_mesh */
    struct bytes log_source; /* encoded */
    bool log_started;        /* this daemon has written to the access log */
    uint32_t
        per_instance; /* concurrent requests that saturate an instance (lookup_mesh.concurrency) */
    struct concurrency *concurrency; /* NULL while `per_instance` is 0 */
    bool scales_to_zero;             /* requests wait for an instance to start (haproxy_hold.h) */
    bool enforces_allow;             /* the running HAProxy may refuse callers from other hosts */
    bool seen;                       /* updated since the current full snapshot began */
    bool configured;                 /* up to date in HAProxy's configuration file */
    bool loaded;                     /* the current worker has loaded that file */
    bool
        switched; /* a new version took over since it was last `loaded`: see mesh_awaits_switch() */
    struct bytes refusal; /* HAProxy's message, while it is excluded (exclusion.h) */
    struct arena mem;     /* backs all fields above; rebuilt on each change */
};

/* Backend 0 is the baseline. One follows for each canary of spec.traffic, and then one for each of `route_ports`. */
static inline uint32_t mesh_backend_count(const struct mesh_service *s)
{
    return 1 + s->spec.traffic_n + s->route_ports_n;
}

static inline int mesh_service_compare(const struct mesh_service *a, const struct mesh_service *b)
{
    return bytes_compare(a->name, b->name);
}

TREE_HEAD(mesh_services, mesh_service);
TREE_FUNCTIONS(mesh_services, mesh_service, by_name, mesh_service_compare)

struct mesh_ingress {                         /* see haproxy_ingress.h */
    struct buf trusted;                       /* the proxies, one per line */
    struct buf balancers;                     /* likewise those that send the PROXY protocol */
    int64_t healthy_until_s, applied_until_s; /* wall clock */
    bool configured;                          /* HAProxy's configuration has the ingress */
};

struct mesh_tracing { /* see haproxy_trace.h */
    bool on;
    uint32_t sample_ppm;
};

struct mesh { /* valid and empty when zeroed */
    struct mesh_services services;
    struct mesh_services excluded; /* not in HAProxy's configuration, see exclusion.h */
    struct mesh_tls tls;
    struct mesh_relay relay;
    struct mesh_ingress ingress;
    struct mesh_https https;
    struct mesh_tracing tracing;
    /* The configuration file must be rewritten and reloaded, for example because a service was added, removed or
     * reconfigured. */
    bool needs_reload;
};

void mesh_deinit(struct mesh *m);

/* Applies an update from the registry. Only services with `mesh:` are kept. */
void mesh_apply_lookup(struct mesh *m, const struct effect_lookup *e);

/* Updates the set of hosts whose certificates are trusted. */
void mesh_apply_trust(struct mesh *m, const struct effect_mesh_trust *e);

struct mesh_service *mesh_find(const struct mesh *m, struct bytes name);              /* or NULL */
struct mesh_server *mesh_server(const struct mesh_service *s, const struct ulid *id); /* or NULL */
/* Records that HAProxy has deleted a draining server. */
void mesh_server_deleted(struct mesh_service *s, const struct ulid *id);

/* Whether the service's routes change together with the version of its servers. HAProxy's current worker must then keep
 * its previous servers until the reload: it would have none left, or apply the wrong routes to the new ones. */
static inline bool mesh_awaits_switch(const struct mesh_service *s)
{
    return s->switched && !s->loaded;
}

bool mesh_awaits_any_switch(struct mesh *m);

#endif
