#include "formats/spec/keys/edge_keys.h"

#include "formats/spec/yaml_write.h"

static const struct schema_choice policies[] = {{"ignore", ON_LOSS_IGNORE, false},
                                                {"wait", ON_LOSS_WAIT, false},
                                                {"restart", ON_LOSS_RESTART, false},
                                                {"stop", ON_LOSS_STOP, false},
                                                {NULL, 0, false}};

/* Returns the policy node, whose key is the service name, or NULL if the item is a plain name. */
static const struct yaml_node *find_policy(const struct yaml_node *needs,
                                           const struct yaml_node *item)
{
    if (needs->kind == YAML_MAP)
        return item;
    return item->kind == YAML_MAP && item->count == 1 ? item->items : NULL;
}

struct yaml_node edge_keys_get_name(const struct yaml_node *needs, const struct yaml_node *item)
{
    const struct yaml_node *policy = find_policy(needs, item);

    if (policy)
        return (struct yaml_node){.kind = YAML_TEXT, .at = policy->key_at, .text = policy->key};
    return *item;
}

/* Reads only the service names, as if they were a list without policies. */
static void read_names(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, struct service_spec *spec)
{
    struct yaml_node *names = arena_array(c->mem, node->count, sizeof(*names));
    struct yaml_node list = *node;
    struct schema_key plain = *key;
    uint32_t n = 0;

    for (const struct yaml_node *item = node->items; item; item = item->next, n++) {
        names[n] = edge_keys_get_name(node, item);
        names[n].next = item->next ? &names[n + 1] : NULL;
    }
    list.kind = node->kind == YAML_MAP ? YAML_LIST : node->kind;
    list.items = n ? names : NULL;
    plain.type = SCHEMA_NAMES;
    plain.offset = offsetof(struct service_spec, needs);
    plain.offset_n = offsetof(struct service_spec, needs_n);
    schema_read_value(c, &plain, &list, spec);
}

void edge_keys_read_needs(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    static const struct schema_key choice = {
        "needs", "needs: {db: restart}, with ignore, wait, restart or stop", SCHEMA_CHOICE,
        .choices = policies};
    struct service_spec *spec = field;
    const struct yaml_node *item = node->items;

    read_names(c, key, node, spec);
    enum on_loss *on_loss = arena_array(c->mem, spec->needs_n, sizeof(*on_loss));

    for (uint32_t k = 0; item && k < spec->needs_n; k++, item = item->next) {
        const struct yaml_node *policy = find_policy(node, item);

        if (policy && policy->kind != YAML_NULL)
            schema_read_value(c, &choice, policy, &on_loss[k]);
        /* Omit default policies, so that they do not change the spec. */
        if (on_loss[k] != ON_LOSS_IGNORE) {
            spec->on_loss = on_loss;
            spec->on_loss_n = k + 1;
        }
    }
}

void edge_keys_read_wants(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    struct schema_key plain = *key;

    for (const struct yaml_node *item = node->items; item; item = item->next) {
        if (find_policy(node, item)) {
            schema_refuse(c, key, item->at,
                          "the loss of a wanted service is always ignored, so a policy is allowed "
                          "only under needs");
            return;
        }
    }
    plain.type = SCHEMA_NAMES;
    plain.offset = offsetof(struct service_spec, wants);
    plain.offset_n = offsetof(struct service_spec, wants_n);
    schema_read_value(c, &plain, node, field);
}

void edge_keys_write_needs(struct buf *out, const struct service_spec *spec)
{
    for (uint32_t k = 0; k < spec->needs_n; k++) {
        buf_str(out, k ? ", " : spec->on_loss_n ? "needs: {" : "needs: [");
        yaml_write(out, spec->needs[k]);
        if (spec->on_loss_n)
            buf_printf(out, ": %s",
                       on_loss_name(k < spec->on_loss_n ? spec->on_loss[k] : ON_LOSS_IGNORE));
    }
    if (spec->needs_n)
        buf_str(out, spec->on_loss_n ? "}\n" : "]\n");
}
