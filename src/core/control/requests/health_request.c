#include "core/control/requests/health_request.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/check_text.h"
#include "core/control/control_internal.h"
#include "core/control/requests/find_instance.h"
#include "core/control/requests/score.h"

#include <stdlib.h>
#include <string.h>

struct report {
    struct score_inputs inputs;
    struct score score;
    struct health_report response;
    struct health_item *items;
};

static void init_report(struct report *r, enum health_subject kind, struct bytes name,
                        size_t items_max)
{
    r->response.kind = kind;
    r->response.name = name;
    r->response.items = r->items = arena_array(r->inputs.mem, items_max + 1, sizeof(*r->items));
}

static void add_item(struct report *r, enum health_subject kind, struct bytes name,
                     struct score score)
{
    r->items[r->response.items_n++] = score_summarize(&score, kind, name);
}

/* Returns SERVICE/SLOT, which a follow-up request can use. */
static struct bytes format_instance_name(const struct instance *i, struct arena *mem)
{
    struct slot slot = instance_slot(i);
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT "/",
               BYTES_ARG(i->service->has_row ? i->service->row.name : bytes_str("?")));
    slot_print(&text, &slot);
    struct bytes name = arena_bytes(mem, buf_bytes(&text));

    buf_deinit(&text);
    return name;
}

/* Adds the instances that score_includes() selects. If `node` is not NULL, adds only those on that host. */
static void add_instances(struct report *r, const struct sorted_list *all, const struct ulid *node)
{
    const struct instance *i;

    INSTANCES_FOREACH (i, all) {
        if ((!node || ulid_equal(instance_node(i), node)) &&
            score_includes(&r->inputs.context->catalog, i))
            add_item(r, HEALTH_SUBJECT_INSTANCE, format_instance_name(i, r->inputs.mem),
                     score_instance(&r->inputs, i));
    }
}

static void report_cluster(struct report *r)
{
    const struct catalog *c = &r->inputs.context->catalog;
    const struct service *s;

    init_report(r, HEALTH_SUBJECT_CLUSTER, r->inputs.context->cluster_name,
                members_count(c->members) + c->services.count);
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->row && !m->forgotten && m->state != MEMBER_STATE_LEFT)
            add_item(r, HEALTH_SUBJECT_HOST, m->row->name, score_host(&r->inputs, m));
    }
    SERVICES_FOREACH(s, c)
    {
        if (service_exists(c, s))
            add_item(r, HEALTH_SUBJECT_SERVICE, s->row.name, score_service(&r->inputs, s));
    }
    r->score = score_cluster(&r->inputs, r->items, r->response.items_n);
}

static void report_service(struct report *r, const struct service *s)
{
    init_report(r, HEALTH_SUBJECT_SERVICE, s->row.name, s->instances.count);
    add_instances(r, service_instances(s), NULL);
    r->score = score_service(&r->inputs, s);
}

static void report_host(struct report *r, const struct member *m)
{
    const struct catalog *c = &r->inputs.context->catalog;

    init_report(r, HEALTH_SUBJECT_HOST, node_name(c, &m->id), c->instances.count);
    add_instances(r, &c->instances, &m->id);
    r->score = score_host(&r->inputs, m);
}

static void add_uptime(struct report *r, const struct local_instance *local)
{
    static const kith_time windows_us[] = {5 * KITH_MIN, KITH_HOUR, 24 * KITH_HOUR,
                                           24 * KITH_HOUR * 7};
    const uint32_t n = sizeof(windows_us) / sizeof(windows_us[0]);
    struct uptime_info *all = arena_array(r->inputs.mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++) {
        struct uptime_share share =
            uptime_of(&local->uptime, windows_us[k], r->inputs.turn->now_us);

        all[k] = (struct uptime_info){.window_ms = (uint64_t)(windows_us[k] / KITH_MS),
                                      .observed_ms = (uint64_t)(share.observed_us / KITH_MS),
                                      .ready_ms = (uint64_t)(share.ready_us / KITH_MS)};
    }
    r->response.uptime = all;
    r->response.uptime_n = n;
}

/* `local` is NULL if the instance's host cannot be queried. The report then uses only the replicated rows. */
static void report_instance(struct report *r, const struct instance *i,
                            const struct local_instance *local)
{
    init_report(r, HEALTH_SUBJECT_INSTANCE, format_instance_name(i, r->inputs.mem), 0);
    r->score = score_instance(&r->inputs, i);
    if (!local)
        return;
    add_uptime(r, local);
    r->response.results = check_log_read(&local->check_log, r->inputs.mem);
    r->response.results_n = local->check_log.count;
}

static int compare_worst_first(const void *a, const void *b)
{
    const struct health_item *x = a, *y = b;

    if (x->state != y->state)
        return x->state > y->state ? -1 : 1;
    if (x->score != y->score)
        return x->score < y->score ? -1 : 1;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : bytes_compare(x->name, y->name);
}

static void send_report(struct turn *t, const struct host_query *query, struct report *r)
{
    struct health_report *response = &r->response;
    struct buf out = {0};

    qsort(r->items, response->items_n, sizeof(*r->items), compare_worst_first);
    if (response->items_n > HEALTH_REPORT_ITEMS_MAX_ITEMS)
        response->omitted = response->items_n - HEALTH_REPORT_ITEMS_MAX_ITEMS;
    response->items_n -= response->omitted;
    response->state = r->score.state;
    response->score = r->score.points;
    response->parts = r->score.parts;
    response->parts_n = r->score.parts_n;
    health_report_encode(&out, response);
    host_query_reply(t, query, WIRE_HEALTH_REPORT, buf_bytes(&out));
    buf_deinit(&out);
}

static bool can_forward_to(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return !ulid_equal(node, &c->self) && node_is_alive(&c->catalog, node) && m->row &&
           m->row->feature_level >= FEATURE_HEALTH;
}

/* Shorter than HOST_QUERY_TIMEOUT: no file is read, and `kith` should get the error before its own timeout. */
#define HEALTH_FORWARD_TIMEOUT (4 * KITH_SEC)

/* Returns false if the request has been forwarded or failed instead. */
static bool report_or_forward(struct control *c, struct turn *t, const struct incoming *in,
                              struct host_query *query, struct bytes what, struct report *r)
{
    const struct instance *i = find_instance(&c->context, what);

    query->hides_output = i && !check_text_may_read(in, i->service->row.name);
    if (i && !query->forwarded && can_forward_to(&c->context, instance_node(i))) {
        query->node = *instance_node(i);
        query->timeout_us = HEALTH_FORWARD_TIMEOUT;
        host_query_forward(&c->pending_reads, &c->context, t, in, query, WIRE_GET_HEALTH);
        return false;
    }
    if (i)
        report_instance(r, i, local_instance_find(&c->local_instances, instance_id(i)));
    else if (memchr(what.data, '/', what.len))
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND, "%s",
                        find_instance_error_text(&c->context, what, r->inputs.mem));
    else
        host_query_fail(t, query, FAIL_CODE_NOT_FOUND,
                        "there is no service, host or instance " BYTES_FMT, BYTES_ARG(what));
    return i != NULL;
}

void handle_get_health(struct control *c, struct turn *t, const struct incoming *in, bool forwarded)
{
    struct host_query query = host_query_begin(&c->pending_reads, in, forwarded);
    struct arena mem = {0};
    struct get_health request;
    struct wire_error err;

    if (get_health_decode(&request, in->payload, &t->out->mem, &err)) {
        host_query_fail(t, &query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return;
    }
    struct report r = {.inputs = score_gather_inputs(&c->context, &c->endpoints, t, &mem)};
    const struct service *s = catalog_find(&c->context.catalog, request.subject);
    const struct member *m = members_find(c->context.catalog.members, request.subject);
    bool found = true;

    if (!request.subject.len)
        report_cluster(&r);
    else if (s)
        report_service(&r, s);
    else if (m)
        report_host(&r, m);
    else
        found = report_or_forward(c, t, in, &query, request.subject, &r);
    if (found)
        send_report(t, &query, &r);
    arena_deinit(&mem);
}
