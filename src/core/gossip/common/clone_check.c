#include "core/gossip/common/clone_check.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct boot_history {
    struct ulid id;
    uint64_t incarnation;
    struct ulid boot;          /* from the row with the highest incarnation */
    struct ulid previous_boot; /* the boot before that, or zero */
    struct ulid banned_boot;   /* the clone's boot, or zero */
    TREE_ENTRY(boot_history) by_id;
};

static int compare_id(const struct boot_history *a, const struct boot_history *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_DEFINE(known_tree, boot_history, by_id, compare_id)

struct clone_check {
    struct known_tree nodes;
};

struct clone_check *clone_check_new(void)
{
    return mem_alloc(sizeof(struct clone_check));
}

void clone_check_free(struct clone_check *c)
{
    struct boot_history *node, *next;
    TREE_FOREACH_SAFE(node, known_tree, &c->nodes, next)
    {
        TREE_REMOVE(known_tree, &c->nodes, node);
        mem_free(node);
    }
    mem_free(c);
}

static struct boot_history *find_node(const struct clone_check *c, const struct ulid *id)
{
    struct boot_history key = {.id = *id};
    /* Copy the head, because TREE_FIND takes a non-const tree. */
    struct known_tree tree = c->nodes;
    return TREE_FIND(known_tree, &tree, &key);
}

bool clone_check_on_row(struct clone_check *c, const struct ulid *id, uint64_t incarnation,
                        const struct ulid *boot)
{
    struct boot_history *node = find_node(c, id);
    if (!node) {
        node = mem_alloc(sizeof(*node));
        *node = (struct boot_history){.id = *id, .incarnation = incarnation, .boot = *boot};
        TREE_INSERT(known_tree, &c->nodes, node);
        return false;
    }
    if (incarnation <= node->incarnation)
        return false;
    node->incarnation = incarnation;
    if (ulid_equal(boot, &node->boot))
        return false;
    bool is_clone = ulid_equal(boot, &node->previous_boot);
    node->previous_boot = node->boot;
    node->boot = *boot;
    if (!is_clone)
        return false;
    struct ulid later = ulid_compare(&node->previous_boot, boot) > 0 ? node->previous_boot : *boot;
    bool is_new_clone = !ulid_equal(&later, &node->banned_boot);
    node->banned_boot = later;
    return is_new_clone;
}

bool clone_check_is_banned(const struct clone_check *c, const struct ulid *id,
                           const struct ulid *boot)
{
    const struct boot_history *node = find_node(c, id);
    return node && ulid_equal(&node->banned_boot, boot) && !ulid_is_zero(boot);
}
