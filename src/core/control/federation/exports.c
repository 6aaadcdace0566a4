#include "core/control/federation/exports.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/remote_calls.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/federation/egress_audit.h"
#include "core/control/federation/egress_policy.h"
#include "core/control/network/attachment.h"
#include "core/state/hash.h"

#include <stdlib.h>
#include <string.h>

#define META_PAIRS_MAX 64u /* Limit of meta pairs, as in proto/bridge.toml. */

static void add_registered_names(const struct endpoint_set *ep, struct lookup_changes *names)
{
    const struct sorted_list *all = &ep->registrations.by_service;
    const struct registration *r;

    for (struct sorted_list_pos pos = {0}; (r = sorted_list_at(all, pos)) != NULL;
         pos = sorted_list_next(all, pos))
        lookup_changes_add_name(names, registration_service(r));
}

static const struct service_spec *spec_of(const struct context *c, struct bytes name)
{
    const struct service *s = catalog_find(&c->catalog, name);

    return s ? serving_spec(&c->catalog, s) : NULL;
}

/* Collects the candidate names: all services if a pattern has a *, and otherwise the listed names and the services
 * that export themselves (spec->remote holds the settings for other clusters). */
static void collect_candidates(const struct endpoint_set *ep, const struct context *c,
                               const struct bridge *b, struct lookup_changes *names)
{
    const struct content *n;
    bool has_wildcard = false;

    names->enabled = true;
    for (uint32_t i = 0; i < b->row.exports_n; i++) {
        struct bytes pattern = b->row.exports[i];

        has_wildcard = has_wildcard || (pattern.len && pattern.data[pattern.len - 1] == '*');
        lookup_changes_add_name(names, pattern);
    }
    NAMES_FOREACH(n, &c->catalog)
    {
        const struct service_spec *spec = has_wildcard ? NULL : spec_of(c, content_key(n));

        if (has_wildcard || (spec && spec->remote.export_to_n))
            lookup_changes_add_name(names, content_key(n));
    }
    if (has_wildcard)
        add_registered_names(ep, names);
}

/* A canonical order: the lookup order, nearest first, differs between gateways. */
static int compare_endpoints(const void *a, const void *b)
{
    const struct remote_endpoint *x = a, *y = b;
    int order = ulid_compare(&x->node, &y->node);

    order = order ? order : ulid_compare(&x->instance, &y->instance);
    order = order ? order : (int)x->port - (int)y->port;
    return order ? order : bytes_compare(x->port_name, y->port_name);
}

/* Omits the mesh address, which is valid only on this host. */
static const struct pair *filter_public_meta(const struct pair *meta, uint32_t n, uint32_t *ret_n,
                                             struct arena *mem)
{
    struct pair *kept = arena_array(mem, n, sizeof(*kept));

    *ret_n = 0;
    for (uint32_t i = 0; i < n && *ret_n < META_PAIRS_MAX; i++) {
        if (!bytes_equal_str(meta[i].key, LOOKUP_META_MESH))
            kept[(*ret_n)++] = meta[i];
    }
    return kept;
}

static struct remote_endpoint to_remote_endpoint(const struct lookup_endpoint *e, struct arena *mem)
{
    struct remote_endpoint ret = {.instance = e->instance,
                                  .node = e->node,
                                  .node_name = e->node_name,
                                  .addr = e->addr,
                                  .port_name = e->port_name,
                                  .port = e->port,
                                  .weight = e->weight,
                                  .health = e->health,
                                  .own_tags = e->own_tags,
                                  .tags = e->tags,
                                  .tags_n = e->tags_n};

    ret.meta = filter_public_meta(e->meta, e->meta_n, &ret.meta_n, mem);
    return ret;
}

/* Halves the number of endpoints until the row fits, so that large meta does not prevent the export. */
static struct bytes encode_to_fit(struct remote_service *s, struct arena *mem)
{
    struct buf row = {0};

    remote_service_encode(&row, s);
    while (row.len > BRIDGE_ITEM_ROW_MAX && s->endpoints_n) {
        s->endpoints_n /= 2;
        buf_reset(&row);
        remote_service_encode(&row, s);
    }
    struct bytes copy = arena_bytes(mem, buf_bytes(&row));

    buf_deinit(&row);
    return copy;
}

/* A private address means nothing in another cluster, so a published port takes its place if there is one. */
static void replace_private_address(struct remote_endpoint *e, const struct context *c,
                                    const struct service_spec *spec)
{
    const struct member *m = members_get(c->catalog.members, &e->node);

    for (uint32_t i = 0; m && m->row && spec && i < spec->network.publish_n; i++) {
        const struct published_port *p = &spec->network.publish[i];

        if (p->port && p->protocol == PORT_PROTOCOL_TCP &&
            (!p->address.len || bytes_equal(p->address, m->row->host)) &&
            e->port >= p->container_port && e->port - p->container_port <= p->extra_ports) {
            e->addr = m->row->host;
            e->port = (uint16_t)(p->port + e->port - p->container_port);
            return;
        }
    }
    e->gateway_only = true;
}

static struct bytes make_row(const struct context *c, const struct bridge *to,
                             const struct lookup_service *from, const struct service_spec *spec,
                             struct arena *mem)
{
    struct arena scratch = {0};
    struct remote_endpoint *list = arena_array(&scratch, from->endpoints_n, sizeof(*list));
    struct remote_service s = {.tags = from->tags,
                               .tags_n = from->tags_n,
                               .endpoints = list,
                               .total = from->endpoints_n + from->failing_n,
                               .mesh = spec ? spec->mesh.kind : MESH_KIND_NONE,
                               .port = remote_calls_find_port(spec),
                               .private_network = spec_is_private(spec)};

    s.refuses_calls = (spec && spec->mesh.allow_n) ||
                      !bridge_role_allows(&c->rolebook, to->name, ACCESS_PERMISSION_WRITE,
                                          OBJECT_KIND_SERVICE, from->name);
    for (uint32_t i = 0; i < from->endpoints_n; i++) {
        if (!remote_calls_exports_endpoint(spec, &from->endpoints[i]))
            continue;
        struct remote_endpoint *e = &list[s.endpoints_n++];

        *e = to_remote_endpoint(&from->endpoints[i], &scratch);
        if (from->endpoints[i].tunneled)
            replace_private_address(e, c, spec);
    }
    if (s.endpoints_n)
        qsort(list, s.endpoints_n, sizeof(*list), compare_endpoints);
    if (s.endpoints_n > EXPORTS_ENDPOINTS_MAX)
        s.endpoints_n = EXPORTS_ENDPOINTS_MAX;
    s.meta = filter_public_meta(from->meta, from->meta_n, &s.meta_n, &scratch);
    struct bytes row = encode_to_fit(&s, mem);

    arena_deinit(&scratch);
    return row;
}

void exports_deinit(struct exports *e)
{
    arena_deinit(&e->mem);
    *e = (struct exports){0};
}

static void add_export(struct exports *ret, const struct export_permit *permit, struct bytes row)
{
    struct export *e = &ret->items[ret->items_n++];

    e->name = arena_bytes(&ret->mem, export_permit_name(permit));
    e->row = row;
    e->hash = hash64_pair(e->name, e->row);
    e->name_hash = hash64(e->name);
    ret->digest ^= e->hash;
}

static void add_withheld(struct exports *ret, struct bytes name, struct bytes rule)
{
    ret->withheld[ret->withheld_n] =
        (struct export_withheld){arena_bytes(&ret->mem, name), arena_bytes(&ret->mem, rule)};
    ret->withheld_texts[ret->withheld_n++] = bytes_str(
        arena_printf(&ret->mem, BYTES_FMT " (" BYTES_FMT ")", BYTES_ARG(name), BYTES_ARG(rule)));
}

void exports_build(struct exports *ret, const struct endpoint_set *ep, const struct context *c,
                   const struct bridge *b, const struct residency_row *rules)
{
    struct lookup_changes names = {0};
    struct lookup_service s;
    struct arena scratch = {0};
    struct changed_name *n;
    struct bytes rule;

    exports_deinit(ret);
    collect_candidates(ep, c, b, &names);
    ret->items = arena_array(&ret->mem, EXPORTS_MAX, sizeof(*ret->items));
    ret->withheld_texts = arena_array(&ret->mem, EXPORTS_MAX, sizeof(*ret->withheld_texts));
    ret->withheld = arena_array(&ret->mem, EXPORTS_MAX, sizeof(*ret->withheld));
    TREE_FOREACH (n, changed_names, &names.names) {
        const struct service_spec *spec = spec_of(c, n->name);
        const struct export_permit *permit =
            egress_permit_service(n->name, spec, b, rules, &rule, &scratch);

        if (ret->items_n == EXPORTS_MAX || ret->withheld_n == EXPORTS_MAX)
            break;
        bool exists = permit && discovery_find_service(ep, c, n->name, &s, &scratch);

        if (exists && bridge_role_allows(&c->rolebook, b->name, ACCESS_PERMISSION_SEE,
                                         OBJECT_KIND_SERVICE, n->name))
            add_export(ret, permit, make_row(c, b, &s, spec, &ret->mem));
        else if (exists)
            add_withheld(ret, n->name, bytes_str(EGRESS_AUDIT_ROLE));
        else if (rule.len)
            add_withheld(ret, n->name, rule);
        arena_reset(&scratch);
    }
    arena_deinit(&scratch);
    lookup_changes_deinit(&names);
}

struct export_record exports_explain(const struct endpoint_set *ep, const struct context *c,
                                     const struct bridge *b, const struct residency_row *rules,
                                     struct bytes service, struct arena *mem)
{
    const struct service_spec *spec = spec_of(c, service);
    struct export_record ret = {0};
    struct lookup_service s;

    ret.allowed = egress_permit_service(service, spec, b, rules, &ret.rule, mem) != NULL;
    if (ret.allowed && discovery_find_service(ep, c, service, &s, mem)) {
        for (uint32_t i = 0; i < s.endpoints_n; i++)
            ret.endpoints_n += remote_calls_exports_endpoint(spec, &s.endpoints[i]);
    }
    return ret;
}

static bool has_hash(const struct bridge_sync_request *request, uint64_t hash)
{
    uint32_t i = 0;

    while (i < request->have_n && request->have[i] != hash)
        i++;
    return i < request->have_n;
}

void exports_diff(const struct exports *e, const struct bridge_sync_request *request,
                  struct bridge_sync_response *ret, struct arena *mem)
{
    struct bridge_item *items = arena_array(mem, e->items_n, sizeof(*items));
    uint64_t *names = arena_array(mem, e->items_n, sizeof(*names));
    size_t bytes = 0;

    *ret = (struct bridge_sync_response){
        .name_hashes = names, .name_hashes_n = e->items_n, .items = items};
    for (uint32_t i = 0; i < e->items_n; i++) {
        const struct export *x = &e->items[i];

        names[i] = x->name_hash;
        if (has_hash(request, x->hash) || (bytes && bytes + x->row.len > EXPORTS_FRAME_MAX))
            continue;
        bytes += x->row.len;
        items[ret->items_n++] = (struct bridge_item){.name = x->name, .row = x->row};
    }
}
