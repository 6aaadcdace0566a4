#include "core/control/endpoints/queries.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/wire/wire.h"

#include <string.h>

#define PREFIX "query/"

static struct bytes key_of_name(struct bytes name, struct arena *mem)
{
    char *key = arena_printf(mem, PREFIX BYTES_FMT, BYTES_ARG(name));

    for (char *c = key; *c; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
    return bytes_str(key);
}

static struct bytes key_of(const struct prepared_query *q, struct arena *mem)
{
    if (q->name.len || q->template)
        return key_of_name(q->name, mem);
    return bytes_str(arena_printf(mem, PREFIX "/%s", ulid_text(&q->id).s));
}

static bool read_row(const struct row *row, struct prepared_query *ret, struct arena *mem)
{
    struct wire_error err;

    return row && prepared_query_decode(ret, arena_bytes(mem, row->value), mem, &err) == 0;
}

/* ---- finding ---- */

static const struct row *next_row(const struct turn *t, const struct row *row)
{
    struct bytes prefix = bytes_str(PREFIX);

    return row ? state_next(t->state, row, prefix)
               : state_first(t->state, TABLE_ID_CLUSTER, prefix);
}

static bool find_by_id(const struct turn *t, const struct ulid *id, struct prepared_query *ret,
                       struct arena *mem)
{
    for (const struct row *row = next_row(t, NULL); row; row = next_row(t, row)) {
        if (read_row(row, ret, mem) && ulid_equal(&ret->id, id))
            return true;
    }
    return false;
}

struct bytes queries_name_of(const struct turn *t, const struct ulid *id, struct arena *mem)
{
    struct prepared_query q;

    return find_by_id(t, id, &q, mem) ? q.name : (struct bytes){0};
}

/* Finds an exact match, or else the template with the longest matching prefix. */
static bool find_by_name(const struct turn *t, struct bytes name, struct prepared_query *ret,
                         struct arena *mem)
{
    struct bytes key = key_of_name(name, mem);
    size_t shortest = strlen(PREFIX);

    for (size_t len = key.len; len >= shortest; len--) {
        struct bytes part = bytes_of(key.data, len);

        if (len <= STATE_KEY_MAX &&
            read_row(state_get(t->state, TABLE_ID_CLUSTER, part), ret, mem) &&
            (len == key.len || ret->template))
            return true;
    }
    return false;
}

/* ---- publishing ---- */

/* Schedules a query for publication under its lookup name. Unnamed queries are not published. */
static void republish_query(struct lookup_changes *l, struct bytes key)
{
    size_t len = key.len - strlen(PREFIX);
    struct buf name = {0};

    if (len > PREPARED_QUERY_NAME_MAX || bytes_starts(key, bytes_str(PREFIX "/")))
        return;
    buf_str(&name, LOOKUP_QUERY_MARK);
    buf_append(&name, key.data + strlen(PREFIX), len);
    lookup_changes_add_name(l, buf_bytes(&name));
    buf_deinit(&name);
}

bool queries_is_query_name(struct bytes name)
{
    return bytes_starts(name, bytes_str(LOOKUP_QUERY_MARK));
}

void queries_on_row(struct lookup_changes *l, const struct row *row)
{
    if (bytes_starts(row->key, bytes_str(PREFIX)))
        republish_query(l, row->key);
}

void queries_republish_all(struct lookup_changes *l, const struct turn *t)
{
    for (const struct row *row = next_row(t, NULL); row; row = next_row(t, row))
        republish_query(l, row->key);
}

void queries_fill_lookup(const struct turn *t, struct lookup_service *ret, struct arena *mem)
{
    struct bytes key = key_of_name(bytes_of(ret->name.data + 1, ret->name.len - 1), mem);
    const struct row *row = state_get(t->state, TABLE_ID_CLUSTER, key);
    struct pair *meta = arena_alloc(mem, sizeof(*meta));

    ret->name_space = bytes_str(LOOKUP_QUERIES);
    ret->gone = !row;
    if (!row)
        return;
    *meta = (struct pair){bytes_str(LOOKUP_QUERIES), arena_bytes(mem, row->value)};
    ret->meta = meta;
    ret->meta_n = 1;
}

/* ---- requests ---- */

static void send_response(struct context *c, struct turn *t, const struct incoming *in,
                          const struct prepared_query *q)
{
    struct query_list list = {.queries = q, .queries_n = q != NULL};
    struct ack here = {.kind = ACK_KIND_LOCAL};
    struct confirm_rows none = {0};
    struct buf out = {0};

    query_list_encode(&out, &list);
    confirm_respond(c, t, in, &here, &none, WIRE_QUERY_LIST, buf_bytes(&out));
    buf_deinit(&out);
}

static int drop_row(struct endpoint_set *ep, struct context *c, struct turn *t, struct bytes key)
{
    int result = context_delete(c, t, TABLE_ID_CLUSTER, key, /* major= */ 0);

    republish_query(&ep->discovery.changes, key);
    return result;
}

static int put_row(struct endpoint_set *ep, struct context *c, struct turn *t, struct bytes key,
                   const struct prepared_query *q)
{
    struct buf value = {0};

    prepared_query_encode(&value, q);
    int result = context_put(c, t, TABLE_ID_CLUSTER, key, buf_bytes(&value), /* major= */ 0);

    republish_query(&ep->discovery.changes, key);
    buf_deinit(&value);
    return result;
}

static bool is_full(const struct turn *t)
{
    uint32_t n = 0;

    for (const struct row *row = next_row(t, NULL); row; row = next_row(t, row))
        n++;
    return n >= QUERIES_MAX;
}

static void store_query(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct incoming *in, struct prepared_query *q, struct arena *mem)
{
    struct prepared_query previous = {0}, other;
    bool is_new = ulid_is_zero(&q->id);

    if (bytes_starts(q->name, bytes_str("/"))) { /* Reserved for the keys of unnamed queries. */
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  "the name of a prepared query must not begin with /");
        return;
    }
    if (!is_new && !find_by_id(t, &q->id, &previous, mem)) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no prepared query of this ID");
        return;
    }
    if (is_new)
        q->id = turn_ulid(t);
    struct bytes key = key_of(q, mem);

    if (read_row(state_get(t->state, TABLE_ID_CLUSTER, key), &other, mem) &&
        !ulid_equal(&other.id, &q->id))
        turn_fail(t, in, FAIL_CODE_REJECTED, "a prepared query named " BYTES_FMT " already exists",
                  BYTES_ARG(q->name));
    else if (is_new && is_full(t))
        turn_fail(t, in, FAIL_CODE_REJECTED, "the limit of %u prepared queries is reached",
                  QUERIES_MAX);
    else if ((!is_new && !bytes_equal(key_of(&previous, mem), key) &&
              drop_row(ep, c, t, key_of(&previous, mem))) ||
             put_row(ep, c, t, key, q))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        send_response(c, t, in, q);
}

void queries_put(struct endpoint_set *ep, struct context *c, struct turn *t,
                 const struct incoming *in)
{
    struct arena mem = {0};
    struct put_query request;
    struct wire_error err;

    if (put_query_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else
        store_query(ep, c, t, in, &request.query, &mem);
    arena_deinit(&mem);
}

void queries_drop(struct endpoint_set *ep, struct context *c, struct turn *t,
                  const struct incoming *in)
{
    struct arena mem = {0};
    struct drop_query request;
    struct prepared_query q;
    struct wire_error err;

    if (drop_query_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (!find_by_id(t, &request.id, &q, &mem))
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no prepared query of this ID");
    else if (drop_row(ep, c, t, key_of(&q, &mem)))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        send_response(c, t, in, /* q= */ NULL);
    arena_deinit(&mem);
}

static void find_requested(const struct turn *t, const struct get_queries *request,
                           struct query_list *ret, struct arena *mem)
{
    struct prepared_query *list = arena_array(mem, QUERIES_MAX, sizeof(*list));

    ret->queries = list;
    if (!ulid_is_zero(&request->id)) {
        ret->queries_n = find_by_id(t, &request->id, list, mem);
    } else if (request->name.len) {
        ret->queries_n = find_by_name(t, request->name, list, mem);
    } else {
        for (const struct row *row = next_row(t, NULL); row && ret->queries_n < QUERIES_MAX;
             row = next_row(t, row))
            ret->queries_n += read_row(row, &list[ret->queries_n], mem);
    }
}

void handle_get_queries(struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct get_queries request;
    struct query_list list = {0};
    struct wire_error err;
    struct buf out = {0};

    if (get_queries_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    } else {
        find_requested(t, &request, &list, &mem);
        query_list_encode(&out, &list);
        turn_reply(t, in, WIRE_QUERY_LIST, buf_bytes(&out), /* wait= */ 0);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}
