#include "formats/spec/keys/network_keys.h"

#include "core/network/published_text.h"
#include "formats/spec/yaml_write.h"

#define FIELD(type, name) .offset = offsetof(struct type, name)
#define LIST(type, name)  FIELD(type, name), .offset_n = offsetof(struct type, name##_n)

/* ---- networks ---- */

static const struct schema_key use_keys[] = {
    {"aliases", "aliases: [db]", SCHEMA_TEXTS, LIST(network_use, aliases), .min = 1,
     .max = NETWORK_USE_ALIASES_MAX, .max_items = NETWORK_USE_ALIASES_MAX_ITEMS},
    {"internal", "internal: true", SCHEMA_BOOL, FIELD(network_use, internal)},
    {"external", "external: true", SCHEMA_BOOL, FIELD(network_use, external)},
};
static const struct schema use_schema = {"a network", "network.networks.", use_keys,
                                         SCHEMA_COUNT(use_keys)};

static bool check_item_count(struct schema_context *c, const struct schema_key *key,
                             const struct yaml_node *node)
{
    if (node->count > key->max_items)
        schema_refuse(c, key, node->at, "has more than %u items", key->max_items);
    return node->count <= key->max_items;
}

static void read_networks(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    struct network_spec *spec = field;
    bool named = node->kind == YAML_MAP;

    if ((!named && !schema_expect(c, key, node, YAML_LIST)) || !check_item_count(c, key, node))
        return;
    struct network_use *uses = arena_array(c->mem, node->count, sizeof(*uses));

    spec->networks = uses;
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        struct network_use *use = &uses[spec->networks_n++];

        use->name = named ? item->key : item->text;
        if (!use->name.len || use->name.len > NETWORK_USE_NAME_MAX)
            schema_refuse(c, key, item->at, "a network name must have 1 to %d bytes",
                          NETWORK_USE_NAME_MAX);
        else if (named && item->kind != YAML_NULL && schema_expect(c, key, item, YAML_MAP))
            schema_read(c, &use_schema, item, use);
    }
}

/* ---- published ports ---- */

static void read_ports(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    const char *why = published_text_read(field, node->text);

    if (why)
        schema_refuse(c, key, node->at, "%s", why);
}

static const struct schema_key port_keys[] = {
    {"ports", "ports: \"8080:80\"", SCHEMA_CUSTOM, .required = true, .read = read_ports},
    {"local", "local: true", SCHEMA_BOOL, FIELD(published_port, local)},
};
static const struct schema port_schema = {"a published port", "network.publish.", port_keys,
                                          SCHEMA_COUNT(port_keys)};

static void read_publish(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node, void *field)
{
    struct network_spec *spec = field;

    if (!schema_expect(c, key, node, YAML_LIST) || !check_item_count(c, key, node))
        return;
    struct published_port *ports = arena_array(c->mem, node->count, sizeof(*ports));

    spec->publish = ports;
    for (const struct yaml_node *item = node->items; item; item = item->next) {
        if (item->kind == YAML_MAP)
            schema_read(c, &port_schema, item, &ports[spec->publish_n++]);
        else
            read_ports(c, key, item, &ports[spec->publish_n++]);
    }
}

/* ---- the `network` key ---- */

static const struct schema_choice modes[] = {{"host", NETWORK_MODE_HOST, false},
                                             {"private", NETWORK_MODE_PRIVATE, false},
                                             {"none", NETWORK_MODE_NONE, false},
                                             {NULL, 0, false}};

static const struct schema_key network_keys[] = {
    {"mode", "mode: private, host or none", SCHEMA_CHOICE, FIELD(network_spec, mode),
     .choices = modes},
    {"service", "service: vpn", SCHEMA_NAME, FIELD(network_spec, service)},
    {"networks", "networks: [front, back]", SCHEMA_CUSTOM, .read = read_networks,
     .max_items = NETWORK_SPEC_NETWORKS_MAX_ITEMS, .sub = &use_schema, .named = true},
    {"publish", "publish: [\"8080:80\", \"127.0.0.1:53:53/udp\"]", SCHEMA_CUSTOM,
     .read = read_publish, .max_items = NETWORK_SPEC_PUBLISH_MAX_ITEMS, .sub = &port_schema},
    {"ipv6", "ipv6: true", SCHEMA_BOOL, FIELD(network_spec, ipv6)},
    {"links", "links: {database: db}", SCHEMA_PAIRS, LIST(network_spec, links),
     .max_items = NETWORK_SPEC_LINKS_MAX_ITEMS},
    {"dns", "dns: [9.9.9.9]", SCHEMA_TEXTS, LIST(network_spec, dns), .min = 1,
     .max = NETWORK_SPEC_DNS_MAX, .max_items = NETWORK_SPEC_DNS_MAX_ITEMS},
    {"dns_search", "dns_search: [example.com]", SCHEMA_TEXTS, LIST(network_spec, dns_search),
     .min = 1, .max = NETWORK_SPEC_DNS_SEARCH_MAX, .max_items = NETWORK_SPEC_DNS_SEARCH_MAX_ITEMS},
    {"dns_options", "dns_options: [\"ndots:2\"]", SCHEMA_TEXTS, LIST(network_spec, dns_options),
     .min = 1, .max = NETWORK_SPEC_DNS_OPTIONS_MAX,
     .max_items = NETWORK_SPEC_DNS_OPTIONS_MAX_ITEMS},
};
const struct schema network_schema = {"a network setting", "network.", network_keys,
                                      SCHEMA_COUNT(network_keys)};

void network_keys_read(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *field)
{
    struct network_spec *spec = field;

    if (node->kind != YAML_MAP) {
        struct schema_key mode = {key->name, key->example, SCHEMA_CHOICE, FIELD(network_spec, mode),
                                  .choices = modes};

        schema_read_value(c, &mode, node, spec);
        return;
    }
    spec->mode = yaml_get(node, "service") ? NETWORK_MODE_SERVICE : NETWORK_MODE_PRIVATE;
    schema_read(c, &network_schema, node, spec);
    spec->no_ipv6 = yaml_get(node, "ipv6") && !spec->ipv6;
    if (yaml_get(node, "service") && yaml_get(node, "mode"))
        schema_refuse(c, key, node->at, "has both mode and service: remove one");
}

/* ---- writing ---- */

static void write_list(struct buf *out, const struct bytes *texts, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_str(out, i ? ", " : "[");
        yaml_write(out, texts[i]);
    }
    buf_byte(out, ']');
}

static void write_line(struct buf *out, const char *key, const struct bytes *texts, uint32_t n)
{
    if (!n)
        return;
    buf_printf(out, "  %s: ", key);
    write_list(out, texts, n);
    buf_byte(out, '\n');
}

static void write_network_use(struct buf *out, const struct network_use *use)
{
    buf_str(out, "    ");
    yaml_write(out, use->name);
    buf_str(out, use->aliases_n ? ": {aliases: " : ": {");
    if (use->aliases_n)
        write_list(out, use->aliases, use->aliases_n);
    if (use->internal)
        buf_printf(out, "%sinternal: true", use->aliases_n ? ", " : "");
    if (use->external)
        buf_printf(out, "%sexternal: true", use->aliases_n || use->internal ? ", " : "");
    buf_str(out, "}\n");
}

static void write_port(struct buf *out, const struct published_port *port)
{
    struct buf text = {0};

    published_text_write(&text, port);
    buf_str(out, port->local ? "    - {ports: " : "    - ");
    yaml_write(out, buf_bytes(&text));
    buf_str(out, port->local ? ", local: true}\n" : "\n");
    buf_deinit(&text);
}

static void write_settings(struct buf *out, const struct network_spec *spec)
{
    buf_str(out, spec->networks_n ? "  networks:\n" : "");
    for (uint32_t i = 0; i < spec->networks_n; i++)
        write_network_use(out, &spec->networks[i]);
    buf_str(out, spec->publish_n ? "  publish:\n" : "");
    for (uint32_t i = 0; i < spec->publish_n; i++)
        write_port(out, &spec->publish[i]);
    if (spec->ipv6 || spec->no_ipv6)
        buf_printf(out, "  ipv6: %s\n", spec->ipv6 ? "true" : "false");
    buf_str(out, spec->links_n ? "  links:\n" : "");
    for (uint32_t i = 0; i < spec->links_n; i++) {
        buf_str(out, "    ");
        yaml_write(out, spec->links[i].key);
        buf_str(out, ": ");
        yaml_write(out, spec->links[i].value);
        buf_byte(out, '\n');
    }
    write_line(out, "dns", spec->dns, spec->dns_n);
    write_line(out, "dns_search", spec->dns_search, spec->dns_search_n);
    write_line(out, "dns_options", spec->dns_options, spec->dns_options_n);
}

void network_keys_write(struct buf *out, const struct network_spec *spec)
{
    struct buf settings = {0};

    write_settings(&settings, spec);
    if (spec->mode == NETWORK_MODE_SERVICE)
        buf_printf(out, "network:\n  service: " BYTES_FMT "\n", BYTES_ARG(spec->service));
    else if (settings.len)
        buf_printf(out, "network:\n  mode: %s\n", modes[spec->mode].name);
    else if (spec->mode != NETWORK_MODE_HOST)
        buf_printf(out, "network: %s\n", modes[spec->mode].name);
    buf_append(out, settings.data, settings.len);
    buf_deinit(&settings);
}
