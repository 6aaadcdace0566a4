#include "core/control/catalog/lookup_changes.h"

#include "lib/base/mem.h"

void lookup_changes_drop_name(struct lookup_changes *l, struct changed_name *n)
{
    TREE_REMOVE(changed_names, &l->names, n);
    mem_free((void *)(uintptr_t)n->name.data);
    mem_free(n);
}

void lookup_changes_drop_member(struct lookup_changes *l, struct changed_member *m)
{
    TREE_REMOVE(changed_members, &l->members, m);
    mem_free(m);
}

void lookup_changes_deinit(struct lookup_changes *l)
{
    struct changed_name *n, *next;
    struct changed_member *m, *next_member;

    TREE_FOREACH_SAFE(n, changed_names, &l->names, next)
    lookup_changes_drop_name(l, n);
    TREE_FOREACH_SAFE(m, changed_members, &l->members, next_member)
    lookup_changes_drop_member(l, m);
}

void lookup_changes_add_name(struct lookup_changes *l, struct bytes name)
{
    struct changed_name key = {.name = name};

    if (!l || !l->enabled || !name.len || TREE_FIND(changed_names, &l->names, &key))
        return;
    struct changed_name *n = mem_alloc(sizeof(*n));

    n->name = bytes_of(mem_copy(name.data, name.len), name.len);
    TREE_INSERT(changed_names, &l->names, n);
}

void lookup_changes_add_member(struct lookup_changes *l, const struct ulid *id)
{
    struct changed_member key = {.id = *id};

    if (!l->enabled || TREE_FIND(changed_members, &l->members, &key))
        return;
    struct changed_member *m = mem_alloc(sizeof(*m));

    m->id = *id;
    TREE_INSERT(changed_members, &l->members, m);
}

bool lookup_changes_is_empty(const struct lookup_changes *l)
{
    return TREE_EMPTY(&l->names) && TREE_EMPTY(&l->members);
}
