#include "api/v1/native.h"

#include "api/http/show.h"
#include "api/v1/native_request.h"
#include "formats/spec/service_write.h"
#include "lib/base/json_writer.h"

#include <stdlib.h>

/* If the request has filter or pagination parameters, parses the list in the response body and applies them. */
static void filter_response(struct exchange *x, const struct list_sort_key *key)
{
    const struct buf *body = &x->response.body;

    if (!list_filter_requested(x))
        return;
    x->response.no_cache = true; /* the response cache would lose the cursor header */
    native_respond_list(
        x, json_loadb((const char *)body->data, body->len, JSON_DECODE_ANY, /* error= */ NULL),
        key);
}

void native_members(struct exchange *x)
{
    struct directory *d = &x->hub->directory;

    if (target_flag(&x->target, "full")) {
        native_request(x, WIRE_GET_MEMBERS, &(struct get_members){.all = true}, native_list);
        return;
    }
    if (exchange_await_change(x, &d->nodes))
        return;
    show_members(response_json(x), d);
    filter_response(x, &(struct list_sort_key){.first = "id"});
}

static uint32_t count_failing(const struct dir_service *s)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < s->info.endpoints_n; i++)
        n += s->info.endpoints[i].health == ENDPOINT_HEALTH_CRITICAL;
    return n;
}

static json_t *strings_to_json(const struct bytes *list, uint32_t n)
{
    json_t *array = json_array();

    for (uint32_t i = 0; i < n; i++)
        json_array_append_new(array, json_stringn((const char *)list[i].data, list[i].len));
    return array;
}

/* Adds the endpoint counts, tags and index from the lookup file to a service's JSON object. */
static void add_endpoints(json_t *service, const struct dir_service *s)
{
    uint32_t bad = count_failing(s);

    json_object_set_new(service, "endpoints", json_integer(s->info.endpoints_n - bad));
    json_object_set_new(service, "failing", json_integer(bad));
    json_object_set_new(service, "tags", strings_to_json(s->info.tags, s->info.tags_n));
    json_object_set_new(service, "index", json_integer((json_int_t)s->index));
}

/* Counts registrations, not ports. The endpoints of one registration are adjacent. */
static uint32_t count_registrations(const struct dir_service *s)
{
    const struct lookup_endpoint *e = s->info.endpoints;
    uint32_t count = 0;

    for (uint32_t i = 0; i < s->info.endpoints_n; i++)
        count += e[i].registration.len > 0 &&
                 (i == 0 || !ulid_equal(&e[i].instance, &e[i - 1].instance));
    return count;
}

/* Builds the entry of a service that only has external registrations. */
static json_t *external_service_json(struct bytes name, json_int_t count)
{
    return json_pack("{s:o, s:I}", "name", json_stringn((const char *)name.data, name.len),
                     "registered", count);
}

/* Whether the service belongs to another cluster; see GET /bridges. */
static bool is_remote_service(const struct dir_service *s)
{
    uint32_t i = 0;

    while (i < s->info.meta_n && !bytes_equal_str(s->info.meta[i].key, LOOKUP_META_CLUSTER))
        i++;
    return i < s->info.meta_n;
}

/* Merges the services that Kith runs with the externally registered ones. */
static void show_all_services(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct directory *d = &x->hub->directory;
    json_t *items = native_decode_items(x, kind, payload), *by_name = json_object(), *item;
    size_t i;

    json_array_foreach(items, i, item)
        json_object_set(by_name, json_string_value(json_object_get(item, "name")), item);
    d->read_failed = false;
    for (const struct dir_service *s = items ? directory_first(d) : NULL; s;
         s = directory_next(s)) {
        item = json_object_getn(by_name, (const char *)s->name.data, s->name.len);
        if (!item && is_remote_service(s))
            continue;
        if (!item) {
            item = external_service_json(s->name, count_registrations(s));
            json_array_append_new(items, item);
        }
        add_endpoints(item, s);
    }
    json_decref(by_name);
    if (items)
        native_respond_list(x, items, &(struct list_sort_key){.first = "name"});
    if (d->read_failed)
        response_error(x, 503, "not_readable", "the lookup file of this host cannot be read");
}

void native_services(struct exchange *x)
{
    native_request(x, WIRE_GET_SERVICES, &(struct get_services){0}, show_all_services);
}

static void show_one_service(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct directory *d = &x->hub->directory;
    json_t *items = native_decode_items(x, kind, payload);
    json_t *item = json_incref(json_array_get(items, 0));

    d->read_failed = false;
    const struct dir_service *s = item ? directory_read_service(d, x->match.args[0]) : NULL;

    if (item && json_is_null(json_object_get(item, "id"))) {
        json_int_t count = json_integer_value(json_object_get(item, "registered"));

        json_decref(item);
        item = external_service_json(x->match.args[0], count);
    }
    if (s)
        add_endpoints(item, s);
    if (item)
        native_respond(x, 200, item);
    if (d->read_failed)
        response_error(x, 503, "not_readable", "the lookup file of this host cannot be read");
    json_decref(items);
}

void native_service(struct exchange *x)
{
    native_request(x, WIRE_GET_SERVICES, &(struct get_services){.service = x->match.args[0]},
                   show_one_service);
}

static void show_service_file(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct services all;
    struct wire_error err;

    response_text(x, "application/yaml; charset=utf-8", "");
    if (kind != WIRE_SERVICES || services_decode(&all, payload, &x->mem, &err))
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else if (!service_write_current(&x->response.body, &all))
        response_error(x, 404, "not_found",
                       "the service is only registered: it has no service file");
}

void native_service_file(struct exchange *x)
{
    native_request(x, WIRE_GET_SERVICES, &(struct get_services){.service = x->match.args[0]},
                   show_service_file);
}

/* ---- endpoints ---- */

static bool has_tag(const struct dir_service *s, const struct lookup_endpoint *e, struct bytes tag)
{
    const struct bytes *tags = e->own_tags ? e->tags : s->info.tags;
    uint32_t n = e->own_tags ? e->tags_n : s->info.tags_n;

    for (uint32_t i = 0; i < n; i++) {
        if (bytes_equal(tags[i], tag))
            return true;
    }
    return false;
}

static bool is_wanted(const struct exchange *x, const struct dir_service *s,
                      const struct lookup_endpoint *e)
{
    struct bytes tag;
    unsigned at = 0;

    if (target_flag(&x->target, "passing") && e->health == ENDPOINT_HEALTH_CRITICAL)
        return false;
    while (target_next_value(&x->target, "tag", &at, &tag)) {
        if (!has_tag(s, e, tag))
            return false;
    }
    return true;
}

static int compare_near(const void *a, const void *b)
{
    const struct lookup_endpoint *x = *(const struct lookup_endpoint *const *)a;
    const struct lookup_endpoint *y = *(const struct lookup_endpoint *const *)b;

    if (x->rtt_us != y->rtt_us)
        return x->rtt_us < y->rtt_us ? -1 : 1;
    return x < y ? -1 : x > y; /* keep the sort stable */
}

void native_endpoints(struct exchange *x)
{
    struct directory *d = &x->hub->directory;
    struct bytes name = x->match.args[0];
    uint32_t n = 0;

    if (exchange_await_change(x, directory_resource(d, name)))
        return;
    const struct dir_service *s = directory_read_service(d, name);

    if (!s) {
        response_error(x, 404, "not_found", "there is no service " BYTES_FMT, BYTES_ARG(name));
        /* Clients can block until the service exists. */
        x->response.resource = directory_resource(d, name);
        return;
    }
    const struct lookup_endpoint **list =
        arena_array(&x->mem, s->info.endpoints_n, sizeof(const struct lookup_endpoint *));

    for (uint32_t i = 0; i < s->info.endpoints_n; i++) {
        if (is_wanted(x, s, &s->info.endpoints[i]))
            list[n++] = &s->info.endpoints[i];
    }
    x->response.no_cache = target_flag(&x->target, "near");
    if (n && x->response.no_cache)
        qsort(list, n, sizeof(*list), compare_near);
    struct buf *out = response_json(x);

    json_open(out, '[');
    for (uint32_t i = 0; i < n; i++)
        show_endpoint(out, s, list[i]);
    json_close(out, ']');
    filter_response(x, x->response.no_cache
                           ? NULL
                           : &(struct list_sort_key){.first = "instance", .second = "port_name"});
}
