#include "api/consul/consul_params.h"
#include "api/consul/consul_peers.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static int refuse_request(struct exchange *x, const char *text)
{
    response_error(x, 400, "bad_request", "%s", text);
    return 1;
}

/* Only the default namespace and partition exist. */
static bool is_default(struct bytes name)
{
    return !name.len || bytes_equal_str(name, "default");
}

int consul_validate_scope(struct exchange *x)
{
    const struct target *t = &x->target;
    struct bytes cluster = consul_wanted_cluster(x);

    if (cluster.len && !consul_route_to_cluster(x, cluster)) {
        response_error(x, 500, "not_found", "No path to datacenter");
        return 1;
    }
    if (!is_default(target_get(t, "ns")) || !is_default(target_get(t, "partition")))
        return refuse_request(x, "namespaces and partitions are not supported");
    if (target_flag(t, "stale") && target_flag(t, "consistent"))
        return refuse_request(x, "Cannot specify ?stale with ?consistent, conflicting semantics.");
    return 0;
}

static int check_common(struct exchange *x)
{
    struct bytes near = target_get(&x->target, "near");

    if (consul_validate_scope(x))
        return 1;
    if (near.len && !bytes_equal_str(near, "_agent") && !bytes_equal_str(near, x->hub->name))
        return refuse_request(x, "near: expected _agent; distances from other nodes are not known");
    return 0;
}

int consul_validate_query(struct exchange *x)
{
    if (target_has(&x->target, "filter"))
        return refuse_request(x, "this list does not support filters");
    return check_common(x);
}

const struct filter_selector consul_check_selectors[] = {
    {"CheckID", FILTER_TEXT},     {"Name", FILTER_TEXT},   {"Node", FILTER_TEXT},
    {"Notes", FILTER_TEXT},       {"Output", FILTER_TEXT}, {"ServiceID", FILTER_TEXT},
    {"ServiceName", FILTER_TEXT}, {"Status", FILTER_TEXT}, {"ServiceTags", FILTER_LIST},
    {NULL, FILTER_TEXT},
};

const struct filter_selector consul_service_selectors[] = {
    {"Address", FILTER_TEXT},
    {"EnableTagOverride", FILTER_BOOL},
    {"ID", FILTER_TEXT},
    {"Meta", FILTER_MAP},
    {"Meta.*", FILTER_TEXT},
    {"Port", FILTER_NUMBER},
    {"Service", FILTER_TEXT},
    {"TaggedAddresses", FILTER_MAP},
    {"TaggedAddresses.*.Address", FILTER_TEXT},
    {"TaggedAddresses.*.Port", FILTER_NUMBER},
    {"Tags", FILTER_LIST},
    {"Weights.Passing", FILTER_NUMBER},
    {"Weights.Warning", FILTER_NUMBER},
    {NULL, FILTER_TEXT},
};

int consul_parse_filter(struct exchange *x, const struct filter_selector *selectors,
                        const struct filter **ret)
{
    struct bytes text = target_get(&x->target, "filter");
    const char *why;

    *ret = NULL;
    if (check_common(x))
        return 1;
    if (!text.len || filter_parse(ret, text, selectors, &x->mem, &x->too_costly, &why) == 0)
        return 0;
    response_error(x, 400, "bad_request", "filter: %s", why);
    return 1;
}

void consul_apply_filter(struct buf *out, size_t from, size_t object, const struct filter *f)
{
    if (!f || out->len == object)
        return;
    object += out->data[object] == ',';
    json_t *json = json_loadb((const char *)out->data + object, out->len - object, 0, NULL);

    if (!json || !filter_matches(f, json))
        out->len = from;
    json_decref(json);
}

/* Tags are compared without regard to case, as Consul does. */
static bool is_same_tag(struct bytes a, struct bytes b)
{
    return a.len == b.len && strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

static bool has_tag(const struct consul_instance *inst, struct bytes tag)
{
    for (uint32_t i = 0; i < consul_tags_n(inst); i++) {
        if (is_same_tag(consul_tag(inst, i), tag))
            return true;
    }
    return false;
}

static bool has_pair(const struct lookup_member *m, struct bytes key, struct bytes value)
{
    for (uint32_t i = 0; i < m->tags_n; i++) {
        if (bytes_equal(m->tags[i].key, key) && bytes_equal(m->tags[i].value, value))
            return true;
    }
    return false;
}

bool consul_node_matches(const struct exchange *x, const struct lookup_member *m)
{
    struct bytes want;
    unsigned at = 0;

    while (target_next_value(&x->target, "node-meta", &at, &want)) {
        const uint8_t *colon = memchr(want.data, ':', want.len);
        size_t len = colon ? (size_t)(colon - want.data) : want.len;
        struct bytes value = colon ? bytes_of(colon + 1, want.len - len - 1) : (struct bytes){0};

        if (!has_pair(m, bytes_of(want.data, len), value))
            return false;
    }
    return true;
}

static bool is_selected(const struct exchange *x, const struct consul_instance *inst)
{
    struct lookup_member m = consul_node_of(x->hub, inst);
    struct bytes tag;
    unsigned at = 0;

    if (target_flag(&x->target, "passing") && inst->endpoints->health != ENDPOINT_HEALTH_PASSING)
        return false;
    while (target_next_value(&x->target, "tag", &at, &tag)) {
        if (tag.len && !has_tag(inst, tag))
            return false;
    }
    return consul_node_matches(x, &m);
}

static int compare_near(const void *a, const void *b)
{
    const struct consul_instance *x = a, *y = b;
    uint32_t i = x->endpoints->rtt_us, k = y->endpoints->rtt_us;

    if (i != k)
        return i < k ? -1 : 1;
    /* keep the sort stable */
    return x->endpoints < y->endpoints ? -1 : x->endpoints > y->endpoints;
}

void consul_sort_by_distance(struct consul_instance *instances, uint32_t n)
{
    if (n)
        qsort(instances, n, sizeof(*instances), compare_near);
}

uint32_t consul_select_instances(struct exchange *x, const struct dir_service *s,
                                 const struct consul_instance **ret)
{
    struct consul_instance *list = arena_array(&x->mem, s->info.endpoints_n, sizeof(*list));
    uint32_t count = 0, at = 0;

    while (consul_next_instance(s, &at, &list[count]))
        count += is_selected(x, &list[count]);
    x->response.no_cache = target_get(&x->target, "near").len > 0;
    if (x->response.no_cache)
        consul_sort_by_distance(list, count);
    *ret = list;
    return count;
}
