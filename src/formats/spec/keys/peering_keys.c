#include "formats/spec/keys/peering_keys.h"

#include "formats/spec/yaml_write.h"

#define LIST(field)                                                                                \
    .offset = offsetof(struct remote_spec, field),                                                 \
    .offset_n = offsetof(struct remote_spec, field##_n)

static bool is_cluster(struct bytes text)
{
    return bytes_equal_str(text, "*") ||
           (schema_is_name(text) && text.len <= REMOTE_SPEC_EXPORT_TO_MAX);
}

static void add_cluster(struct schema_context *c, const struct schema_key *key,
                        const struct yaml_node *node, struct bytes *list, uint32_t *n)
{
    if (node->kind != YAML_TEXT || !is_cluster(node->text))
        schema_refuse(c, key, node->at, "must name clusters as `kith bridge ls` lists them");
    else
        list[(*n)++] = node->text;
}

/* One name, or a list of them. */
static void read_list(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, uint32_t max, const struct bytes **ret,
                      uint32_t *ret_n)
{
    uint32_t count = node->kind == YAML_LIST ? node->count : 1;
    struct bytes *list = arena_array(c->mem, count, sizeof(*list));

    if (count > max) {
        schema_refuse(c, key, node->at, "has %u clusters; the limit is %u", count, max);
        return;
    }
    *ret = list;
    if (node->kind != YAML_LIST) {
        add_cluster(c, key, node, list, ret_n);
        return;
    }
    for (const struct yaml_node *i = node->items; i; i = i->next)
        add_cluster(c, key, i, list, ret_n);
}

static void read_export_targets(struct schema_context *c, const struct schema_key *key,
                                const struct yaml_node *node, void *field)
{
    struct remote_spec *peering = field;

    read_list(c, key, node, REMOTE_SPEC_EXPORT_TO_MAX_ITEMS, &peering->export_to,
              &peering->export_to_n);
}

static void read_failover_targets(struct schema_context *c, const struct schema_key *key,
                                  const struct yaml_node *node, void *field)
{
    struct remote_spec *peering = field;

    read_list(c, key, node, REMOTE_SPEC_FAILOVER_MAX_ITEMS, &peering->failover,
              &peering->failover_n);
}

static void read_when(struct schema_context *c, const struct schema_key *key,
                      const struct yaml_node *node, void *field)
{
    struct remote_spec *peering = field;

    peering->on_overload = node->kind == YAML_TEXT && bytes_equal_str(node->text, "busy");
    if (!peering->on_overload && !(node->kind == YAML_TEXT && bytes_equal_str(node->text, "down")))
        schema_refuse(c, key, node->at, "must be down or busy");
}

static const struct schema_key export_keys[] = {
    {"to", "to: [us]", SCHEMA_CUSTOM, .read = read_export_targets, .required = true},
    {"ports", "ports: [http]", SCHEMA_NAMES, LIST(ports), .max_items = REMOTE_SPEC_PORTS_MAX_ITEMS},
};
const struct schema export_schema = {"an export", "export.", export_keys,
                                     SCHEMA_COUNT(export_keys)};

static const struct schema_key failover_keys[] = {
    {"to", "to: [us]", SCHEMA_CUSTOM, .read = read_failover_targets, .required = true},
    {"when", "when: busy", SCHEMA_CUSTOM, .read = read_when},
};
const struct schema failover_schema = {"a failover", "failover.", failover_keys,
                                       SCHEMA_COUNT(failover_keys)};

void peering_keys_read_failover(struct schema_context *c, const struct schema_key *key,
                                const struct yaml_node *node, void *field)
{
    if (node->kind == YAML_MAP)
        schema_read(c, &failover_schema, node, field);
    else
        read_failover_targets(c, key, node, field);
}

void peering_keys_read_export(struct schema_context *c, const struct schema_key *key,
                              const struct yaml_node *node, void *field)
{
    if (node->kind == YAML_MAP)
        schema_read(c, &export_schema, node, field);
    else
        read_export_targets(c, key, node, field);
}

void peering_keys_check(struct schema_context *c, const struct service_spec *spec,
                        const struct yaml_node *document)
{
    const struct yaml_node *node = yaml_get(document, "export");

    for (uint32_t i = 0; i < spec->remote.ports_n; i++) {
        uint32_t k = 0;

        while (k < spec->ports_n && !bytes_equal(spec->ports[k].name, spec->remote.ports[i]))
            k++;
        if (k == spec->ports_n)
            spec_error(c->errors, node->at,
                       "export.ports: there is no port " BYTES_FMT "; declare it in ports",
                       BYTES_ARG(spec->remote.ports[i]));
    }
}

static void write_list(struct buf *out, const char *name, const struct bytes *list, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_str(out, i ? ", " : name);
        yaml_write(out, list[i]);
    }
}

void peering_keys_write(struct buf *out, const struct remote_spec *peering)
{
    write_list(out, "export: {to: [", peering->export_to, peering->export_to_n);
    write_list(out, "], ports: [", peering->ports, peering->ports_n);
    buf_str(out, peering->export_to_n ? "]}\n" : "");
    write_list(out, "failover: {to: [", peering->failover, peering->failover_n);
    if (peering->failover_n)
        buf_printf(out, "], when: %s}\n", peering->on_overload ? "busy" : "down");
}
