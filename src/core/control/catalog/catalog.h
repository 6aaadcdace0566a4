#ifndef KITH_CONTROL_CATALOG_H
#define KITH_CONTROL_CATALOG_H
/*
 * The registry's rows about services, decoded and joined. All decisions in this directory are based on it.
 *
 * It holds each service with its current specification and count, the placements and instances of every host, the
 * names, and the dependency graph, without the edges that would close a cycle. Every write goes through context_put()
 * (control_internal.h), so the catalog is never behind the state.
 *
 * It decides nothing, and skips rows that it cannot decode. A changed row costs O(log rows). Each query that runs after
 * every step (which services changed, what is placed here, what refers to a name) has its own index, since a registry
 * of 172,000 instances cannot be scanned each time.
 */
#include "core/control/catalog/ingress_claims.h"
#include "core/control/catalog/instances.h"
#include "core/control/catalog/leases.h"
#include "core/control/catalog/lookup_changes.h"
#include "core/control/catalog/slots_due.h"
#include "core/control/catalog/specs.h"
#include "core/control/catalog/stalled_nodes.h"
#include "core/control/catalog/volumes.h"
#include "core/control/catalog/voters.h"
#include "core/state/content.h"
#include "core/state/members.h"
#include "lib/base/ulid_index.h"
#include "lib/graph/graph.h"

struct lost;

/* A service is called so, needs one of this name, or has a rule about it (affinity.h). */
struct mention {
    TREE_ENTRY(mention) by_name;
    struct bytes name; /* in a row that the service holds */
    struct service *service;
};

struct service_count {
    uint32_t count;
    bool every_host;
};

/* There may be tens of thousands, so what its specification says is read when it is asked for: service_spec(). */
struct service {
    struct ulid id;         /* first: it is found by an index of ids */
    struct service_row row; /* in contents; its spec is the version that is to run (versions.h) */
    struct service_count count;  /* of its count row */
    struct service_count stated; /* by its specification */
    struct mention *mentions;    /* its name, its needs, and behind these `rules_n` more */
    uint16_t mentions_n, rules_n;
    /* Of its instances, by their rows alone: those that are well, or were until they ended; and those that run, but for
     * one in each slot. So what asks for more than there are of them need not look at thousands. */
    uint32_t proven, spare;
    bool known : 1;     /* it has a row; else only others' rows speak of it */
    bool unread : 1;    /* its row is of a later version: what there is of it is left alone */
    bool counted : 1;   /* it has a count row */
    bool decided : 1;   /* about that version, see trial.h */
    bool job : 1;       /* it runs at its times, see runs.h */
    bool scaled : 1;    /* it has `scale:` */
    bool backed_up : 1; /* it has `backup:` */
    bool copied : 1;    /* it has `data: {copies: N}` */
    bool networked : 1; /* it has a private network, or had one; control/network clears it */
    bool touched : 1;   /* something about it changed since place.h last looked */
    uint8_t decides;    /* whether this peer does, see place.h; 0: not known */
    uint64_t
        stirred; /* the round of lookup_changes.h that hears of it already, plus one; 0: none */
    struct content *contents[2]; /* references: of its row and of its specification's, or NULL */
    struct placement_tree placements;
    struct sorted_list instances; /* in order of slot, see INSTANCES_FOREACH */
    struct slots_due *due;        /* NULL: this peer does not place it */
    kith_time healthy_changed_us; /* when the set of healthy instances last changed, as seen here */
};

_Static_assert(sizeof(struct service) <= 200, "there are tens of thousands");

static inline int mention_compare(const struct mention *a, const struct mention *b)
{
    int order = bytes_compare(a->name, b->name);

    return order ? order : ulid_compare(&a->service->id, &b->service->id);
}

TREE_HEAD(mention_tree, mention);
TREE_FUNCTIONS(mention_tree, mention, by_name, mention_compare)

/* Holders of tokens whom the servers of the message bus are to know (access/bus_holders.h). */
struct bus_users { /* a zeroed one is valid and empty */
    struct arena mem;
    struct bus_user {
        struct bytes name, rights, mqtt_rights; /* bus_user_describe() */
    } * items;
    uint32_t count;
};

struct catalog {
    const struct members *members;
    const struct lost *lost; /* lost.h; borrowed */
    struct ulid self;
    struct stills stills;
    struct sorted_list services; /* by id; see SERVICES_FOREACH */
    struct ulid_index by_id;
    uint32_t known, scaled, backed_up, copied; /* of them */
    bool networked;                            /* one of them may be */
    struct sorted_list touched;                /* services, by id */
    struct sorted_list names;   /* the contents of their rows, by name; see NAMES_FOREACH */
    struct sorted_list renamed; /* those of them whose service has had several */
    struct mention_tree mentions, rules;
    struct sorted_list instances; /* of all hosts, by the hash of their keys */
    struct here_tree here;        /* placements on this host, and of slots that move to it */
    struct leases leases;
    struct ingress_claims *ingress; /* NULL until a service has an ingress name */
    uint64_t
        given; /* counts up with whatever may change what hosts are to have, see tally_keep() */
    struct voters voters;
    struct volumes volumes;
    struct bus_users bus_users;
    struct graph *graph;
    struct specs *specs;            /* that were decoded in this step */
    struct lookup_changes *lookups; /* hears of the names whose services change */
    struct arena scratch; /* of one call; kept, since blocks that come and go would leave holes */
    /* Of the last row, when it was an instance's that is there now: the state that was known until then, or
     * CATALOG_UNKNOWN. */
    const struct instance *taken;
    int taken_before;
    bool is_here;    /* the last row was one of a slot that this host has, had, or is to have */
    bool is_nothing; /* it changes nothing that anybody goes by: leases_row() */
};
#define CATALOG_UNKNOWN (-1)

/* for each name in order, former ones too, as a content `n` (a variable of the caller's) whose key is the name */
#define NAMES_FOREACH(n, catalog) INSTANCES_FOREACH (n, &(catalog)->names)

/* for each service in order of ids, known or not; none may come or go meanwhile */
#define SERVICES_FOREACH(s, catalog) INSTANCES_FOREACH (s, &(catalog)->services)

/* For INSTANCES_FOREACH; s may be NULL: there are none. */
static inline const struct sorted_list *service_instances(const struct service *s)
{
    static const struct sorted_list none;

    return s ? &s->instances : &none;
}

static inline struct instance *service_first_instance(const struct service *s) /* the first */
{
    return sorted_list_at(&s->instances, (struct sorted_list_place){0});
}

static inline struct placement *service_placements(const struct service *s) /* placement_tree */
{
    return TREE_FIRST(placement_tree, (struct placement_tree *)(uintptr_t)&s->placements);
}

void catalog_init(struct catalog *c, const struct members *members, const struct lost *lost,
                  struct lookup_changes *lookups);
void catalog_deinit(struct catalog *c);

/* It is looked at again by place.h: its slots that are due. */
void catalog_touch(struct catalog *c, struct service *s);
/* The first touched one after a service (zero: of all), which is touched no longer; NULL: none. In order of ids. */
struct service *catalog_take_touched(struct catalog *c, const struct ulid *after);

/* A row changed, or is there at start: `row` as the state holds it. Rows of other tables are ignored. */
void catalog_row(struct catalog *c, const struct state *state, const struct row *row,
                 kith_time now_us);
/* A host that was lost is back with another daemon. What was not used until now counts again when that one speaks of
 * it, or when the doubt ends. */
void catalog_doubt(struct catalog *c, const struct state *state, const struct ulid *node, bool on);
/* An instance of this host has left lookups and waits out `stop.after`. The next change of its row ends that, too. */
void catalog_linger(struct catalog *c, const struct ulid *node, const struct ulid *id, bool on);
/* Others may decide for services than did. */
void catalog_deciders(struct catalog *c);
/* A member came or went: what runs there counts, or does not count any more. */
void catalog_member(struct catalog *c, const struct state *state, const struct ulid *node,
                    kith_time now_us);

struct service *catalog_get(const struct catalog *c, const struct ulid *id); /* known or not */
/* Known, and the one in effect; also by a former name (references.h). */
struct service *catalog_find(const struct catalog *c, struct bytes name);
/* Only by its present name. */
struct service *catalog_named(const struct catalog *c, struct bytes name);
/* As people name one: as catalog_find(), or by its id. */
struct service *catalog_meant(const struct catalog *c, struct bytes word);
struct placement *catalog_placement(const struct service *s, const struct slot *slot);
struct instance *catalog_instance(const struct catalog *c, const struct ulid *node,
                                  const struct ulid *id);
/* Of an instance's row; NULL: it could not be read. */
struct instance *catalog_instance_of(const struct catalog *c, const struct row *row);
/* The instance that a placement speaks of; NULL: its host has not said anything yet. */
struct instance *catalog_placed(const struct catalog *c, const struct placement *p);
/* Its specification's row is here and can be read. */
static inline bool service_has_spec(const struct service *s)
{
    return s->contents[1] != NULL;
}

/* What it says; NULL: it is not here. Borrowed until catalog_rest(), or until a row of the service changes. */
const struct service_spec *service_spec(const struct catalog *c, const struct service *s);
/* Frees what was decoded: at the start of each step's decisions. */
void catalog_rest(struct catalog *c);

/* Another creation of the same name is the one in effect. */
bool service_is_alias(const struct catalog *c, const struct service *s);

#endif
