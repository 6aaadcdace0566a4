#include "core/gossip/common/clone_check.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct known {
    struct ulid id;
    uint64_t incarnation;
    struct ulid boot;     /* from the row with the highest incarnation */
    struct ulid previous; /* the boot before that, or zero */
    struct ulid banned;   /* the clone's boot, or zero */
    TREE_ENTRY(known) by_id;
};

static int compare_id(const struct known *a, const struct known *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_DEFINE(known_tree, known, by_id, compare_id)

struct clone_check {
    struct known_tree known;
};

struct clone_check *clone_check_new(void)
{
    return mem_alloc(sizeof(struct clone_check));
}

void clone_check_free(struct clone_check *c)
{
    struct known *k, *next;
    TREE_FOREACH_SAFE(k, known_tree, &c->known, next)
    {
        TREE_REMOVE(known_tree, &c->known, k);
        mem_free(k);
    }
    mem_free(c);
}

static struct known *find_node(const struct clone_check *c, const struct ulid *id)
{
    struct known key = {.id = *id};
    /* Copy the head, because TREE_FIND takes a non-const tree. */
    struct known_tree tree = c->known;
    return TREE_FIND(known_tree, &tree, &key);
}

bool clone_check_on_row(struct clone_check *c, const struct ulid *id, uint64_t incarnation,
                        const struct ulid *boot)
{
    struct known *k = find_node(c, id);
    if (!k) {
        k = mem_alloc(sizeof(*k));
        *k = (struct known){.id = *id, .incarnation = incarnation, .boot = *boot};
        TREE_INSERT(known_tree, &c->known, k);
        return false;
    }
    if (incarnation <= k->incarnation)
        return false;
    k->incarnation = incarnation;
    if (ulid_equal(boot, &k->boot))
        return false;
    bool is_clone = ulid_equal(boot, &k->previous);
    k->previous = k->boot;
    k->boot = *boot;
    if (!is_clone)
        return false;
    struct ulid later = ulid_compare(&k->previous, boot) > 0 ? k->previous : *boot;
    bool fresh = !ulid_equal(&later, &k->banned);
    k->banned = later;
    return fresh;
}

bool clone_check_is_banned(const struct clone_check *c, const struct ulid *id,
                           const struct ulid *boot)
{
    const struct known *k = find_node(c, id);
    return k && ulid_equal(&k->banned, boot) && !ulid_is_zero(boot);
}
