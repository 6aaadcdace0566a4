#include "core/control/requests/log_list.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/requests/logs.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

#define OLDER_RELEASE "runs a release that cannot list former instances"

struct searched_host {
    struct ulid node;
    uint64_t query_id; /* correlation id of the query; 0 until sent */
    bool done;
};

/* One pending search. */
struct host_log_search {
    struct host_log_search *next;
    struct host_query client;
    enum principal_kind principal;
    struct arena mem;
    struct bytes payload; /* the encoded request */
    struct bytes service, slot, stack;
    struct ulid instance;
    struct searched_host *hosts;
    uint32_t hosts_n, queried_n, done_n;
    struct buf logs; /* array of struct log_info */
    struct pair missing[LOG_LIST_MISSING_MAX_ITEMS];
    uint32_t missing_hosts, omitted;
};

static void free_search(struct host_log_search *s)
{
    buf_deinit(&s->logs);
    arena_deinit(&s->mem);
    mem_free(s);
}

void log_searches_deinit(struct log_searches *l)
{
    for (struct host_log_search *s; (s = l->first) != NULL; free_search(s))
        l->first = s->next;
}

struct bytes log_list_parse_target(const struct context *c, struct bytes of, struct bytes *ret_slot,
                                   struct ulid *ret_instance)
{
    const uint8_t *slash = of.len ? memchr(of.data, '/', of.len) : NULL;
    struct bytes name = bytes_of(of.data, slash ? (size_t)(slash - of.data) : of.len);

    *ret_slot = slash ? bytes_of(slash + 1, of.len - name.len - 1) : (struct bytes){0};
    if (!slash && !catalog_resolve(&c->catalog, of) && ulid_parse(ret_instance, of) == 0)
        return (struct bytes){0};
    *ret_instance = (struct ulid){0};
    return logs_service_name(&c->catalog, name);
}

/* ---- results ---- */

static void add_missing(struct host_log_search *s, const struct context *c, const struct ulid *node,
                        const char *why)
{
    if (s->missing_hosts < LOG_LIST_MISSING_MAX_ITEMS)
        s->missing[s->missing_hosts] =
            (struct pair){arena_bytes(&s->mem, node_name(&c->catalog, node)), bytes_str(why)};
    s->missing_hosts++;
}

static void add_log(struct host_log_search *s, const struct context *c, const struct ulid *node,
                    struct log_info log)
{
    log.service = arena_bytes(&s->mem, log.service);
    log.slot = arena_bytes(&s->mem, log.slot);
    log.stack = arena_bytes(&s->mem, log.stack);
    log.node = *node;
    log.node_name = arena_bytes(&s->mem, node_name(&c->catalog, node));
    buf_append(&s->logs, &log, sizeof(log));
}

static struct searched_host *finish_host(struct host_log_search *s, struct context *c,
                                         uint64_t number, const struct ulid *node)
{
    for (struct searched_host *h = s->hosts; h < s->hosts + s->queried_n; h++) {
        if (h->done || h->query_id != number || !ulid_equal(&h->node, node))
            continue;
        h->done = true;
        s->done_n++;
        c->dirty = true;
        return h;
    }
    return NULL;
}

static void add_own_log(struct host_log_search *s, const struct context *c, struct log_info log)
{
    const struct instance *i = catalog_instance(&c->catalog, &c->self, &log.instance);
    struct buf slot = {0};

    if (i && !log.slot.len) { /* logs written by an earlier release lack the slot */
        struct slot of_row = instance_slot(i);

        slot_print(&slot, &of_row);
        log.slot = buf_bytes(&slot);
    }
    log.service = logs_owner(c, &log.instance, &log.service_id, log.service);
    if (!s->service.len ||
        (bytes_equal(log.service, s->service) && (!s->slot.len || bytes_equal(log.slot, s->slot)) &&
         logs_match_stack(&c->catalog, log.stack, s->service, s->stack)))
        add_log(s, c, &c->self, log);
    buf_deinit(&slot);
}

bool log_list_on_read(struct log_searches *l, struct context *c, const struct event_log_read *e)
{
    struct host_log_search *s = l->first;

    while (s && !finish_host(s, c, e->request, &c->self))
        s = s->next;
    for (uint32_t k = 0; s && k < e->logs_n; k++)
        add_own_log(s, c, e->logs[k]);
    return s != NULL;
}

/* Earlier releases refuse the request with various error codes. */
static const char *refusal_reason(const struct forwarded *response, struct arena *mem)
{
    struct failed failed;
    struct wire_error err;

    return response->kind == WIRE_FAILED && !failed_decode(&failed, response->payload, mem, &err) &&
                   failed.code == FAIL_CODE_BUSY
               ? "is busy"
               : OLDER_RELEASE;
}

bool log_list_on_response(struct log_searches *l, struct context *c, const struct incoming *in)
{
    struct host_log_search *s = in->who.kind == PRINCIPAL_KIND_NODE ? l->first : NULL;
    struct forwarded response = {0};
    struct log_list list = {0};
    struct arena mem = {0};
    struct wire_error err;

    while (s && !finish_host(s, c, in->envelope->correlation, &in->who.id))
        s = s->next;
    if (!s)
        return false;
    if (forwarded_decode(&response, in->payload, &mem, &err) || response.kind != WIRE_LOG_LIST ||
        log_list_decode(&list, response.payload, &mem, &err)) {
        add_missing(s, c, &in->who.id, refusal_reason(&response, &mem));
    } else {
        for (uint32_t k = 0; k < list.logs_n; k++)
            add_log(s, c, &in->who.id, list.logs[k]);
        s->omitted += list.omitted;
        if (list.missing_hosts)
            add_missing(s, c, &in->who.id, "did not respond in time");
    }
    arena_deinit(&mem);
    return true;
}

static int compare_newest_first(const void *a, const void *b)
{
    const struct log_info *x = a, *y = b;

    if (x->last_ms != y->last_ms)
        return x->last_ms < y->last_ms ? 1 : -1;
    return ulid_equal(&x->instance, &y->instance) ? ulid_compare(&x->node, &y->node)
                                                  : ulid_compare(&y->instance, &x->instance);
}

static void respond_with_list(struct host_log_search *s, const struct context *c, struct turn *t)
{
    uint32_t count = (uint32_t)(s->logs.len / sizeof(struct log_info));
    struct buf out = {0};

    for (uint32_t k = 0; k < s->hosts_n; k++) {
        if (!s->hosts[k].done)
            add_missing(s, c, &s->hosts[k].node, "did not respond in time");
    }
    if (count)
        qsort(s->logs.data, count, sizeof(struct log_info), compare_newest_first);
    struct log_list list = {
        .logs = (const void *)s->logs.data,
        .logs_n = count < LOG_LIST_LOGS_MAX_ITEMS ? count : LOG_LIST_LOGS_MAX_ITEMS,
        .missing = s->missing,
        .missing_n = s->missing_hosts < LOG_LIST_MISSING_MAX_ITEMS ? s->missing_hosts
                                                                   : LOG_LIST_MISSING_MAX_ITEMS,
        .missing_hosts = s->missing_hosts};

    list.omitted = s->omitted + count - list.logs_n;
    log_list_encode(&out, &list);
    host_query_reply(t, &s->client, WIRE_LOG_LIST, buf_bytes(&out));
    buf_deinit(&out);
}

/* ---- queries ---- */

static void query_host(struct host_log_search *s, struct searched_host *h, const struct context *c,
                       struct turn *t)
{
    const struct member *m = members_get(c->catalog.members, &h->node);
    const struct service *service = catalog_find_current(&c->catalog, s->service);
    struct buf out = {0};

    if (ulid_equal(&h->node, &c->self)) {
        struct effect_read_log list = {
            .request = h->query_id, .list = true, .instance = s->instance, .service = s->service};

        if (service)
            list.service_id = service->id;
        effects_add(t->out, &(struct effect){.kind = EFFECT_READ_LOG, .read_log = list});
    } else if (m && member_uri(m, ADDR_ROLE_BULK).len) {
        forward_encode(&out, &(struct forward){.kind = WIRE_LIST_LOGS,
                                               .payload = s->payload,
                                               .principal_kind = s->principal});
        post_send(t->post, t->out, member_uri(m, ADDR_ROLE_BULK), WIRE_FORWARD, buf_bytes(&out),
                  h->query_id);
    }
    buf_deinit(&out);
}

static void choose_hosts(struct host_log_search *s, const struct context *c)
{
    const struct members *all = c->catalog.members;
    size_t capacity = members_alive_count(all) + 1;

    s->hosts = arena_array(&s->mem, capacity, sizeof(*s->hosts));
    s->hosts[s->hosts_n++].node = c->self;
    for (const struct member *m = members_first(all); m && !s->client.forwarded;
         m = members_next(all, m)) {
        if (ulid_equal(&m->id, &c->self) || m->forgotten)
            continue;
        if (m->state == MEMBER_STATE_ALIVE && m->row && m->row->feature_level < FEATURE_LOG_LISTS)
            add_missing(s, c, &m->id, OLDER_RELEASE);
        else if (m->state == MEMBER_STATE_ALIVE && s->hosts_n < capacity)
            s->hosts[s->hosts_n++].node = m->id;
        else if (m->state == MEMBER_STATE_DEAD || m->state == MEMBER_STATE_LEFT)
            add_missing(s, c, &m->id,
                        m->state == MEMBER_STATE_LEFT ? "has left"
                        : m->restarting               ? "is restarting"
                                                      : "is unreachable");
    }
}

void log_list_on_request(struct log_searches *l, struct host_queries *r, struct context *c,
                         struct turn *t, const struct incoming *in, bool forwarded)
{
    struct host_log_search *s = mem_alloc(sizeof(*s));
    struct list_logs request;
    struct wire_error err;

    s->client = host_query_begin(r, in, forwarded);
    s->client.deadline_us = t->now_us + LOG_LIST_TIMEOUT;
    s->principal = in->who.kind;
    s->payload = arena_bytes(&s->mem, in->payload);
    if (list_logs_decode(&request, s->payload, &s->mem, &err)) {
        host_query_fail(t, &s->client, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else if (l->count == LOG_LIST_SEARCHES_MAX) {
        host_query_fail(t, &s->client, FAIL_CODE_BUSY,
                        "too many log searches are in flight: try again");
    } else {
        s->service =
            arena_bytes(&s->mem, log_list_parse_target(c, request.target, &s->slot, &s->instance));
        s->stack = request.stack;
        choose_hosts(s, c);
        s->next = l->first;
        l->first = s;
        l->count++;
        c->dirty = true;
        return;
    }
    free_search(s);
}

kith_time log_list_reconcile(struct log_searches *l, struct host_queries *r,
                             const struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    for (struct host_log_search **link = &l->first, *s; (s = *link) != NULL;) {
        if (s->done_n == s->hosts_n || t->now_us >= s->client.deadline_us) {
            respond_with_list(s, c, t);
            *link = s->next;
            l->count--;
            free_search(s);
            continue;
        }
        for (; s->queried_n < s->hosts_n && s->queried_n - s->done_n < LOG_LIST_WINDOW;
             s->queried_n++) {
            /* Shares the id space of host_query.h, whose requests also get `forwarded` responses. */
            s->hosts[s->queried_n].query_id = ++r->last_id;
            query_host(s, &s->hosts[s->queried_n], c, t);
        }
        at_us = kith_time_min(at_us, s->client.deadline_us);
        link = &s->next;
    }
    return at_us;
}
