#include "formats/spec/keys/messages_keys.h"

#include "formats/spec/yaml_write.h"
#include "lib/base/subject.h"

#define LIST(name)                                                                                 \
    .offset = offsetof(struct bus_spec, name), .offset_n = offsetof(struct bus_spec, name##_n)

static const struct schema_key keys[] = {
    {"publish", "publish: [orders.new]", SCHEMA_TEXTS, LIST(publish), .min = 1,
     .max = BUS_SPEC_PUBLISH_MAX, .max_items = BUS_SPEC_PUBLISH_MAX_ITEMS},
    {"subscribe", "subscribe: [orders.>]", SCHEMA_TEXTS, LIST(subscribe), .min = 1,
     .max = BUS_SPEC_SUBSCRIBE_MAX, .max_items = BUS_SPEC_SUBSCRIBE_MAX_ITEMS},
    {"streams", "streams: [ORDERS]", SCHEMA_TEXTS, LIST(streams), .min = 1,
     .max = BUS_SPEC_STREAMS_MAX, .max_items = BUS_SPEC_STREAMS_MAX_ITEMS},
    {"shared", "shared: true", SCHEMA_BOOL, .offset = offsetof(struct bus_spec, shared)},
    {"http", "http: true", SCHEMA_BOOL, .offset = offsetof(struct bus_spec, http)},
};
const struct schema messages_schema = {"messages", "messages.", keys, SCHEMA_COUNT(keys)};

static void check_subjects(struct schema_context *c, const struct yaml_node *map, const char *name)
{
    const struct yaml_node *list = yaml_get(map, name);

    for (const struct yaml_node *item = list ? list->items : NULL; item; item = item->next) {
        if (!subject_is_valid(item->text))
            spec_error(c->errors, item->at,
                       "messages.%s: " BYTES_FMT " is not a valid subject: write words separated "
                       "by dots, such as orders.new or orders.>",
                       name, BYTES_ARG(item->text));
    }
}

static void check_streams(struct schema_context *c, const struct bus_spec *s,
                          const struct yaml_node *map)
{
    for (uint32_t k = 0; k < s->streams_n; k++) {
        if (!subject_is_stream(s->streams[k]))
            spec_error(c->errors, yaml_locate(map, "streams"),
                       "messages.streams: " BYTES_FMT
                       " is not a valid stream name: dots and wildcards are not allowed",
                       BYTES_ARG(s->streams[k]));
    }
}

void messages_read(struct schema_context *c, const struct schema_key *key,
                   const struct yaml_node *node, void *field)
{
    struct bus_spec s = {.enabled = true};

    if (!schema_expect(c, key, node, YAML_MAP))
        return;
    schema_read(c, &messages_schema, node, &s);
    check_subjects(c, node, "publish");
    check_subjects(c, node, "subscribe");
    check_streams(c, &s, node);
    *(struct bus_spec *)field = s;
}

void messages_check_variable(struct schema_context *c, const struct service_spec *spec,
                             struct bytes what, struct spec_at at)
{
    bool server_only = bytes_equal_str(what, "accounts") || bytes_equal_str(what, "certificate");

    if (server_only || bytes_equal_str(what, "authority")) {
        if (server_only && !bytes_equal_str(spec->name, "kith-nats"))
            spec_error(c->errors, at,
                       "${messages." BYTES_FMT "} is available only to the service kith-nats",
                       BYTES_ARG(what));
    } else if (bytes_equal_str(what, "callable")) {
        if (!bytes_equal_str(spec->name, "kith-rules"))
            spec_error(c->errors, at,
                       "${messages.callable} is available only to the service kith-rules");
    } else if (bytes_equal_str(what, "functions")) {
        if (!spec->functions_n)
            spec_error(c->errors, at, "${messages.functions}: the service has no `functions:`");
    } else if (!bytes_equal_str(what, "key") && !bytes_equal_str(what, "password")) {
        spec_error(
            c->errors, at,
            "unknown variable; use ${messages.key}, ${messages.password} or ${messages.authority}");
    } else if (!spec->bus.enabled) {
        spec_error(c->errors, at,
                   "${messages." BYTES_FMT
                   "}: the service has no bus permissions; write messages: {subscribe: [orders.>]}",
                   BYTES_ARG(what));
    }
}

static void write_list(struct buf *out, const char *name, const struct bytes *items, uint32_t n,
                       const char **comma)
{
    for (uint32_t k = 0; k < n; k++) {
        if (k)
            buf_str(out, ", ");
        else
            buf_printf(out, "%s%s: [", *comma, name);
        yaml_write(out, items[k]);
    }
    if (n) {
        buf_byte(out, ']');
        *comma = ", ";
    }
}

void messages_write(struct buf *out, const struct bus_spec *s)
{
    const char *comma = "";

    buf_str(out, "messages: {");
    write_list(out, "publish", s->publish, s->publish_n, &comma);
    write_list(out, "subscribe", s->subscribe, s->subscribe_n, &comma);
    write_list(out, "streams", s->streams, s->streams_n, &comma);
    if (s->shared)
        buf_printf(out, "%sshared: true", comma);
    if (s->http)
        buf_printf(out, "%shttp: true", s->shared ? ", " : comma);
    buf_str(out, "}\n");
}
