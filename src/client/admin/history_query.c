#include "client/admin/history_query.h"

#include "core/control/services/bus.h"
#include "metrics/analysis/history_series.h"

#include <string.h>

#define HOSTS_MAX     64 /* responses that are merged */
#define SMALL_CLUSTER 16 /* up to this size, all hosts are searched for moved instances */

struct search {
    struct connection *conn;
    struct history_selector selector;
    struct get_history query; /* without series and node */
    const struct history_values *responses[HOSTS_MAX];
    uint32_t responses_n;
    int status; /* of the latest request */
};

const struct history_values *history_query_host(struct connection *conn, struct get_history query,
                                                const struct ulid *host, int timeout_ms)
{
    if (host)
        query.node = arena_bytes(conn->mem, bytes_str(ulid_text(host).s));
    return connection_query(conn, WIRE_GET_HISTORY, &query, WIRE_HISTORY_VALUES, timeout_ms);
}

struct history_selector history_parse_selector(const char *subject, const char *metric,
                                               struct arena *mem)
{
    const char *slash = metric ? strchr(subject, '/') : NULL;

    if (!slash)
        return (struct history_selector){.subject = subject, .metric = metric};
    return (struct history_selector){
        .subject = arena_str(mem, bytes_of(subject, (size_t)(slash - subject))),
        .slot = slash + 1,
        .metric = metric};
}

static struct get_history make_query(const struct search *s, const char *series)
{
    struct bytes *name = arena_alloc(s->conn->mem, sizeof(*name));
    struct get_history query = s->query;

    *name = bytes_str(series);
    query.series = name;
    query.series_n = 1;
    return query;
}

static void add_response(struct search *s, const struct history_values *response)
{
    if (response && response->series_n && s->responses_n < HOSTS_MAX)
        s->responses[s->responses_n++] = response;
}

static void search_host(struct search *s, const char *host, const char *series)
{
    struct get_history query = make_query(s, series);

    query.node = bytes_str(host);
    add_response(
        s, connection_request(s->conn, WIRE_GET_HISTORY, &query, WIRE_HISTORY_VALUES, &s->status));
}

static bool is_among_hosts(const struct instance_info *instances, uint32_t n,
                           const struct ulid *host)
{
    for (uint32_t i = 0; i < n; i++) {
        if (ulid_equal(&instances[i].node, host))
            return true;
    }
    return false;
}

static void search_current_hosts(struct search *s, const struct instances *list, const char *series)
{
    for (uint32_t i = 0; list && i < list->instances_n; i++) {
        const struct instance_info *one = &list->instances[i];

        if (one->node_state == MEMBER_STATE_ALIVE &&
            !is_among_hosts(list->instances, i, &one->node))
            search_host(s, ulid_text(&one->node).s, series);
    }
}

/* The history of an instance stays on the host that it has moved from. */
static void search_other_hosts(struct search *s, const struct instances *list, const char *series)
{
    int timeout_ms = connection_timeout_ms(s->conn, CONN_TIMEOUT_MS);
    const struct member_list *all = connection_query(
        s->conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, timeout_ms);

    if (!all || all->members_n > SMALL_CLUSTER)
        return;
    for (uint32_t i = 0; i < all->members_n; i++) {
        const struct member_info *m = &all->members[i];

        if (m->state == MEMBER_STATE_ALIVE &&
            !is_among_hosts(list->instances, list->instances_n, &m->id))
            add_response(s, history_query_host(s->conn, make_query(s, series), &m->id, timeout_ms));
    }
}

/* Returns NULL if there is no such service, or the request fails. */
static const struct instances *list_instances(struct connection *conn, const char *service)
{
    return connection_query(conn, WIRE_GET_INSTANCES,
                            &(struct get_instances){.service = bytes_str(service)}, WIRE_INSTANCES,
                            connection_timeout_ms(conn, CONN_TIMEOUT_MS));
}

/* Tries a service-level metric first, then the per-slot series. */
static void search_service(struct search *s, const struct instances *list)
{
    struct arena *mem = s->conn->mem;

    if (!s->selector.slot)
        search_host(s, "",
                    arena_printf(mem, "service/%s/%s", s->selector.subject, s->selector.metric));
    if (s->responses_n)
        return;
    const char *series =
        arena_printf(mem, "instance/%s/%s/%s", s->selector.subject,
                     s->selector.slot ? s->selector.slot : "*", s->selector.metric);

    search_current_hosts(s, list, series);
    search_other_hosts(s, list, series);
    if (s->responses_n) /* it does not matter if some host keeps no history */
        s->status = KITH_DONE;
}

/* The hosts of all bus servers have the same series, except for gaps. A user who may not see the servers gets those of
 * the connected host. */
static void search_stream(struct search *s)
{
    const char *series = arena_printf(s->conn->mem, "%s/%s/%s", s->selector.subject,
                                      s->selector.slot, s->selector.metric);

    s->status = KITH_DONE;
    search_current_hosts(s, list_instances(s->conn, BUS_SERVICE), series);
    if (s->responses_n)
        s->status = KITH_DONE;
    else if (s->status == KITH_DONE)
        search_host(s, "", series);
}

static void search_subject(struct search *s)
{
    const char *subject = s->selector.subject;
    const struct instances *list = list_instances(s->conn, subject);
    bool is_stream =
        s->selector.slot && (strcmp(subject, "queue") == 0 || strcmp(subject, "stream") == 0);

    if (list) /* a service may be named "queue" too */
        search_service(s, list);
    if (is_stream && !s->responses_n)
        search_stream(s);
    if (list || is_stream)
        return;
    search_host(s, subject, arena_printf(s->conn->mem, "host/%s", s->selector.metric));
    if (!s->responses_n && s->status == KITH_DONE)
        search_host(s, subject, arena_printf(s->conn->mem, "kith/%s", s->selector.metric));
}

int history_query_find(struct history_values *ret, struct connection *conn,
                       struct history_selector selector, struct get_history query)
{
    struct search s = {.conn = conn, .selector = selector, .query = query};

    *ret = (struct history_values){0};
    if (selector.metric)
        search_subject(&s);
    else
        search_host(&s, "", selector.subject);
    if (s.status != KITH_DONE || !s.responses_n)
        return s.status;
    *ret = history_series_merge(s.responses, s.responses_n, conn->mem);
    for (uint32_t i = 0; i < s.responses_n; i++) {
        if (s.responses[i]->step_ms != ret->step_ms)
            kith_progress("kith: omitted " BYTES_FMT ": its clock differs",
                          BYTES_ARG(s.responses[i]->node_name));
    }
    return KITH_DONE;
}
