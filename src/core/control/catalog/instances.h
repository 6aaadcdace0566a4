#ifndef KITH_CONTROL_INSTANCES_H
#define KITH_CONTROL_INSTANCES_H
/*
 * The decoded placement and instance rows of one service.
 *
 * A slot is one replica position: an ordinal as in a StatefulSet, or a host id if the service has one instance per
 * host, like a DaemonSet. A placement assigns a slot to a host (desired state). An instance is a process or container
 * that a host reports for a slot (actual state). Both are ordered by slot, so lists built from them are the same on
 * every host.
 */
#include "core/state/state.h"
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"
#include "lib/base/sorted_list.h"
#include "lib/base/tree.h"

#define SLOT_ORDINAL_LEN 4
#define SLOT_NODE_LEN    16

struct slot {
    uint8_t len; /* SLOT_ORDINAL_LEN (big endian) or SLOT_NODE_LEN */
    uint8_t b[SLOT_NODE_LEN];
};

struct slot slot_ordinal(uint32_t number);
struct slot slot_node(const struct ulid *node);
bool slot_parse(struct slot *ret, struct bytes bytes); /* false if the length is invalid */
struct bytes slot_bytes(const struct slot *slot);      /* borrowed */
int slot_compare(const struct slot *a, const struct slot *b);
uint32_t slot_number(const struct slot *slot);             /* UINT32_MAX for a host slot */
void slot_print(struct buf *out, const struct slot *slot); /* 0, 1, ... or the node's id */

struct placement {
    struct ulid service;
    struct slot slot;
    TREE_ENTRY(placement) by_slot;
    TREE_ENTRY(placement) by_service; /* links the placements on this host, by service and slot */
    struct placement_row row;         /* borrows from `content` and `mem` */
    /* The major version and the hash of its row. */
    uint64_t epoch;
    uint64_t hash;
    kith_time seen_us;       /* when the catalog got this version, in monotonic time */
    struct content *content; /* a reference to its row */
    struct arena mem;        /* for the row's lists; usually empty */
};

struct service;

/* The fields of an instance that decisions need. There may be hundreds of thousands of instances, so other fields
 * are read from the row on demand, by the accessors below or by instance_decode(). */
struct instance {
    struct content *content; /* a reference to its row */
    struct service *service; /* the owner */
    /* Offsets in the row's value; spec_offset is 0 if the row has no spec id. */
    uint16_t spec_offset, slot_offset;
    uint8_t slot_len : 7;
    bool has_crashes : 1; /* instance_row.crashes is not 0 */
    uint8_t ports_n;
    uint8_t state; /* an enum instance_state */
    /*
     * Copied from the row.
     * `abandoned`: its host is leaving, so the slot is to be placed elsewhere.
     * `superseded`: another instance keeps the slot, and this instance is about to stop.
     * `warming_up`: it has no health check, and has not been up for min_up yet.
     * `being_replaced`: an updated instance of the slot is replacing it.
     */
    bool abandoned : 1, superseded : 1, warming_up : 1, being_replaced : 1;
    /* `done`: exited on its own and is not restarted. `succeeded`: done, with exit status 0. */
    bool done : 1, succeeded : 1;
    uint8_t unconfirmed : 1; /* local state; see catalog_set_unconfirmed() */
    uint8_t draining : 1;    /* local state; see catalog_set_draining() */
};

static_assert(sizeof(struct instance) <= 24, "there are hundreds of thousands");

/* Returns whether the slot is being moved to another host. */
static inline bool placement_is_moving(const struct placement *p)
{
    return !ulid_is_zero(&p->row.move_to) && !ulid_equal(&p->row.move_to, &p->row.node);
}

static inline int placement_compare_slot(const struct placement *a, const struct placement *b)
{
    return slot_compare(&a->slot, &b->slot);
}

static inline int placement_compare_local(const struct placement *a, const struct placement *b)
{
    int order = ulid_compare(&a->service, &b->service);

    return order ? order : slot_compare(&a->slot, &b->slot);
}

/* A placement_tree holds the placements of one service, and an own_placement_tree those on this host. */
TREE_HEAD(placement_tree, placement);
TREE_HEAD(own_placement_tree, placement);
TREE_FUNCTIONS(placement_tree, placement, by_slot, placement_compare_slot)
TREE_FUNCTIONS(own_placement_tree, placement, by_service, placement_compare_local)

/* Parse and build the keys of the two tables. Parsing returns false for a malformed key. */
bool placement_key_parse(struct bytes key, struct ulid *ret_service, struct slot *ret_slot);
bool instance_key_parse(struct bytes key, struct ulid *ret_node, struct ulid *ret_id);
void placement_key_put(struct buf *out, const struct ulid *service, const struct slot *slot);
void instance_key_put(struct buf *out, const struct ulid *node, const struct ulid *id);

/* placement_new() and instance_new() decode a row that came from the state, and keep a reference to its content.
 * They return NULL if it is malformed. */
struct placement *placement_new(const struct row *row);
void placement_free(struct placement *p);
/* Sets *ret_service to the service id in the row. The caller sets the `service` field. */
struct instance *instance_new(const struct row *row, struct ulid *ret_service);
void instance_free(struct instance *i);
const struct ulid *instance_node(const struct instance *i);
const struct ulid *instance_id(const struct instance *i);
const struct ulid *instance_spec(const struct instance *i);
struct slot instance_slot(const struct instance *i);
/* Decodes the whole row into `mem`. Strings are borrowed, and valid as long as the instance. */
const struct instance_row *instance_decode(const struct instance *i, struct arena *mem);

/* The orders of instance lists. One service's instances are sorted by slot and id. The global list is sorted by key
 * hash: a joining host receives rows in that order, and it makes single lookups fastest. */
extern const struct sorted_list_ops instances_by_slot, instances_by_hash;
struct sorted_list_pos instances_position(const struct sorted_list *all, const struct instance *i);
/* Returns the position of the slot's first instance, if it has one. */
struct sorted_list_pos instances_seek_slot(const struct sorted_list *all, const struct slot *slot);
bool instance_is_in_slot(const struct instance *i, const struct slot *slot);
/* Returns NULL if there is no such instance. Sets *ret to its position or insertion point. */
struct instance *instances_find(const struct sorted_list *all, const struct ulid *node,
                                const struct ulid *id, struct sorted_list_pos *ret);

/* Iterates over an instance list. `i` is the caller's variable. */
#define INSTANCES_FOREACH(i, list)                                                                 \
    for (struct sorted_list_pos place_of_##i = {0};                                                \
         ((i) = sorted_list_at((list), place_of_##i)) != NULL;                                     \
         place_of_##i = sorted_list_next((list), place_of_##i))

/* Returns whether an instance in this state has a process, regardless of whether its host is alive. */
bool instance_state_has_process(enum instance_state state);

#endif
