#include "core/control/requests/health_request.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/check_text.h"
#include "core/control/control_internal.h"
#include "core/control/requests/find_instance.h"
#include "core/control/requests/score.h"

#include <stdlib.h>
#include <string.h>

struct report {
    struct score_sight by;
    struct score score;
    struct health_report says;
    struct health_item *items;
};

static void begin(struct report *r, enum health_subject kind, struct bytes name, size_t items_most)
{
    r->says.kind = kind;
    r->says.name = name;
    r->says.items = r->items = arena_array(r->by.mem, items_most + 1, sizeof(*r->items));
}

static void add_item(struct report *r, enum health_subject kind, struct bytes name,
                     struct score score)
{
    r->items[r->says.items_n++] = score_item(&score, kind, name);
}

/* Returns SERVICE/SLOT, which a follow-up request can use. */
static struct bytes name_of(const struct instance *i, struct arena *mem)
{
    struct slot slot = instance_slot(i);
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT "/",
               BYTES_ARG(i->service->known ? i->service->row.name : bytes_str("?")));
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
            score_counts(&r->by.context->catalog, i))
            add_item(r, HEALTH_SUBJECT_INSTANCE, name_of(i, r->by.mem), score_instance(&r->by, i));
    }
}

static void of_cluster(struct report *r)
{
    const struct catalog *c = &r->by.context->catalog;
    const struct service *s;

    begin(r, HEALTH_SUBJECT_CLUSTER, r->by.context->cluster_name,
          members_count(c->members) + c->services.count);
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->row && !m->forgotten && m->state != MEMBER_STATE_LEFT)
            add_item(r, HEALTH_SUBJECT_HOST, m->row->name, score_host(&r->by, m));
    }
    SERVICES_FOREACH(s, c)
    {
        if (service_kept(c, s))
            add_item(r, HEALTH_SUBJECT_SERVICE, s->row.name, score_service(&r->by, s));
    }
    r->score = score_cluster(&r->by, r->items, r->says.items_n);
}

static void of_service(struct report *r, const struct service *s)
{
    begin(r, HEALTH_SUBJECT_SERVICE, s->row.name, s->instances.count);
    add_instances(r, service_instances(s), NULL);
    r->score = score_service(&r->by, s);
}

static void of_host(struct report *r, const struct member *m)
{
    const struct catalog *c = &r->by.context->catalog;

    begin(r, HEALTH_SUBJECT_HOST, node_name(c, &m->id), c->instances.count);
    add_instances(r, &c->instances, &m->id);
    r->score = score_host(&r->by, m);
}

static void add_uptime(struct report *r, const struct local *here)
{
    static const kith_time windows_us[] = {5 * KITH_MIN, KITH_HOUR, 24 * KITH_HOUR,
                                           24 * KITH_HOUR * 7};
    const uint32_t n = sizeof(windows_us) / sizeof(windows_us[0]);
    struct uptime_info *all = arena_array(r->by.mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++) {
        struct uptime_share share = uptime_of(&here->uptime, windows_us[k], r->by.turn->now_us);

        all[k] = (struct uptime_info){.window_ms = (uint64_t)(windows_us[k] / KITH_MS),
                                      .observed_ms = (uint64_t)(share.observed_us / KITH_MS),
                                      .ready_ms = (uint64_t)(share.ready_us / KITH_MS)};
    }
    r->says.uptime = all;
    r->says.uptime_n = n;
}

/* `local` is NULL if the instance's host cannot be queried. The report then uses only the replicated rows. */
static void of_instance(struct report *r, const struct instance *i, const struct local *here)
{
    begin(r, HEALTH_SUBJECT_INSTANCE, name_of(i, r->by.mem), 0);
    r->score = score_instance(&r->by, i);
    if (!here)
        return;
    add_uptime(r, here);
    r->says.results = check_log_read(&here->results, r->by.mem);
    r->says.results_n = here->results.count;
}

static int worst_first(const void *a, const void *b)
{
    const struct health_item *x = a, *y = b;

    if (x->state != y->state)
        return x->state > y->state ? -1 : 1;
    if (x->score != y->score)
        return x->score < y->score ? -1 : 1;
    return x->kind != y->kind ? (int)x->kind - (int)y->kind : bytes_compare(x->name, y->name);
}

static void send_report(struct turn *t, const struct read_wait *w, struct report *r)
{
    struct health_report *says = &r->says;
    struct buf out = {0};

    qsort(r->items, says->items_n, sizeof(*r->items), worst_first);
    if (says->items_n > HEALTH_REPORT_ITEMS_MAX_ITEMS)
        says->more = says->items_n - HEALTH_REPORT_ITEMS_MAX_ITEMS;
    says->items_n -= says->more;
    says->state = r->score.state;
    says->score = r->score.points;
    says->parts = r->score.parts;
    says->parts_n = r->score.parts_n;
    health_report_encode(&out, says);
    reads_reply(t, w, WIRE_HEALTH_REPORT, buf_bytes(&out));
    buf_deinit(&out);
}

static bool can_be_asked(const struct context *c, const struct ulid *node)
{
    const struct member *m = members_get(c->catalog.members, node);

    return !ulid_equal(node, &c->self) && node_lives(&c->catalog, node) && m->row &&
           m->row->feature >= FEATURE_HEALTH;
}

/* Shorter than READS_TIMEOUT: no file is read, and `kith` should get the error before its own timeout. */
#define PATIENCE (4 * KITH_SEC)

/* Returns false if the request has been forwarded or failed instead. */
static bool look_for_instance(struct control *c, struct turn *t, const struct incoming *in,
                              struct read_wait *w, struct bytes what, struct report *r)
{
    const struct instance *i = find_instance(&c->context, what);

    w->hides_output = i && !check_text_may_read(in, i->service->row.name);
    if (i && !w->forwarded && can_be_asked(&c->context, instance_node(i))) {
        w->node = *instance_node(i);
        w->patience_us = PATIENCE;
        reads_hand_on(&c->reads, &c->context, t, in, w, WIRE_GET_HEALTH);
        return false;
    }
    if (i)
        of_instance(r, i, local_find(&c->locals, instance_id(i)));
    else if (memchr(what.data, '/', what.len))
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "%s",
                   find_instance_failure(&c->context, what, r->by.mem));
    else
        reads_fail(t, w, FAIL_CODE_NOT_FOUND, "there is no service, host or instance " BYTES_FMT,
                   BYTES_ARG(what));
    return i != NULL;
}

void health_request_answer(struct control *c, struct turn *t, const struct incoming *in,
                           bool forwarded)
{
    struct read_wait w = reads_begin(&c->reads, in, forwarded);
    struct arena mem = {0};
    struct report r = {.by = {&c->context, &c->endpoints, t, &mem}};
    struct get_health request;
    struct wire_error err;

    if (get_health_decode(&request, in->payload, &t->out->mem, &err)) {
        reads_fail(t, &w, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return;
    }
    const struct service *s = catalog_find(&c->context.catalog, request.of);
    const struct member *m = members_find(c->context.catalog.members, request.of);
    bool found = true;

    if (!request.of.len)
        of_cluster(&r);
    else if (s)
        of_service(&r, s);
    else if (m)
        of_host(&r, m);
    else
        found = look_for_instance(c, t, in, &w, request.of, &r);
    if (found)
        send_report(t, &w, &r);
    arena_deinit(&mem);
}
