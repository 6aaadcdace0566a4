#include "core/control/placement/slot_identity.h"

#include "core/control/placement/slot_data.h"
#include "core/state/hash.h"

#include <string.h>

#define RANDOM_AT 6 /* the first byte after a ULID's time */
#define NAME_AT   8 /* the host name begins in the lower half of this byte */

/* Returns the slot's placed instance, or else its newest one, or NULL. */
static const struct ulid *find_predecessor(const struct service *s, const struct slot *slot)
{
    const struct placement *p = catalog_placement(s, slot);
    const struct instance *i, *newest = NULL;

    if (p && !ulid_is_zero(&p->row.instance))
        return &p->row.instance;
    INSTANCES_FOREACH (i, service_instances(s)) {
        if (instance_is_in_slot(i, slot))
            newest = i;
    }
    return newest ? instance_id(newest) : NULL;
}

static struct ulid derive_name_bits(const struct service *s, const struct slot *slot)
{
    uint64_t hash = hash64_pair(s->row.name, slot_bytes(slot));
    struct ulid id = {0};

    for (size_t k = NAME_AT; k < sizeof(id.b); k++, hash >>= 8)
        id.b[k] = (uint8_t)hash;
    return id;
}

/* Scaling down can move an instance, with its name, to a lower slot. */
static bool is_name_taken(const struct service *s, const struct slot *slot, const struct ulid *id)
{
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        if (slot_compare(&p->slot, slot) != 0 &&
            memcmp(p->row.instance.b + NAME_AT + 1, id->b + NAME_AT + 1,
                   sizeof(id->b) - NAME_AT - 1) == 0)
            return true;
    }
    return false;
}

struct ulid slot_identity_next_id(const struct catalog *c, struct turn *t, const struct service *s,
                                  const struct slot *slot)
{
    const struct service_spec *spec = startable_spec(c, s);
    struct ulid fresh = turn_ulid(t);

    if (!spec_is_stateful(spec) || spec->network.mode == NETWORK_MODE_HOST || s->is_job)
        return fresh;
    const struct ulid *predecessor = find_predecessor(s, slot);
    struct ulid id = predecessor ? *predecessor : derive_name_bits(s, slot);
    const uint8_t *low = fresh.b + sizeof(fresh.b) - 3;

    /* The ids of one millisecond differ only in their lowest bits, so those fill the 20 bits that remain. */
    memcpy(id.b, fresh.b, RANDOM_AT);
    for (size_t k = 0; k < NAME_AT - RANDOM_AT; k++)
        id.b[RANDOM_AT + k] = (uint8_t)(low[k] << 4 | low[k + 1] >> 4);
    id.b[NAME_AT] = (uint8_t)(low[2] << 4 | (id.b[NAME_AT] & 0x0f));
    return is_name_taken(s, slot, &id) ? fresh : id;
}
