#include "core/control/requests/why_output.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/check_text.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/requests/text_reply.h"
#include "lib/base/mem.h"

struct output_source {
    struct ulid instance, node;
    struct bytes node_name;
    uint64_t query_id; /* correlation id of the request in flight, or 0 */
};

struct why_request {
    struct why_request *next;
    uint64_t route, correlation;
    kith_time deadline_us;
    struct text_reply lines;
    struct output_source sources[WHY_OUTPUT_INSTANCES_MAX];
    uint32_t sources_n, pending;
};

static void free_request(struct why_request *req)
{
    text_reply_deinit(&req->lines);
    mem_free(req);
}

void why_output_deinit(struct why_requests *requests)
{
    for (struct why_request *req; (req = requests->first) != NULL; free_request(req))
        requests->first = req->next;
}

/* ---- lines ---- */

/* Adds the output of the newest failed check that printed anything. */
static void add_output(struct why_request *req, const struct output_source *s,
                       const struct check_record *records, uint32_t count)
{
    for (const struct check_record *r = records; count > 0; r++, count--) {
        if (r->ok || check_text_result(r->output, 1).len == r->output.len)
            continue;
        text_reply_add(&req->lines, "last failed %s check of %s: " BYTES_FMT,
                       check_role_name(r->role), ulid_text(&s->instance).s, BYTES_ARG(r->output));
        return;
    }
}

static void add_missing(struct why_request *req, const struct output_source *s, const char *why)
{
    text_reply_add(&req->lines, "the check output of %s is on " BYTES_FMT ", %s",
                   ulid_text(&s->instance).s, BYTES_ARG(s->node_name), why);
}

static void respond_and_free(struct why_request *req, struct turn *t)
{
    struct buf out = {0};

    for (uint32_t k = 0; k < req->sources_n; k++) {
        if (req->sources[k].query_id)
            add_missing(req, &req->sources[k], "which did not respond in time");
    }
    why_encode(&out, &(struct why){.lines = req->lines.lines, .lines_n = req->lines.count});
    reply_to_origin(t, req->route, req->correlation, /* forwarded= */ false, WIRE_WHY, &out);
    buf_deinit(&out);
    free_request(req);
}

/* ---- requests ---- */

static bool is_exec_check(const struct check_spec *check)
{
    return check && check->kind == CHECK_KIND_EXEC;
}

static bool may_have_output(struct control *c, struct turn *t, const struct instance *i,
                            struct arena *mem)
{
    const struct catalog *cat = &c->context.catalog;

    if (!i->service || !node_is_alive(cat, instance_node(i)))
        return false;
    const struct service_spec *spec =
        version_spec(t->state, &i->service->id, instance_spec(i), mem);

    return spec && (is_exec_check(&spec->check) || is_exec_check(spec->startup) ||
                    is_exec_check(spec->liveness));
}

static void request_report(struct control *c, struct turn *t, const struct incoming *in,
                           struct output_source *s, struct bytes uri)
{
    struct ulid_text id = ulid_text(&s->instance);
    struct buf inner = {0}, out = {0};

    get_health_encode(&inner, &(struct get_health){.subject = bytes_str(id.s)});
    forward_encode(&out, &(struct forward){.kind = WIRE_GET_HEALTH,
                                           .payload = buf_bytes(&inner),
                                           .principal_kind = in->who.kind});
    /* Shares the id space of host_query.h, whose requests also get `forwarded` responses. */
    s->query_id = ++c->pending_reads.last_id;
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), s->query_id);
    buf_deinit(&inner);
    buf_deinit(&out);
}

static void add_source(struct control *c, struct turn *t, const struct incoming *in,
                       struct why_request *req, const struct instance *i)
{
    const struct catalog *cat = &c->context.catalog;
    const struct local_instance *local = local_instance_find(&c->local_instances, instance_id(i));
    const struct member *host = members_get(cat->members, instance_node(i));
    struct bytes uri = host ? member_uri(host, ADDR_ROLE_BULK) : (struct bytes){0};
    struct output_source *s = &req->sources[req->sources_n++];

    *s = (struct output_source){.instance = *instance_id(i),
                                .node = *instance_node(i),
                                .node_name =
                                    arena_bytes(&req->lines.mem, node_name(cat, instance_node(i)))};
    if (local) {
        add_output(req, s, check_log_read(&local->check_log, &req->lines.mem),
                   local->check_log.count);
    } else if (c->why_requests.count == WHY_OUTPUT_REQUESTS_MAX) {
        add_missing(req, s, "and too many requests for it are in flight: try again");
    } else if (uri.len && host->row && host->row->feature_level >= FEATURE_HEALTH &&
               !ulid_equal(&s->node, &c->context.self)) {
        request_report(c, t, in, s, uri);
        req->pending++;
    }
}

static void add_sources(struct control *c, struct turn *t, const struct incoming *in,
                        struct why_request *req, const struct service *s)
{
    const struct catalog *cat = &c->context.catalog;
    const struct instance *i;
    uint32_t more = 0;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_placed(cat, i) || (instance_is_healthy(cat, i) && !i->warming_up))
            continue;
        if (req->sources_n == WHY_OUTPUT_INSTANCES_MAX)
            more++;
        else if (may_have_output(c, t, i, &req->lines.mem))
            add_source(c, t, in, req, i);
    }
    if (more)
        text_reply_add(&req->lines, "`kith why INSTANCE` shows the check output of the other %u",
                       more);
}

void why_output_respond(struct control *c, struct turn *t, const struct incoming *in,
                        const struct text_reply *lines, const struct service *s,
                        const struct instance *instance)
{
    const struct service *service = s ? s : instance->service;

    if (!service || !service->has_row || !check_text_may_read(in, service->row.name)) {
        text_reply_send(lines, t, in);
        return;
    }
    struct why_request *req = mem_alloc(sizeof(*req));

    req->route = in->route;
    req->correlation = in->envelope->correlation;
    req->deadline_us = t->now_us + WHY_OUTPUT_TIMEOUT;
    for (uint32_t k = 0; k < lines->count; k++)
        text_reply_add(&req->lines, BYTES_FMT, BYTES_ARG(lines->lines[k]));
    if (s)
        add_sources(c, t, in, req, s);
    else if (may_have_output(c, t, instance, &req->lines.mem))
        add_source(c, t, in, req, instance);
    if (!req->pending) {
        text_reply_send(&req->lines, t, in);
        free_request(req);
        return;
    }
    req->next = c->why_requests.first;
    c->why_requests.first = req;
    c->why_requests.count++;
    c->context.dirty = true; /* there is a new deadline */
}

/* ---- responses ---- */

static void apply_report(struct why_request *req, struct output_source *s, struct bytes payload)
{
    struct forwarded response;
    struct health_report report;
    struct wire_error err;

    if (forwarded_decode(&response, payload, &req->lines.mem, &err) == 0 &&
        response.kind == WIRE_HEALTH_REPORT &&
        health_report_decode(&report, response.payload, &req->lines.mem, &err) == 0)
        add_output(req, s, report.results, report.results_n);
    s->query_id = 0;
    req->pending--;
}

bool why_output_on_response(struct why_requests *requests, struct turn *t,
                            const struct incoming *in)
{
    for (struct why_request *req = requests->first; req; req = req->next) {
        for (struct output_source *s = req->sources; s < req->sources + req->sources_n; s++) {
            if (!s->query_id || s->query_id != in->envelope->correlation ||
                in->who.kind != PRINCIPAL_KIND_NODE || !ulid_equal(&in->who.id, &s->node))
                continue;
            apply_report(req, s, in->payload);
            (void)why_output_reconcile(requests, t);
            return true;
        }
    }
    return false;
}

kith_time why_output_reconcile(struct why_requests *requests, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (struct why_request **link = &requests->first, *req; (req = *link) != NULL;) {
        if (req->pending && t->now_us < req->deadline_us) {
            at_us = kith_time_min(at_us, req->deadline_us);
            link = &req->next;
        } else {
            *link = req->next;
            requests->count--;
            respond_and_free(req, t);
        }
    }
    return at_us;
}
