#include "api/consul/body.h"

#include "api/consul/consul_json.h"
#include "api/consul/plan_body.h"
#include "api/consul/traits.h"
#include "core/wire/text.h"

#include <string.h>

#define RESERVED_PREFIX "kith-" /* prefix of reserved keys in Meta */

/* ---- parts of a service ---- */

/* Skips long tags, which are stored in the meta instead: see traits.h. */
static int parse_tags(struct consul_reader *r, json_t *list, struct register_endpoint *ret)
{
    size_t n = json_array_size(list);
    struct bytes *tags = arena_array(r->mem, n, sizeof(*tags));

    if (!json_is_array(list) || n > REGISTER_ENDPOINT_TAGS_MAX_ITEMS)
        return consul_refuse(r, "Tags must be a list of up to 64 strings");
    ret->tags = tags;
    for (size_t i = 0; i < n; i++) {
        json_t *tag = json_array_get(list, i);

        if (json_string_length(tag) > REGISTER_ENDPOINT_TAGS_MAX)
            continue;
        if (consul_read_text(r, tag, REGISTER_ENDPOINT_TAGS_MAX, &tags[ret->tags_n++]))
            return 1;
    }
    return 0;
}

static int parse_meta(struct consul_reader *r, json_t *object, struct register_endpoint *ret)
{
    struct pair *meta = arena_array(r->mem, json_object_size(object), sizeof(*meta));
    const char *key;
    json_t *value;
    int bad = 0;

    if (!json_is_object(object) || json_object_size(object) > REGISTER_ENDPOINT_META_MAX_ITEMS)
        return consul_refuse(r, "Meta must be an object of up to 64 strings");
    json_object_foreach(object, key, value)
    {
        struct pair *p = &meta[ret->meta_n++];

        p->key = arena_bytes(r->mem, bytes_str(key));
        if (bytes_starts(p->key, bytes_str(RESERVED_PREFIX)))
            return consul_refuse(r, "names in Meta that begin with kith- are reserved");
        bad |= p->key.len == 0 || p->key.len > PAIR_KEY_MAX ||
               consul_read_text(r, value, PAIR_VALUE_MAX, &p->value);
    }
    ret->meta = meta;
    return bad ? consul_refuse(r, "a name or value in Meta is too long") : 0;
}

static int parse_port(struct consul_reader *r, json_t *value, struct register_endpoint *ret)
{
    struct bound_port *port = arena_alloc(r->mem, sizeof(*port));
    json_int_t number = json_integer_value(value);

    if (!json_is_integer(value) || number < 0 || number > UINT16_MAX)
        return consul_refuse(r, "Port must be a number from 0 to 65535");
    *port = (struct bound_port){.name = bytes_str("port"), .port = (uint16_t)number};
    ret->ports = port;
    ret->ports_n = number > 0;
    return 0;
}

static int parse_status(struct consul_reader *r, json_t *check, enum endpoint_health *ret)
{
    struct bytes status = {0};

    *ret = ENDPOINT_HEALTH_CRITICAL;
    if (consul_read_member(r, check, "Status", 16, &status))
        return 1;
    for (uint32_t i = 0; i < endpoint_health_enum.values_n && status.len; i++) {
        if (!bytes_equal_str(status, endpoint_health_enum.values[i].name))
            continue;
        *ret = (enum endpoint_health)endpoint_health_enum.values[i].id;
        return 0;
    }
    return status.len ? consul_refuse(r, "a check's Status must be passing, warning or critical")
                      : 0;
}

static int parse_clipped_text(struct consul_reader *r, json_t *check, const char *name, size_t max,
                              struct bytes *ret)
{
    struct bytes text = {0};

    if (consul_read_member(r, check, name, CONSUL_BODY_MAX, &text))
        return 1;
    *ret = wire_text_clip(text, max);
    return 0;
}

/* Parses the fields common to all checks. The ID is optional. */
static int parse_check_common(struct consul_reader *r, json_t *check, struct endpoint_check *ret)
{
    return consul_read_member(r, check, "ID", ENDPOINT_CHECK_ID_MAX, &ret->id) ||
           consul_read_member(r, check, "CheckID", ENDPOINT_CHECK_ID_MAX, &ret->id) ||
           consul_read_member(r, check, "Name", ENDPOINT_CHECK_NAME_MAX, &ret->name) ||
           parse_clipped_text(r, check, "Notes", ENDPOINT_CHECK_NOTES_MAX, &ret->notes) ||
           parse_status(r, check, &ret->health);
}

/* Parses a TTL check, or a check that this host runs. */
static int parse_check(struct consul_reader *r, json_t *check, struct endpoint_check *ret)
{
    *ret = (struct endpoint_check){0};
    if (!json_is_object(check))
        return consul_refuse(r, "a check must be an object");
    if (consul_read_plan(r, check, &ret->plan) ||
        consul_read_duration(r, check, "TTL", &ret->ttl_ms) ||
        consul_read_duration(r, check, "DeregisterCriticalServiceAfter",
                             &ret->deregister_after_ms) ||
        parse_check_common(r, check, ret))
        return 1;
    if (ret->plan && ret->ttl_ms)
        return consul_refuse(r, "a check cannot both have a TTL and be run by the host");
    return ret->ttl_ms || ret->plan ? 0
                                    : consul_refuse(r, "a check needs a TTL, or an HTTP, TCP, "
                                                       "GRPC, Args or AliasService");
}

/* Consul's default ID: "service:ID", with a number appended if there are several checks. */
static struct bytes default_check_id(struct consul_reader *r, struct bytes service, size_t i,
                                     size_t n)
{
    const char *id =
        n > 1 ? arena_printf(r->mem, "service:" BYTES_FMT ":%zu", BYTES_ARG(service), i + 1)
              : arena_printf(r->mem, "service:" BYTES_FMT, BYTES_ARG(service));

    return bytes_str(id);
}

/* A single unnamed TTL check is stored in the registration's own fields instead of as a list. */
static void put_checks(struct register_endpoint *ret, const struct endpoint_check *checks, size_t n)
{
    bool plain =
        n == 1 && !checks->id.len && !checks->name.len && !checks->notes.len && !checks->plan;

    if (plain) {
        ret->ttl_ms = checks->ttl_ms;
        ret->deregister_after_ms = checks->deregister_after_ms;
        ret->health = checks->health;
        ret->keep_on_expiry = true;
        return;
    }
    ret->checks = checks;
    ret->checks_n = (uint32_t)n;
}

/* Clients send {} for "no check". */
static bool is_nonempty_check(const json_t *check)
{
    return !json_is_object(check) || json_object_size(check) > 0;
}

/* Collects `Check`, then the items of `Checks`. Returns 1 on error. */
static int list_checks(struct consul_reader *r, json_t *object, json_t ***ret, size_t *ret_n)
{
    json_t *single = consul_get_field(object, "Check"), *list = consul_get_field(object, "Checks");
    size_t n = 0;

    *ret = NULL;
    *ret_n = 0;
    if (list && !json_is_array(list))
        return consul_refuse(r, "Checks must be a list");
    if (json_array_size(list) + (single != NULL) > REGISTER_ENDPOINT_CHECKS_MAX_ITEMS)
        return consul_refuse(r, "a service can have at most 16 checks");
    json_t **all = arena_array(r->mem, REGISTER_ENDPOINT_CHECKS_MAX_ITEMS, sizeof(json_t *));

    if (single && is_nonempty_check(single))
        all[n++] = single;
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (is_nonempty_check(json_array_get(list, i)))
            all[n++] = json_array_get(list, i);
    }
    *ret = all;
    *ret_n = n;
    return 0;
}

static int parse_checks(struct consul_reader *r, json_t *service, struct register_endpoint *ret)
{
    json_t **all;
    size_t n;

    if (list_checks(r, service, &all, &n))
        return 1;
    struct endpoint_check *checks = arena_array(r->mem, n, sizeof(*checks));

    for (size_t i = 0; i < n; i++) {
        if (parse_check(r, all[i], &checks[i]))
            return 1;
    }
    if (n)
        put_checks(ret, checks, n);
    for (size_t i = 0; i < ret->checks_n; i++) {
        if (!checks[i].id.len)
            checks[i].id = default_check_id(r, ret->name, i, n);
    }
    return 0;
}

static int refuse_unsupported(struct consul_reader *r, json_t *service)
{
    static const char *const others[] = {"Proxy", "Connect", "Namespace", "Partition",
                                         "SocketPath"};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        json_t *other = consul_get_field(service, others[i]);

        const char *text = json_string_value(other);

        if (other && (!text || (text[0] && strcmp(text, "default") != 0)))
            return consul_refuse(
                r, "proxies, connect, namespaces, partitions and sockets are not supported");
    }
    return 0;
}

static int parse_attributes(struct consul_reader *r, json_t *service, struct register_endpoint *ret)
{
    json_t *tags = consul_get_field(service, "Tags"), *meta = consul_get_field(service, "Meta");
    json_t *port = consul_get_field(service, "Port");

    return (tags && parse_tags(r, tags, ret)) || (meta && parse_meta(r, meta, ret)) ||
           (port && parse_port(r, port, ret)) || consul_read_traits(r, service, ret);
}

static int parse_service(struct consul_reader *r, json_t *service, struct register_endpoint *ret)
{
    if (!json_is_object(service))
        return consul_refuse(r, "the body is not a JSON object");
    if (consul_read_member(r, service, "Name", REGISTER_ENDPOINT_SERVICE_MAX, &ret->service) ||
        consul_read_member(r, service, "ID", REGISTER_ENDPOINT_NAME_MAX, &ret->name) ||
        consul_read_member(r, service, "Address", REGISTER_ENDPOINT_ADDR_MAX, &ret->addr) ||
        refuse_unsupported(r, service))
        return 1;
    if (!ret->service.len)
        return consul_refuse(r, "a service needs a Name");
    if (!ret->name.len)
        ret->name = ret->service; /* as in Consul, the ID defaults to the name */
    return parse_attributes(r, service, ret) || parse_checks(r, service, ret);
}

int consul_read_service(struct register_endpoint *ret, struct bytes body, struct arena *mem,
                        const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct register_endpoint){0};
    if (!json)
        return 1;
    int bad = parse_service(&r, json, ret);

    json_decref(json);
    *why = r.why;
    return bad;
}

static int parse_report(struct consul_reader *r, json_t *report, struct report_endpoint *ret)
{
    struct bytes output = {0};

    if (!json_is_object(report))
        return consul_refuse(r, "the body is not a JSON object");
    if (!consul_get_field(report, "Status"))
        return consul_refuse(r, "a Status is needed: passing, warning or critical");
    if (parse_status(r, report, &ret->health) ||
        consul_read_member(r, report, "Output", CONSUL_BODY_MAX, &output))
        return 1;
    ret->output = wire_text_clip(output, REPORT_ENDPOINT_OUTPUT_MAX);
    return 0;
}

int consul_read_report(struct report_endpoint *ret, struct bytes body, struct arena *mem,
                       const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct report_endpoint){0};
    if (!json)
        return 1;
    int bad = parse_report(&r, json, ret);

    json_decref(json);
    *why = r.why;
    return bad;
}

/* ---- the catalog ---- */

static int parse_entry_service(struct consul_reader *r, json_t *service,
                               struct register_endpoint *ret)
{
    if (!json_is_object(service))
        return consul_refuse(r, "Service must be an object");
    if (consul_read_member(r, service, "Service", REGISTER_ENDPOINT_SERVICE_MAX, &ret->service) ||
        consul_read_member(r, service, "ID", REGISTER_ENDPOINT_NAME_MAX, &ret->name) ||
        consul_read_member(r, service, "Address", REGISTER_ENDPOINT_ADDR_MAX, &ret->addr) ||
        refuse_unsupported(r, service))
        return 1;
    if (!ret->service.len)
        return consul_refuse(r, "a service needs its name, as Service");
    if (!ret->name.len)
        ret->name = ret->service;
    return parse_attributes(r, service, ret);
}

/* Parses a catalog check, whose status comes with the registration and is not reported later. Its ID defaults to its
 * name. */
static int parse_entry_check(struct consul_reader *r, json_t *check, struct bytes service,
                             struct endpoint_check *ret)
{
    struct bytes service_id = {0};

    if (!json_is_object(check))
        return consul_refuse(r, "a check must be an object");
    if (parse_check_common(r, check, ret) ||
        consul_read_member(r, check, "ServiceID", REGISTER_ENDPOINT_NAME_MAX, &service_id) ||
        parse_clipped_text(r, check, "Output", ENDPOINT_CHECK_OUTPUT_MAX, &ret->output))
        return 1;
    if (service_id.len && !bytes_equal(service_id, service))
        return consul_refuse(r, "a check must belong to the service that it is registered with");
    if (!ret->id.len)
        ret->id = ret->name;
    return 0;
}

static int parse_entry_checks(struct consul_reader *r, json_t *json, struct register_endpoint *ret)
{
    json_t **all;
    size_t n;

    if (list_checks(r, json, &all, &n))
        return 1;
    struct endpoint_check *checks = arena_array(r->mem, n, sizeof(*checks));

    for (size_t i = 0; i < n; i++) {
        if (parse_entry_check(r, all[i], ret->name, &checks[i]))
            return 1;
        if (!checks[i].id.len)
            checks[i].id = default_check_id(r, ret->name, i, n);
    }
    ret->checks = checks;
    ret->checks_n = (uint32_t)n;
    ret->append_checks = true;
    return 0;
}

static int parse_node(struct consul_reader *r, json_t *json, struct consul_entry *ret)
{
    if (!json_is_object(json))
        return consul_refuse(r, "the body is not a JSON object");
    if (consul_read_member(r, json, "Node", PAIR_VALUE_MAX, &ret->node) ||
        consul_read_member(r, json, "Address", REGISTER_ENDPOINT_ADDR_MAX, &ret->address) ||
        refuse_unsupported(r, json))
        return 1;
    return ret->node.len ? 0 : consul_refuse(r, "a Node is needed");
}

static int parse_entry(struct consul_reader *r, json_t *json, struct consul_entry *ret)
{
    json_t *meta;

    json_t *service = consul_get_field(json, "Service");

    if (parse_node(r, json, ret) || (service && parse_entry_service(r, service, &ret->service)))
        return 1;
    struct register_endpoint host = {0};

    meta = consul_get_field(json, "NodeMeta");
    if (meta && parse_meta(r, meta, &host))
        return 1;
    ret->meta = host.meta;
    ret->meta_n = host.meta_n;
    if (service)
        return parse_entry_checks(r, json, &ret->service);
    if (consul_get_field(json, "Check") || json_array_size(consul_get_field(json, "Checks")))
        return consul_refuse(r, "node checks are not supported: include the check's Service");
    return 0;
}

static int parse_deregister(struct consul_reader *r, json_t *json, struct consul_entry *ret)
{
    struct bytes check = {0};

    if (parse_node(r, json, ret) ||
        consul_read_member(r, json, "ServiceID", REGISTER_ENDPOINT_NAME_MAX, &ret->service.name) ||
        consul_read_member(r, json, "CheckID", REGISTER_ENDPOINT_NAME_MAX, &check))
        return 1;
    return check.len ? consul_refuse(r, "a check is removed with its service: give its ServiceID")
                     : 0;
}

static int parse_agent_check(struct consul_reader *r, json_t *json, struct check_endpoint *ret)
{
    struct endpoint_check check;

    if (parse_check(r, json, &check) ||
        consul_read_member(r, json, "ServiceID", CHECK_ENDPOINT_NAME_MAX, &ret->name))
        return 1;
    if (!check.name.len && !check.id.len)
        return consul_refuse(r, "a check needs a Name");
    ret->check = check.id.len ? check.id : check.name;
    ret->label = check.name;
    ret->notes = check.notes;
    ret->ttl_ms = check.ttl_ms;
    ret->plan = check.plan;
    ret->deregister_after_ms = check.deregister_after_ms;
    ret->health = check.health;
    return 0;
}

static int finish_parsing(struct consul_reader *r, json_t *json, int bad, const char **why)
{
    json_decref(json);
    *why = r->why;
    return bad;
}

int consul_read_entry(struct consul_entry *ret, struct bytes body, struct arena *mem,
                      const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct consul_entry){0};
    return json ? finish_parsing(&r, json, parse_entry(&r, json, ret), why) : 1;
}

int consul_read_deregister(struct consul_entry *ret, struct bytes body, struct arena *mem,
                           const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct consul_entry){0};
    return json ? finish_parsing(&r, json, parse_deregister(&r, json, ret), why) : 1;
}

int consul_read_check(struct check_endpoint *ret, struct bytes body, struct arena *mem,
                      const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct check_endpoint){0};
    return json ? finish_parsing(&r, json, parse_agent_check(&r, json, ret), why) : 1;
}
