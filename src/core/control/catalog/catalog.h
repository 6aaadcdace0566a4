#ifndef KITH_CONTROL_CATALOG_H
#define KITH_CONTROL_CATALOG_H
/*
 * An in-memory, indexed view of the replicated rows about services, comparable to a Kubernetes informer cache. All of
 * the control plane's decisions about services are based on it.
 *
 * It holds each service with its current specification and count, the placements and instances of every host, the
 * names, and the dependency graph, without the edges that would close a cycle. Every write goes through context_put(),
 * so the catalog is never behind the state. The catalog owns these structs, and frees them when their rows change.
 *
 * The catalog decides nothing, and skips rows that it cannot decode. A changed row costs O(log rows). Each query that
 * runs after every step (which services changed, what is placed here, what refers to a name) has its own index, since
 * 172,000 instances cannot be scanned each time.
 */
#include "core/control/catalog/ingress_claims.h"
#include "core/control/catalog/instances.h"
#include "core/control/catalog/leases.h"
#include "core/control/catalog/lookup_changes.h"
#include "core/control/catalog/slots_due.h"
#include "core/control/catalog/spec_cache.h"
#include "core/control/catalog/stalled_nodes.h"
#include "core/control/catalog/volumes.h"
#include "core/control/catalog/voters.h"
#include "core/state/content.h"
#include "core/state/members.h"
#include "lib/base/ulid_index.h"
#include "lib/graph/graph.h"

/*
 * Terms: a slot is one replica position of a service, like a StatefulSet ordinal. A placement assigns a slot to a
 * host, and an instance is the process or container that runs in the slot. A service's coordinator is the host that
 * schedules it by writing its placements. Lookups are the service discovery data that this host publishes to its
 * applications.
 */
struct lost_hosts;
struct transition;

/* A service's use of a name: as its own name, as a dependency, or in an affinity rule (affinity.h). */
struct name_ref {
    TREE_ENTRY(name_ref) by_name;
    struct bytes name; /* borrowed from a row that the service holds */
    struct service *service;
};

struct service_count {
    uint32_t count;
    bool every_host;
};

/* There may be tens of thousands of services, so specifications are decoded on demand by target_spec(). */
struct service {
    struct ulid id; /* must be first: the id index points here */
    /* Borrows from `contents`; row.spec is the target version (versions.h). */
    struct service_row row;
    struct service_count count;      /* from its count row, or else spec_count */
    struct service_count spec_count; /* from its specification */
    /* `name_refs_n` items for its name and dependencies, then `affinity_refs_n` for its affinity rules, then
     * `migration_refs_n` for the services whose completion it awaits. */
    struct name_ref *name_refs;
    uint16_t name_refs_n, affinity_refs_n;
    /* Instance counts that depend only on rows, so that callers can skip scanning thousands of instances.
     * `stable_count` counts the instances that are running and not `warming_up`, or exited successfully.
     * `surplus_count` counts the running instances beyond one per slot. */
    uint32_t stable_count, surplus_count;
    bool has_row : 1;       /* has a service row; otherwise only other rows refer to it */
    bool undecodable : 1;   /* its row is from a newer release, so the service is left untouched */
    bool has_count : 1;     /* has a count row */
    bool has_verdict : 1;   /* the target version has been marked good or bad (version_check.h) */
    bool is_job : 1;        /* is a job (job_runs.h) */
    bool autoscaled : 1;    /* has `scale:` */
    bool has_backup : 1;    /* has `backup:` */
    bool has_copies : 1;    /* has `data: {copies: N}`, or is `replicated` */
    bool has_functions : 1; /* declares functions or handlers */
    bool uses_gateway : 1;  /* has handlers, or `messages: {http: true}` */
    bool replicated : 1;    /* is in a realm that copies data to another cluster */
    bool uses_network : 1;  /* has or had a private network; control/network clears the flag */
    bool dirty : 1;         /* changed since the scheduler last examined it */
    bool unsettled : 1;     /* another version than the target may serve (transition.h) */
    bool advance_due : 1;   /* is in `advance_queue` */
    /* caches whether this peer is its coordinator (scheduler.h); 0 if unknown */
    uint8_t coordinator_cache;
    uint8_t migration_refs_n;
    uint64_t lookup_round; /* 1 + the lookup_changes.h round in which it was queued; 0 if never */
    struct content *contents[2];   /* references to its service row and spec row, or NULL */
    struct transition *transition; /* NULL if the target version serves */
    struct placement_tree placements;
    struct sorted_list instances; /* sorted by slot; see INSTANCES_FOREACH */
    struct slots_due *due_slots;  /* NULL unless this peer coordinates it */
    kith_time healthy_changed_us; /* when the set of healthy instances last changed, as seen here */
};

static_assert(sizeof(struct service) <= 216, "there are tens of thousands");

static inline int name_ref_compare(const struct name_ref *a, const struct name_ref *b)
{
    int order = bytes_compare(a->name, b->name);

    return order ? order : ulid_compare(&a->service->id, &b->service->id);
}

TREE_HEAD(name_ref_tree, name_ref);
TREE_FUNCTIONS(name_ref_tree, name_ref, by_name, name_ref_compare)

/* The token holders that are users of the message bus (access/bus_tokens.h). */
struct bus_users { /* zero-initialize before use */
    struct arena mem;
    struct bus_user {
        struct bytes name, permissions, mqtt_permissions; /* set by bus_user_describe() */
    } * items;
    uint32_t count;
    uint64_t key_id;     /* identifies the bus's root key; 0 for the original one */
    uint32_t generation; /* of the operator's key: each revocation of a person replaces it */
};

struct catalog {
    const struct members *members;
    const struct lost_hosts *lost_hosts; /* borrowed */
    const struct state
        *state; /* borrowed, for earlier versions of services; NULL before the first row */
    struct ulid self;
    struct stalled_nodes stalled_nodes;
    struct sorted_list services; /* by id; see SERVICES_FOREACH */
    struct ulid_index by_id;
    uint32_t with_row_n, autoscaled_n, with_backup_n,
        /* Numbers of services with `has_row`, `autoscaled`, `has_backup` and `has_copies`. */
        with_copies_n;
    uint32_t gateway_users_n;          /* services with `uses_gateway` */
    bool uses_networks;                /* some service may have the `uses_network` flag */
    struct sorted_list dirty_services; /* the scheduler's work queue, sorted by id */
    struct sorted_list advance_queue;  /* the work queue of serving_advance(), sorted by id */
    struct sorted_list names;   /* contents of the name rows, sorted by name; see NAMES_FOREACH */
    struct sorted_list renamed; /* the names of services that were renamed */
    struct name_ref_tree name_refs, affinity_refs, migration_refs;
    struct sorted_list instances; /* of all hosts, by the hash of their keys */
    /* placements on this host, and of slots that move to it */
    struct own_placement_tree local_placements;
    struct leases leases;
    struct ingress_claims *ingress; /* NULL until a service has an ingress name */
    /* Incremented by each change that may affect what is placed on hosts; see ranking_revalidate(). */
    uint64_t placement_version;
    struct voters voters;
    struct volumes volumes;
    struct bus_users bus_users;
    struct graph *graph;
    struct spec_cache *spec_cache;         /* cache of decoded specifications */
    struct lookup_changes *lookup_changes; /* receives the names of changed services */
    struct arena scratch; /* scratch space for one call; reused to avoid heap fragmentation */
    /* If the last applied row added or updated an instance: that instance, and its previous state or
     * CATALOG_NO_STATE. */
    const struct instance *last_instance;
    int previous_state;
    bool last_row_local; /* the last row concerned a slot that this host has, had or will have */
    bool last_row_irrelevant; /* the last row affects no decision; see leases_on_row() */
};
#define CATALOG_NO_STATE (-1)

/* Iterates over all names in order, including previous ones. `n` is the caller's content variable, whose key is the
 * name. */
#define NAMES_FOREACH(n, catalog) INSTANCES_FOREACH (n, &(catalog)->names)

/* Iterates over all services by id, including those without `has_row`. None may be added or removed meanwhile. */
#define SERVICES_FOREACH(s, catalog) INSTANCES_FOREACH (s, &(catalog)->services)

/* For INSTANCES_FOREACH. Returns an empty list if `s` is NULL. */
static inline const struct sorted_list *service_instances(const struct service *s)
{
    static const struct sorted_list none;

    return s ? &s->instances : &none;
}

static inline struct instance *service_first_instance(const struct service *s)
{
    return sorted_list_at(&s->instances, (struct sorted_list_pos){0});
}

/* Returns the first placement, for iterating over placement_tree. */
static inline struct placement *service_first_placement(const struct service *s)
{
    return TREE_FIRST(placement_tree, (struct placement_tree *)(uintptr_t)&s->placements);
}

void catalog_init(struct catalog *c, const struct members *members, const struct lost_hosts *lost,
                  struct lookup_changes *lookups);
void catalog_deinit(struct catalog *c);

/* Queues the service, so that the scheduler examines its due slots (slots_due.h). */
void catalog_mark_dirty(struct catalog *c, struct service *s);
/* Dequeues the dirty service with the lowest id above `after`, which is zero to start. Returns NULL if there is
 * none. */
struct service *catalog_pop_dirty(struct catalog *c, const struct ulid *after);

/* Applies a changed or initially loaded row, as the state holds it. Rows of unrelated tables are ignored. */
void catalog_apply_row(struct catalog *c, const struct state *state, const struct row *row,
                       kith_time now_us);
/* Sets or clears `unconfirmed` on the instances of a lost host that returned with a new daemon. They do not count as
 * running until the daemon rewrites their rows or the flag is cleared. Instances that stayed in use are exempt. */
void catalog_set_unconfirmed(struct catalog *c, const struct state *state, const struct ulid *node,
                             bool on);
/* Marks a local instance that was removed from lookups and is waiting for `stop.after`. The next change of its row
 * also clears the mark. */
void catalog_set_draining(struct catalog *c, const struct ulid *node, const struct ulid *id,
                          bool on);
/* Call when the coordinators of services may have changed. */
void catalog_reset_coordinators(struct catalog *c);
/* Call when a member's state has changed, which determines whether its instances count. */
void catalog_on_member_changed(struct catalog *c, const struct state *state,
                               const struct ulid *node, kith_time now_us);

/* Also returns a service without `has_row`. */
struct service *catalog_get(const struct catalog *c, const struct ulid *id);
/* Returns the service that owns this current or previous name (references.h), or NULL if there is none or it lacks
 * `has_row`. */
struct service *catalog_find(const struct catalog *c, struct bytes name);
/* Like catalog_find(), but only by the current name. */
struct service *catalog_find_current(const struct catalog *c, struct bytes name);
/* Resolves user input: like catalog_find(), or by service id. */
struct service *catalog_resolve(const struct catalog *c, struct bytes word);
struct placement *catalog_placement(const struct service *s, const struct slot *slot);
struct instance *catalog_instance(const struct catalog *c, const struct ulid *node,
                                  const struct ulid *id);
/* Returns the instance for a row, or NULL if the row could not be decoded. */
struct instance *catalog_instance_of(const struct catalog *c, const struct row *row);
/* Returns the instance that a placement names, or NULL if its host has not reported it yet. */
struct instance *catalog_placed_instance(const struct catalog *c, const struct placement *p);
/* Returns whether the specification's row has arrived and can be decoded. */
static inline bool service_has_spec(const struct service *s)
{
    return s->contents[1] != NULL;
}

/*
 * The specifications of a service. They differ only during an update (transition.h):
 *
 *   target      what the service is to reach: for commands, plans and the progress of a rollout
 *   startable   what an instance that starts now runs: for placement and storage
 *   serving     what visitors, other services and backups get
 *
 * All are NULL until the target has arrived. They are valid until catalog_trim_cache(), or until a row or the
 * transition of the service changes.
 */
const struct service_spec *target_spec(const struct catalog *c, const struct service *s);
const struct service_spec *startable_spec(const struct catalog *c, const struct service *s);
const struct service_spec *serving_spec(const struct catalog *c, const struct service *s);
/* May free the decoded specifications. Call at the start of each step's decisions. */
void catalog_trim_cache(struct catalog *c);

/* Returns whether another service, created with the same name, owns that name. */
bool service_is_alias(const struct catalog *c, const struct service *s);

#endif
