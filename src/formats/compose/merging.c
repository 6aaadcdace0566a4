#include "formats/compose/merging.h"

#include "formats/compose/scalars.h"

#include <string.h>

static bool should_replace(const struct compose_key *key, const struct tree *base,
                           const struct tree *over)
{
    if (!base || base->tag == TREE_RESET || over->tag != TREE_MERGE)
        return true;
    if (over->kind == TREE_NULL)
        return key && key->type == COMPOSE_COMMAND;
    if (base->kind != over->kind || over->kind < TREE_LIST)
        return true;
    if (key && strcmp(key->name, "logging") == 0) /* options belong to their driver */
        return tree_get(base, "driver") && tree_get(over, "driver") &&
               !tree_is(base, "driver", tree_text(over, "driver"));
    return key && key->type == COMPOSE_COMMAND;
}

/* `key` describes the value; NULL: it is free-form. */
static void merge_value(struct compose_context *c, const struct compose_key *key,
                        struct tree *parent, struct tree *over)
{
    struct tree *base = tree_get(parent, over->key), *item;

    if (should_replace(key, base, over)) {
        tree_set(c, parent, over->key, over);
        return;
    }
    if (key && key->type == COMPOSE_OBJECT) {
        merging_merge_object(c, key, base, over);
        return;
    }
    TREE_EACH (item, over) {
        struct tree *member = tree_get(base, item->key);

        if (over->kind == TREE_LIST)
            tree_append(c, base, item);
        else if (key && key->type == COMPOSE_ENVIRONMENT)
            tree_set(c, base, item->key, item);
        else if (key && key->type == COMPOSE_NAMED && !should_replace(NULL, member, item))
            merging_merge_object(c, key, member, item);
        else
            merge_value(c, NULL, base, item);
    }
}

void merging_merge_object(struct compose_context *c, const struct compose_key *key,
                          struct tree *base, const struct tree *over)
{
    struct tree *item;

    TREE_EACH (item, over)
        merge_value(c, compose_key_find(key, item->key), base, item);
}

/* Returns the string by which duplicates are detected, or NULL if this key's items are never deduplicated. */
static const char *identity_of(struct arena *mem, const struct compose_key *key,
                               const struct tree *item)
{
    if (key->type != COMPOSE_OBJECTS)
        return item->text;
    if (key->syntax == SYNTAX_PORT)
        return arena_printf(mem, "%s %s %s %s",
                            tree_get(item, "host_ip") ? tree_text(item, "host_ip") : "0.0.0.0",
                            tree_text(item, "published"), tree_text(item, "target"),
                            tree_get(item, "protocol") ? tree_text(item, "protocol") : "tcp");
    if (*tree_text(item, "target") == '/') /* "/media/" is "/media" */
        return scalars_join_path(mem, tree_text(item, "target"), ".");
    if (compose_key_find(key, "target"))
        return tree_text(item, tree_get(item, "target") ? "target" : "source");
    return compose_key_find(key, "path") ? tree_text(item, "path") : NULL;
}

void merging_make_unique(struct compose_context *c, const struct compose_key *key,
                         struct tree *list)
{
    struct tree *seen = tree_new(c, TREE_MAP, list->at), *item;

    TREE_EACH (item, list) {
        const char *identity = identity_of(c->mem, key, item);

        if (!identity)
            return;
        tree_set(c, seen, identity, item);
    }
    list->count = seen->count;
    for (uint32_t i = 0; i < seen->count; i++)
        list->items[i] = seen->items[i];
}
