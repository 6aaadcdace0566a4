#include "core/control/requests/why_output.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/check_text.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/requests/lines.h"
#include "lib/base/mem.h"

struct source {
    struct ulid instance, node;
    struct bytes node_name;
    uint64_t query_id; /* correlation id of the request in flight, or 0 */
};

struct why_wait {
    struct why_wait *next;
    uint64_t route, correlation;
    kith_time deadline_us;
    struct lines lines;
    struct source sources[WHY_OUTPUT_INSTANCES];
    uint32_t sources_n, pending;
};

static void wait_free(struct why_wait *w)
{
    lines_deinit(&w->lines);
    mem_free(w);
}

void why_output_deinit(struct why_waits *waits)
{
    for (struct why_wait *w; (w = waits->first) != NULL; wait_free(w))
        waits->first = w->next;
}

/* ---- lines ---- */

/* Adds the output of the newest failed check that printed anything. */
static void add_output(struct why_wait *w, const struct source *s,
                       const struct check_record *records, uint32_t count)
{
    for (const struct check_record *r = records; count > 0; r++, count--) {
        if (r->ok || check_text_result(r->output, 1).len == r->output.len)
            continue;
        lines_add(&w->lines, "last failed %s check of %s: " BYTES_FMT, check_role_name(r->role),
                  ulid_text(&s->instance).s, BYTES_ARG(r->output));
        return;
    }
}

static void add_missing(struct why_wait *w, const struct source *s, const char *why)
{
    lines_add(&w->lines, "the check output of %s is on " BYTES_FMT ", %s",
              ulid_text(&s->instance).s, BYTES_ARG(s->node_name), why);
}

static void respond_and_free(struct why_wait *w, struct turn *t)
{
    struct buf out = {0};

    for (uint32_t k = 0; k < w->sources_n; k++) {
        if (w->sources[k].query_id)
            add_missing(w, &w->sources[k], "which did not respond in time");
    }
    why_encode(&out, &(struct why){.lines = w->lines.items, .lines_n = w->lines.count});
    reply_to_origin(t, w->route, w->correlation, /* forwarded= */ false, WIRE_WHY, &out);
    buf_deinit(&out);
    wait_free(w);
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
                           struct source *s, struct bytes uri)
{
    struct ulid_text id = ulid_text(&s->instance);
    struct buf inner = {0}, out = {0};

    get_health_encode(&inner, &(struct get_health){.of = bytes_str(id.s)});
    forward_encode(&out, &(struct forward){.kind = WIRE_GET_HEALTH,
                                           .payload = buf_bytes(&inner),
                                           .principal_kind = in->who.kind});
    /* Shares the id space of host_query.h, whose requests also get `forwarded` responses. */
    s->query_id = ++c->reads.last_id;
    post_send(t->post, t->out, uri, WIRE_FORWARD, buf_bytes(&out), s->query_id);
    buf_deinit(&inner);
    buf_deinit(&out);
}

static void add_source(struct control *c, struct turn *t, const struct incoming *in,
                       struct why_wait *w, const struct instance *i)
{
    const struct catalog *cat = &c->context.catalog;
    const struct local *local = local_find(&c->locals, instance_id(i));
    const struct member *host = members_get(cat->members, instance_node(i));
    struct bytes uri = host ? member_uri(host, ADDR_ROLE_BULK) : (struct bytes){0};
    struct source *s = &w->sources[w->sources_n++];

    *s = (struct source){.instance = *instance_id(i),
                         .node = *instance_node(i),
                         .node_name = arena_bytes(&w->lines.mem, node_name(cat, instance_node(i)))};
    if (local) {
        add_output(w, s, check_log_read(&local->results, &w->lines.mem), local->results.count);
    } else if (c->why_waits.count == WHY_OUTPUT_WAITS) {
        add_missing(w, s, "and too many requests for it are in flight: try again");
    } else if (uri.len && host->row && host->row->feature >= FEATURE_HEALTH &&
               !ulid_equal(&s->node, &c->context.self)) {
        request_report(c, t, in, s, uri);
        w->pending++;
    }
}

static void add_sources(struct control *c, struct turn *t, const struct incoming *in,
                        struct why_wait *w, const struct service *s)
{
    const struct catalog *cat = &c->context.catalog;
    const struct instance *i;
    uint32_t more = 0;

    INSTANCES_FOREACH (i, service_instances(s)) {
        if (!instance_is_placed(cat, i) || (instance_is_healthy(cat, i) && !i->young))
            continue;
        if (w->sources_n == WHY_OUTPUT_INSTANCES)
            more++;
        else if (may_have_output(c, t, i, &w->lines.mem))
            add_source(c, t, in, w, i);
    }
    if (more)
        lines_add(&w->lines, "`kith why INSTANCE` shows the check output of the other %u", more);
}

void why_output_respond(struct control *c, struct turn *t, const struct incoming *in,
                        const struct lines *lines, const struct service *s,
                        const struct instance *instance)
{
    const struct service *service = s ? s : instance->service;

    if (!service || !service->known || !check_text_may_read(in, service->row.name)) {
        lines_send(lines, t, in);
        return;
    }
    struct why_wait *w = mem_alloc(sizeof(*w));

    w->route = in->route;
    w->correlation = in->envelope->correlation;
    w->deadline_us = t->now_us + WHY_OUTPUT_TIMEOUT;
    for (uint32_t k = 0; k < lines->count; k++)
        lines_add(&w->lines, BYTES_FMT, BYTES_ARG(lines->items[k]));
    if (s)
        add_sources(c, t, in, w, s);
    else if (may_have_output(c, t, instance, &w->lines.mem))
        add_source(c, t, in, w, instance);
    if (!w->pending) {
        lines_send(&w->lines, t, in);
        wait_free(w);
        return;
    }
    w->next = c->why_waits.first;
    c->why_waits.first = w;
    c->why_waits.count++;
    c->context.dirty = true; /* there is a new deadline */
}

/* ---- responses ---- */

static void apply_report(struct why_wait *w, struct source *s, struct bytes payload)
{
    struct forwarded response;
    struct health_report report;
    struct wire_error err;

    if (forwarded_decode(&response, payload, &w->lines.mem, &err) == 0 &&
        response.kind == WIRE_HEALTH_REPORT &&
        health_report_decode(&report, response.payload, &w->lines.mem, &err) == 0)
        add_output(w, s, report.results, report.results_n);
    s->query_id = 0;
    w->pending--;
}

bool why_output_on_response(struct why_waits *waits, struct turn *t, const struct incoming *in)
{
    for (struct why_wait *w = waits->first; w; w = w->next) {
        for (struct source *s = w->sources; s < w->sources + w->sources_n; s++) {
            if (!s->query_id || s->query_id != in->envelope->correlation ||
                in->who.kind != PRINCIPAL_KIND_NODE || !ulid_equal(&in->who.id, &s->node))
                continue;
            apply_report(w, s, in->payload);
            (void)why_output_reconcile(waits, t);
            return true;
        }
    }
    return false;
}

kith_time why_output_reconcile(struct why_waits *waits, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (struct why_wait **link = &waits->first, *w; (w = *link) != NULL;) {
        if (w->pending && t->now_us < w->deadline_us) {
            at_us = kith_time_min(at_us, w->deadline_us);
            link = &w->next;
        } else {
            *link = w->next;
            waits->count--;
            respond_and_free(w, t);
        }
    }
    return at_us;
}
