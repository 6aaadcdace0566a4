/* Consul's cluster-wide reads: /v1/catalog and /v1/health. */
#include "api/consul/consul.h"
#include "api/consul/consul_local.h"
#include "api/consul/consul_params.h"
#include "api/consul/consul_peers.h"
#include "api/consul/consul_render.h"
#include "api/consul/traits.h"
#include "api/http/show.h"
#include "lib/base/json_writer.h"

#include <string.h>

/* Looks up the service that the path names; *ret is NULL if it is unknown. Returns false if the handler must return:
 * see exchange_await_change(). */
static bool begin_service_read(struct exchange *x, const struct dir_service **ret)
{
    struct directory *d = &x->hub->directory;

    /* The service "consul" consists of all members, unless a client registered that name. */
    bool members = bytes_equal_str(x->match.args[0], CONSUL_SERVICE_NAME) &&
                   !directory_read_service(d, x->match.args[0]);

    if (exchange_await_change(x, members ? &d->nodes : directory_resource(d, x->match.args[0])))
        return false;
    *ret = directory_read_service(d, x->match.args[0]);
    if (!*ret && bytes_equal_str(x->match.args[0], CONSUL_SERVICE_NAME))
        *ret = consul_members_service(x);
    return true;
}

/* Appends the instance's checks that match the filter. */
static void write_instance_checks(struct buf *out, struct exchange *x,
                                  const struct consul_instance *inst, const struct filter *filter)
{
    const struct endpoint_check *checks;
    uint32_t n = consul_get_checks(inst, &checks, &x->mem);

    for (uint32_t i = 0; i < n; i++) {
        size_t from = out->len;

        consul_write_service_check(out, inst, &checks[i], &x->mem);
        consul_apply_filter(out, from, from, filter);
    }
}

/* Appends the node's membership check (serfHealth) and its registered checks. */
static void write_node_checks(struct buf *out, const struct lookup_member *m, uint64_t index,
                              const struct filter *filter)
{
    size_t from = out->len;

    consul_write_serf_check(out, m, index);
    consul_apply_filter(out, from, from, filter);
    for (uint32_t i = 0; i < m->checks_n; i++) {
        from = out->len;
        consul_write_node_check(out, m, &m->checks[i], index);
        consul_apply_filter(out, from, from, filter);
    }
}

void consul_write_health_entry(struct buf *out, struct exchange *x,
                               const struct consul_instance *inst, const struct filter *filter)
{
    struct lookup_member m = consul_node_of(x->hub, inst);
    size_t from = out->len;

    /* The instance still responds although its host's daemon is dead. */
    if (m.state == MEMBER_STATE_DEAD && inst->endpoints->health != ENDPOINT_HEALTH_CRITICAL)
        m.restarting = true;
    json_open(out, '{');
    json_name(out, "Node");
    consul_write_node_in_dc(out, consul_datacenter(x->hub, inst->service), &m, inst->index);
    json_name(out, "Service");
    consul_write_service(out, x->hub, inst);
    json_name(out, "Checks");
    json_open(out, '[');
    /* External and remote nodes are not monitored. */
    if (!consul_is_external(inst) && !consul_cluster_of(inst->service).len)
        write_node_checks(out, &m, inst->index, NULL);
    write_instance_checks(out, x, inst, NULL);
    json_close(out, ']');
    json_close(out, '}');
    consul_apply_filter(out, from, from, filter);
}

/* Appends one instance to a list, if it matches the filter. */
typedef void instance_writer(struct buf *out, struct exchange *x,
                             const struct consul_instance *inst, const struct filter *filter);

static void list_instances(struct exchange *x, instance_writer *write,
                           const struct filter_selector *selectors)
{
    const struct dir_service *s;
    const struct consul_instance *instances = NULL;
    const struct filter *filter;

    if (consul_parse_filter(x, selectors, &filter) || !begin_service_read(x, &s))
        return;
    struct buf *out = response_json(x);
    uint32_t n = s ? consul_select_instances(x, s, &instances) : 0;

    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++)
        write(out, x, &instances[i], filter);
    json_close(out, ']');
}

static const struct filter_selector health_selectors[] = {
    {"Node.Address", FILTER_TEXT},
    {"Node.Datacenter", FILTER_TEXT},
    {"Node.ID", FILTER_TEXT},
    {"Node.Meta", FILTER_MAP},
    {"Node.Meta.*", FILTER_TEXT},
    {"Node.Node", FILTER_TEXT},
    {"Node.TaggedAddresses", FILTER_MAP},
    {"Node.TaggedAddresses.*", FILTER_TEXT},
    {"Service.Address", FILTER_TEXT},
    {"Service.EnableTagOverride", FILTER_BOOL},
    {"Service.ID", FILTER_TEXT},
    {"Service.Meta", FILTER_MAP},
    {"Service.Meta.*", FILTER_TEXT},
    {"Service.Port", FILTER_NUMBER},
    {"Service.Service", FILTER_TEXT},
    {"Service.TaggedAddresses", FILTER_MAP},
    {"Service.TaggedAddresses.*.Address", FILTER_TEXT},
    {"Service.TaggedAddresses.*.Port", FILTER_NUMBER},
    {"Service.Tags", FILTER_LIST},
    {"Service.Weights.Passing", FILTER_NUMBER},
    {"Service.Weights.Warning", FILTER_NUMBER},
    {"Checks", FILTER_LIST},
    {"Checks.CheckID", FILTER_TEXT},
    {"Checks.Name", FILTER_TEXT},
    {"Checks.Node", FILTER_TEXT},
    {"Checks.Notes", FILTER_TEXT},
    {"Checks.Output", FILTER_TEXT},
    {"Checks.ServiceID", FILTER_TEXT},
    {"Checks.ServiceName", FILTER_TEXT},
    {"Checks.ServiceTags", FILTER_LIST},
    {"Checks.Status", FILTER_TEXT},
    {NULL, FILTER_TEXT},
};

void consul_health_service(struct exchange *x)
{
    list_instances(x, consul_write_health_entry, health_selectors);
}

void consul_health_checks(struct exchange *x)
{
    list_instances(x, write_instance_checks, consul_check_selectors);
}

static void write_catalog_entry(struct buf *out, struct exchange *x,
                                const struct consul_instance *inst, const struct filter *filter)
{
    struct lookup_member m = consul_node_of(x->hub, inst);
    size_t from = out->len;
    struct ulid_text text;

    json_open(out, '{');
    consul_write_uuid(out, "ID", &m.id);
    json_put_text(out, "Node", m.name);
    json_put_text(out, "Address", m.host);
    json_put_text(out, "Datacenter", consul_datacenter(x->hub, inst->service));
    consul_write_addresses(out, m.host);
    show_pairs(out, "NodeMeta", m.tags, m.tags_n);
    json_put_text(out, "ServiceID", consul_instance_id(inst, &text));
    json_put_text(out, "ServiceName", consul_base_name(inst->service));
    consul_write_tags(out, "ServiceTags", inst);
    json_put_text(out, "ServiceAddress", inst->endpoints->addr);
    consul_write_meta(out, "ServiceMeta", inst);
    json_put_unsigned(out, "ServicePort", inst->endpoints->port);
    consul_write_weights(out, "ServiceWeights", inst);
    consul_write_traits(out, "Service", inst);
    consul_write_indexes(out, inst->index);
    json_close(out, '}');
    consul_apply_filter(out, from, from, filter);
}

static const struct filter_selector catalog_selectors[] = {
    {"Address", FILTER_TEXT},
    {"Datacenter", FILTER_TEXT},
    {"ID", FILTER_TEXT},
    {"Node", FILTER_TEXT},
    {"NodeMeta", FILTER_MAP},
    {"NodeMeta.*", FILTER_TEXT},
    {"ServiceAddress", FILTER_TEXT},
    {"ServiceEnableTagOverride", FILTER_BOOL},
    {"ServiceID", FILTER_TEXT},
    {"ServiceMeta", FILTER_MAP},
    {"ServiceMeta.*", FILTER_TEXT},
    {"ServiceName", FILTER_TEXT},
    {"ServicePort", FILTER_NUMBER},
    {"ServiceTaggedAddresses", FILTER_MAP},
    {"ServiceTaggedAddresses.*.Address", FILTER_TEXT},
    {"ServiceTaggedAddresses.*.Port", FILTER_NUMBER},
    {"ServiceTags", FILTER_LIST},
    {"ServiceWeights.Passing", FILTER_NUMBER},
    {"ServiceWeights.Warning", FILTER_NUMBER},
    {"TaggedAddresses", FILTER_MAP},
    {"TaggedAddresses.*", FILTER_TEXT},
    {NULL, FILTER_TEXT},
};

void consul_catalog_service(struct exchange *x)
{
    list_instances(x, write_catalog_entry, catalog_selectors);
}

/* `tags` is in the directory's format: consecutive NUL-terminated strings. */
static void write_tags(struct buf *out, struct bytes tags)
{
    size_t from = 0;

    json_open(out, '[');
    for (size_t i = 0; i < tags.len; i++) {
        if (tags.data[i] != '\0')
            continue;
        json_text(out, bytes_of(tags.data + from, i - from));
        from = i + 1;
    }
    json_close(out, ']');
}

/* True if the service has an instance on a node that matches the node-meta parameters. The service's fingerprint
 * lists its nodes in `parts`. */
static bool is_on_wanted_node(const struct exchange *x, const struct fingerprint *fp)
{
    if (!target_has(&x->target, "node-meta"))
        return fp->parts_n > 0;
    for (uint32_t i = 0; i < fp->parts_n; i++) {
        const struct dir_member *m = directory_member(&x->hub->directory, &fp->parts[i].node);

        if (m && consul_node_matches(x, &m->info))
            return true;
    }
    return false;
}

static void write_name(struct buf *out, struct bytes name, struct bytes tags)
{
    json_text(out, name);
    buf_byte(out, ':');
    write_tags(out, tags);
}

/* `tags` holds consecutive NUL-terminated strings. */
static bool contains_tag(struct bytes tags, struct bytes tag)
{
    size_t from = 0;

    for (size_t i = 0; i < tags.len; i++) {
        if (tags.data[i] != '\0')
            continue;
        if (bytes_equal(bytes_of(tags.data + from, i - from), tag))
            return true;
        from = i + 1;
    }
    return false;
}

/* Writes the service's name and the tags of its matching instances, or nothing if none matches. */
static void write_filtered_service(struct exchange *x, const struct dir_service *s)
{
    const struct filter *filter = x->work;
    struct buf scratch = {0}, tags = {0};
    struct consul_instance inst;
    uint32_t at = 0;
    bool matched = false;

    if (!bytes_equal(consul_cluster_of(s), consul_wanted_cluster(x)))
        return;
    while (consul_next_instance(s, &at, &inst)) {
        buf_reset(&scratch);
        write_catalog_entry(&scratch, x, &inst, filter);
        matched = matched || scratch.len;
        for (uint32_t i = 0; i < consul_tags_n(&inst) && scratch.len; i++) {
            struct bytes tag = consul_tag(&inst, i);

            if (!tag.len || contains_tag(buf_bytes(&tags), tag))
                continue;
            buf_append(&tags, tag.data, tag.len);
            buf_byte(&tags, '\0');
        }
    }
    if (matched)
        write_name(&x->response.body, consul_base_name(s), buf_bytes(&tags));
    buf_deinit(&scratch);
    buf_deinit(&tags);
}

/* An @ alone is not enough, because a local service's name may contain one. */
static bool is_remote_service(struct directory *d, struct bytes name)
{
    const struct dir_service *s =
        memchr(name.data, '@', name.len) ? directory_read_service(d, name) : NULL;

    return s && consul_cluster_of(s).len;
}

void consul_catalog_services(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    const struct filter *filter;

    if (consul_parse_filter(x, catalog_selectors, &filter) ||
        exchange_await_change(x, filter ? &d->any : &d->service_list))
        return;
    struct buf *out = response_json(x);

    json_open(out, '{');
    if (filter) {
        x->work = (void *)(uintptr_t)filter;
        exchange_write_services(x, /* node= */ NULL, write_filtered_service, '}');
        return;
    }
    struct bytes cluster = consul_wanted_cluster(x);

    if (cluster.len) {
        consul_write_remote_services(x, cluster, write_name);
        json_close(out, '}');
        return;
    }
    /* Consul lists its servers as the service "consul". Add it unless it is registered. */
    bool has_consul = false;

    for (const struct dir_name *n = directory_first_name(d); n; n = directory_next_name(n)) {
        const struct fingerprint *fp = n->fingerprint;

        has_consul = has_consul || bytes_equal_str(n->name, CONSUL_SERVICE_NAME);
        if (is_on_wanted_node(x, fp) && !is_remote_service(d, n->name) &&
            directory_permits(d, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE, n->name))
            write_name(out, n->name, bytes_of(fp->list_entry.data + 1, fp->list_entry.len - 1));
    }
    if (!has_consul)
        write_name(out, bytes_str(CONSUL_SERVICE_NAME), (struct bytes){0});
    json_close(out, '}');
}

static const struct filter_selector node_selectors[] = {
    {"Address", FILTER_TEXT},
    {"Datacenter", FILTER_TEXT},
    {"ID", FILTER_TEXT},
    {"Meta", FILTER_MAP},
    {"Meta.*", FILTER_TEXT},
    {"Node", FILTER_TEXT},
    {"TaggedAddresses", FILTER_MAP},
    {"TaggedAddresses.*", FILTER_TEXT},
    {NULL, FILTER_TEXT},
};

static void write_nodes(struct exchange *x, struct buf *out, const struct dir_member *first,
                        const struct filter *filter)
{
    struct directory *d = &x->hub->directory;

    for (const struct dir_member *m = first; m; m = directory_next_member(m)) {
        size_t from = out->len;
        bool hidden = m->info.external && !directory_external_host(d, m->info.name);

        if (hidden || m->info.state == MEMBER_STATE_LEFT || !consul_node_matches(x, &m->info) ||
            !directory_permits_node(d, m->info.name))
            continue;
        consul_write_node(out, x->hub, &m->info, d->nodes.index);
        consul_apply_filter(out, from, from, filter);
    }
}

/* Lists members first, then external nodes. */
void consul_catalog_nodes(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    const struct filter *filter;

    if (consul_parse_filter(x, node_selectors, &filter) || exchange_await_change(x, &d->nodes))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    write_nodes(x, out, directory_first_member(d), filter);
    write_nodes(x, out, directory_first_external(d), filter);
    json_close(out, ']');
}

/* Like begin_service_read(), for a node. A query for an unknown node blocks on the list of all nodes. */
static bool begin_node_read(struct exchange *x, const struct dir_member **ret)
{
    struct directory *d = &x->hub->directory;
    struct dir_member *m = directory_member_by_name(d, x->match.args[0]);

    if (!m)
        m = directory_external_host(d, x->match.args[0]);
    if (m && !directory_permits_node(d, m->info.name))
        m = NULL;
    *ret = m;
    return !exchange_await_change(x, m ? &m->resource : &d->nodes);
}

/* `m` may be an external node: a registered host that is not a member. */
static bool is_on_node(const struct consul_instance *inst, const struct lookup_member *m)
{
    if (m->external)
        return bytes_equal(consul_meta_of(inst, CONSUL_META_HOST), m->name);
    return ulid_equal(&inst->endpoints->node, &m->id) && !consul_is_external(inst);
}

/* Iterates over the instances of all services on a node. Start with the node's first service in *s, and 0 in *at. */
static bool next_instance_on(const struct dir_member *m, const struct dir_service **s, uint32_t *at,
                             struct consul_instance *ret)
{
    for (; *s; *s = directory_next_on(*s, &m->info.id), *at = 0) {
        while (consul_next_instance(*s, at, ret)) {
            consul_cap_index(ret, &m->resource);
            if (is_on_node(ret, &m->info))
                return true;
        }
    }
    return false;
}

void consul_health_node(struct exchange *x)
{
    const struct dir_member *m;
    const struct filter *filter;
    struct consul_instance inst;
    uint32_t at = 0;

    if (consul_parse_filter(x, consul_check_selectors, &filter) || !begin_node_read(x, &m))
        return;
    const struct dir_service *s = m ? directory_first_on(&x->hub->directory, &m->info.id) : NULL;
    struct buf *out = response_json(x);

    json_open(out, '[');
    if (m && !m->info.external) /* external nodes are not monitored */
        write_node_checks(out, &m->info, m->resource.index, filter);
    while (m && next_instance_on(m, &s, &at, &inst))
        write_instance_checks(out, x, &inst, filter);
    json_close(out, ']');
}

void consul_catalog_node(struct exchange *x)
{
    const struct dir_member *m;
    const struct filter *filter;
    struct consul_instance inst;
    struct ulid_text text;
    uint32_t at = 0;

    if (consul_parse_filter(x, consul_service_selectors, &filter) || !begin_node_read(x, &m))
        return;
    const struct dir_service *s = m ? directory_first_on(&x->hub->directory, &m->info.id) : NULL;
    struct buf *out = response_json(x);

    if (!m) {
        buf_str(out, "null"); /* as in Consul */
        return;
    }
    json_open(out, '{');
    json_name(out, "Node");
    consul_write_node(out, x->hub, &m->info, m->resource.index);
    json_name(out, "Services");
    json_open(out, '{');
    while (next_instance_on(m, &s, &at, &inst)) {
        size_t from = out->len;

        json_text(out, consul_instance_id(&inst, &text));
        buf_byte(out, ':');
        size_t object = out->len;

        consul_write_service(out, x->hub, &inst);
        consul_apply_filter(out, from, object, filter);
    }
    json_close(out, '}');
    json_close(out, '}');
}

/* Like consul_catalog_node(), with the services as an array. */
void consul_catalog_node_services(struct exchange *x)
{
    const struct dir_member *m;
    const struct filter *filter;
    struct consul_instance inst;
    uint32_t at = 0;

    if (consul_parse_filter(x, consul_service_selectors, &filter) || !begin_node_read(x, &m))
        return;
    const struct dir_service *s = m ? directory_first_on(&x->hub->directory, &m->info.id) : NULL;
    struct buf *out = response_json(x);

    json_open(out, '{');
    json_name(out, "Node");
    if (m)
        consul_write_node(out, x->hub, &m->info, m->resource.index);
    else
        buf_str(out, "null");
    json_name(out, "Services");
    json_open(out, '[');
    while (m && next_instance_on(m, &s, &at, &inst)) {
        size_t from = out->len;

        consul_write_service(out, x->hub, &inst);
        consul_apply_filter(out, from, from, filter);
    }
    json_close(out, ']');
    json_close(out, '}');
}
