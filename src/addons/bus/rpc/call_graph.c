#include "addons/bus/rpc/call_graph.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "lib/jsonschema/json_exact.h"

#include <stdlib.h>
#include <string.h>

struct links {
    struct call **items;
    size_t count, cap;
};

struct call {
    const char *id, *function;
    const json_t *with;
    size_t index;
    struct links needs, needed_by; /* Without duplicates. */
    size_t missing;                /* Number of results that it still needs. */
    enum { PENDING, STARTED, DONE, FAILED, SKIPPED } state;
    bool consumed; /* Another call consumed its result. */
    json_t *arguments, *result;
    char *why;
    struct call *next; /* In the ready queue. */
    TREE_ENTRY(call) by_id;
};

static int compare_ids(const struct call *a, const struct call *b)
{
    return strcmp(a->id, b->id);
}

TREE_DEFINE(call_tree, call, by_id, compare_ids)

struct call_graph {
    json_t *request;
    struct call *calls;
    size_t count, finished_n;
    struct call_tree by_id;
    struct call *first, **last; /* The queue of ready calls. */
};

/* ---- references ---- */

static void link_to(struct links *l, struct call *to)
{
    MEM_RESERVE_ONE(l->items, l->count, l->cap);
    l->items[l->count++] = to;
}

static void add_dependency(struct call *c, struct call *other)
{
    for (size_t i = 0; i < c->needs.count; i++) {
        if (c->needs.items[i] == other)
            return;
    }
    link_to(&c->needs, other);
    link_to(&other->needed_by, c);
    c->missing++;
}

/* Returns NULL unless the value is a string. A verbatim node (json_exact.h) may be a number. */
static const char *text_of(const json_t *value)
{
    return json_exact_token(value).len ? NULL : json_string_value(value);
}

static struct call *find_call(struct call_graph *g, const json_t *id)
{
    return text_of(id)
               ? TREE_FIND(call_tree, &g->by_id, &(struct call){.id = json_string_value(id)})
               : NULL;
}

static bool is_literal(const json_t *value)
{
    return json_object_size(value) == 1 && json_object_get(value, "$literal");
}

/* Adds a dependency for each reference in a value, at any depth. Must traverse like substitute_results(). */
static bool find_needs(struct call_graph *g, struct call *c, const json_t *value, struct buf *why)
{
    const json_t *id = json_object_get(value, "$result"), *at = json_object_get(value, "at");
    const char *key;
    json_t *member;

    if (is_literal(value))
        return true;
    if (id) {
        struct call *other = find_call(g, id);

        if (!other || json_object_size(value) != (at ? 2u : 1u) || (at && !text_of(at))) {
            buf_printf(why, "%s: ", c->id);
            json_exact_write(why, value, JSON_COMPACT);
            buf_str(why, other ? ": a reference must be {\"$result\": ID}, optionally with "
                                 "\"at\": \"/PLACE\""
                               : ": there is no call with that id");
            return false;
        }
        add_dependency(c, other);
        return true;
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!find_needs(g, c, json_array_get(value, i), why))
            return false;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (!find_needs(g, c, member, why))
            return false;
    }
    return true;
}

/* Resolves a JSON pointer (RFC 6901). Returns NULL if there is no such element. */
static json_t *resolve_pointer(json_t *value, const char *at)
{
    struct buf key = {0};

    while (value && *at == '/') {
        buf_reset(&key);
        for (at++; *at && *at != '/'; at++) {
            bool escaped = *at == '~' && (at[1] == '0' || at[1] == '1');

            buf_byte(&key, escaped ? (at[1] == '1' ? '/' : '~') : (uint8_t)*at);
            at += escaped;
        }
        if (json_is_array(value)) {
            char *end;
            unsigned long i = strtoul(buf_cstr(&key), &end, 10);

            value = key.len && !*end ? json_array_get(value, i) : NULL;
        } else {
            value = json_object_get(value, buf_cstr(&key));
        }
    }
    buf_deinit(&key);
    return *at ? NULL : value;
}

/* Returns the value with its references replaced by results. Sets *why if a result lacks the requested element. */
static json_t *substitute_results(struct call_graph *g, const json_t *value, struct buf *why)
{
    const json_t *id = json_object_get(value, "$result");
    const char *key;
    json_t *ret, *member;

    if (is_literal(value))
        return json_incref(json_object_get(value, "$literal"));
    if (id) {
        const char *at = json_string_value(json_object_get(value, "at"));

        ret = resolve_pointer(find_call(g, id)->result, at ? at : "");
        if (!ret)
            buf_printf(why, "the result of %s has no %s", json_string_value(id), at);
        return json_incref(ret);
    }
    if (!json_is_array(value) && !json_is_object(value))
        return json_incref((json_t *)(uintptr_t)value);
    ret = json_is_array(value) ? json_array() : json_object();
    for (size_t i = 0; !why->len && i < json_array_size(value); i++)
        json_array_append_new(ret, substitute_results(g, json_array_get(value, i), why));
    json_object_foreach((json_t *)(uintptr_t)value, key, member)
    {
        if (!why->len)
            json_object_set_new_nocheck(ret, key, substitute_results(g, member, why));
    }
    return ret;
}

/* ---- building the graph ---- */

static bool read_call(struct call_graph *g, const json_t *json, struct buf *why)
{
    struct call *c = &g->calls[g->count];
    const char *key;
    json_t *value;

    *c = (struct call){.id = text_of(json_object_get(json, "id")),
                       .function = text_of(json_object_get(json, "call")),
                       .with = json_object_get(json, "with"),
                       .index = g->count};
    if (!c->id || !c->function) {
        buf_printf(why,
                   "call %zu has no %s: {\"id\": \"tea\", \"call\": \"shop.price\", \"with\": {}}",
                   g->count + 1, c->id ? "\"call\"" : "\"id\"");
        return false;
    }
    json_object_foreach((json_t *)(uintptr_t)json, key, value)
    {
        if (strcmp(key, "id") != 0 && strcmp(key, "call") != 0 && strcmp(key, "with") != 0) {
            buf_printf(why, "%s: unknown key \"%s\": use id, call and with", c->id, key);
            return false;
        }
    }
    g->count++;
    if (TREE_INSERT(call_tree, &g->by_id, c))
        buf_printf(why, "%s: two calls have this id", c->id);
    return !why->len;
}

static void enqueue_ready(struct call_graph *g, struct call *c)
{
    c->next = NULL;
    *g->last = c;
    g->last = &c->next;
}

/* Returns a dependency that never becomes ready. */
static const struct call *find_blocker(const struct call *c)
{
    size_t i = 0;

    while (!c->needs.items[i]->missing)
        i++;
    return c->needs.items[i];
}

static void report_cycle(const struct call_graph *g, struct buf *why)
{
    const struct call *c = g->calls;

    while (!c->missing)
        c++;
    for (size_t i = 0; i < g->count; i++)
        c = find_blocker(c); /* After `count` steps, c is on the cycle. */
    buf_printf(why, "these wait for each other: %s", c->id);
    for (const struct call *next = find_blocker(c); next != c; next = find_blocker(next))
        buf_printf(why, " -> %s", next->id);
    buf_printf(why, " -> %s", c->id);
}

/* Kahn's algorithm: a call that never becomes ready is on a cycle, or depends on one. On success, resets the ready
 * queue. */
static bool check_acyclic(struct call_graph *g, struct buf *why)
{
    size_t ready_n = 0;

    for (size_t i = 0; i < g->count; i++) {
        if (!g->calls[i].missing)
            enqueue_ready(g, &g->calls[i]);
    }
    for (struct call *c = g->first; c; c = c->next, ready_n++) {
        for (size_t i = 0; i < c->needed_by.count; i++) {
            if (--c->needed_by.items[i]->missing == 0)
                enqueue_ready(g, c->needed_by.items[i]);
        }
    }
    if (ready_n < g->count) {
        report_cycle(g, why);
        return false;
    }
    g->first = NULL;
    g->last = &g->first;
    for (size_t i = 0; i < g->count; i++) {
        g->calls[i].missing = g->calls[i].needs.count;
        if (!g->calls[i].missing)
            enqueue_ready(g, &g->calls[i]);
    }
    return true;
}

struct call_graph *call_graph_new(const json_t *request, struct buf *why)
{
    const json_t *calls = json_object_get(request, "calls");
    size_t n = json_array_size(calls);
    struct call_graph *g = mem_alloc(sizeof(*g));

    *g = (struct call_graph){.request = json_incref((json_t *)(uintptr_t)request),
                             .calls = mem_alloc((n + 1) * sizeof(*g->calls))};
    g->last = &g->first;
    calls = json_object_get(g->request, "calls");
    if (!n || n > CALL_GRAPH_MAX)
        buf_printf(why,
                   "it must have 1 to %u calls: {\"calls\": [{\"id\": \"tea\", \"call\": "
                   "\"shop.price\"}]}",
                   CALL_GRAPH_MAX);
    for (size_t i = 0; !why->len && i < n; i++)
        read_call(g, json_array_get(calls, i), why);
    for (size_t i = 0; !why->len && i < n; i++)
        find_needs(g, &g->calls[i], g->calls[i].with, why);
    if (!why->len && check_acyclic(g, why))
        return g;
    call_graph_free(g);
    return NULL;
}

void call_graph_free(struct call_graph *g)
{
    for (size_t i = 0; g && i < g->count; i++) {
        struct call *c = &g->calls[i];

        json_decref(c->arguments);
        json_decref(c->result);
        mem_free(c->needs.items);
        mem_free(c->needed_by.items);
        mem_free(c->why);
    }
    if (!g)
        return;
    json_decref(g->request);
    mem_free(g->calls);
    mem_free(g);
}

/* ---- execution ---- */

/* Marks all direct and indirect dependents as skipped. */
static void skip_dependents(struct call_graph *g, const struct call *c)
{
    for (size_t i = 0; i < c->needed_by.count; i++) {
        struct call *other = c->needed_by.items[i];
        struct buf why = {0};

        if (other->state != PENDING)
            continue;
        buf_printf(&why, "%s %s", c->id, c->state == FAILED ? "failed" : "was skipped");
        other->state = SKIPPED;
        other->why = mem_str(buf_cstr(&why));
        g->finished_n++;
        buf_deinit(&why);
        skip_dependents(g, other);
    }
}

bool call_graph_next(struct call_graph *g, struct call_step *ret)
{
    while (g->first) {
        struct call *c = g->first;
        struct buf why = {0};

        g->first = c->next;
        if (!g->first)
            g->last = &g->first;
        c->state = STARTED;
        c->arguments = c->with ? substitute_results(g, c->with, &why) : json_object();
        if (why.len)
            call_graph_on_failure(g, c->index, buf_cstr(&why));
        bool good = !why.len;

        buf_deinit(&why);
        for (size_t i = 0; good && i < c->needs.count; i++)
            c->needs.items[i]->consumed = true;
        *ret = (struct call_step){c->index, c->function, c->arguments};
        if (good)
            return true;
    }
    return false;
}

void call_graph_on_result(struct call_graph *g, size_t index, json_t *result)
{
    struct call *c = &g->calls[index];

    c->state = DONE;
    c->result = result;
    g->finished_n++;
    for (size_t i = 0; i < c->needed_by.count; i++) {
        struct call *other = c->needed_by.items[i];

        if (--other->missing == 0 && other->state == PENDING)
            enqueue_ready(g, other);
    }
}

void call_graph_on_failure(struct call_graph *g, size_t index, const char *why)
{
    struct call *c = &g->calls[index];

    c->state = FAILED;
    c->why = mem_str(why);
    g->finished_n++;
    skip_dependents(g, c);
}

bool call_graph_is_finished(const struct call_graph *g)
{
    return g->finished_n == g->count;
}

json_t *call_graph_response(const struct call_graph *g)
{
    json_t *results = json_object(), *failed = json_object(), *skipped = json_object();

    for (size_t i = 0; i < g->count; i++) {
        const struct call *c = &g->calls[i];

        if (c->state == DONE && !c->consumed)
            json_object_set(results, c->id, c->result);
        else if (c->state == FAILED || c->state == SKIPPED)
            json_object_set_new(c->state == FAILED ? failed : skipped, c->id, json_string(c->why));
    }
    json_t *ret = json_pack("{s:o}", "results", results);

    if (json_object_size(failed))
        json_object_set(ret, "failed", failed);
    if (json_object_size(skipped))
        json_object_set(ret, "skipped", skipped);
    json_decref(failed);
    json_decref(skipped);
    return ret;
}
