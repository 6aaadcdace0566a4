#include "addons/profiler/profile_sum.h"

#include "addons/profiler/bottlenecks.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct row {
    const char *key;
    double weight;
};

double profile_number(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

const char *profile_string(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text ? text : "";
}

static void add_weight(json_t *sums, const char *key, size_t len, double weight)
{
    if (weight > 0 && weight < 1e15)
        json_object_setn_new(sums, key, len,
                             json_integer(json_integer_value(json_object_getn(sums, key, len)) +
                                          (json_int_t)weight));
}

/* Returns the start of the frame that precedes the frame at `at`. */
static const char *previous_frame(const char *stack, const char *at)
{
    const char *separator = at > stack ? memrchr(stack, ';', (size_t)(at - 1 - stack)) : NULL;

    return separator ? separator + 1 : stack;
}

/* Searches outwards from `frame` for the first named frame outside libc. Falls back to `frame`. */
static const char *find_app_frame(const char *stack, const char *frame)
{
    for (const char *at = frame; at > stack; at = previous_frame(stack, at)) {
        if (*at != '?' && !memmem(at, strcspn(at, ";"), " (libc.", 7))
            return at;
    }
    return frame;
}

/* Sleeps always happen in libc, and page faults mostly do, so both are attributed to libc's caller. */
static void add_self(json_t *sums, const char *stack, double weight, const char *kind)
{
    const char *last = previous_frame(stack, stack + strlen(stack) + 1);
    bool waits = strcmp(kind, "waits") == 0;
    const char *at = strcmp(kind, "cpu") == 0
                         ? last
                         : find_app_frame(stack, waits ? previous_frame(stack, last) : last);
    struct buf key = {0};

    buf_printf(&key, "%.*s", (int)strcspn(at, ";"), at);
    if (waits)
        buf_printf(&key, ";%s", last);
    add_weight(sums, buf_cstr(&key), key.len, weight);
    buf_deinit(&key);
}

/* A recursive function counts once per stack. */
static void add_total(json_t *sums, const char *stack, double weight)
{
    json_t *seen = json_object();

    for (size_t len; *stack; stack += len + (stack[len] == ';')) {
        len = strcspn(stack, ";");
        if (!json_object_getn(seen, stack, len))
            add_weight(sums, stack, len, weight);
        json_object_setn_new(seen, stack, len, json_true());
    }
    json_decref(seen);
}

static int compare_weights(const void *a, const void *b)
{
    const struct row *x = a, *y = b;

    if (x->weight != y->weight)
        return x->weight > y->weight ? -1 : 1;
    return strcmp(x->key, y->key);
}

static json_t *row_to_json(const struct row *row, const json_t *totals, double total)
{
    size_t len = strcspn(row->key, ";");
    json_t *ret =
        json_pack("{s:s%, s:f}", "name", row->key, len, "percent", 100 * row->weight / total);

    if (row->key[len])
        json_object_set_new(ret, "for", json_string(row->key + len + 1));
    else
        json_object_set_new(ret, "total_percent",
                            json_real(100 * profile_number(totals, row->key) / total));
    return ret;
}

json_t *profile_sum_top(json_t *stacks, const char *kind)
{
    json_t *self_weights = json_object(), *totals = json_object(), *ret = json_array(), *weight;
    const char *key;
    double total = 0;
    size_t n = 0;

    json_object_foreach(stacks, key, weight)
    {
        add_self(self_weights, key, json_number_value(weight), kind);
        add_total(totals, key, json_number_value(weight));
    }
    struct row *rows = mem_alloc((json_object_size(self_weights) + 1) * sizeof(*rows));

    json_object_foreach(self_weights, key, weight)
    {
        rows[n] = (struct row){key, json_number_value(weight)};
        total += rows[n++].weight;
    }
    qsort(rows, n, sizeof(*rows), compare_weights);
    for (size_t i = 0; i < n && i < PROFILE_SUM_ROWS; i++)
        json_array_append_new(ret, row_to_json(&rows[i], totals, total));
    mem_free(rows);
    json_decref(self_weights);
    json_decref(totals);
    return ret;
}

static json_t *merge_stacks(const json_t *profiles, const char *kind)
{
    json_t *stacks = json_object(), *profile, *weight;
    const char *stack;
    size_t i;

    json_array_foreach(profiles, i, profile)
    {
        json_object_foreach(json_object_get(profile, kind), stack, weight)
            add_weight(stacks, stack, strlen(stack), json_number_value(weight));
    }
    return json_pack("{s:o, s:o}", "top", profile_sum_top(stacks, kind), "stacks", stacks);
}

json_t *profile_sum_merge(const json_t *profiles)
{
    json_t *instances = json_array(), *p;
    size_t i;

    json_array_foreach(profiles, i, p) json_array_append_new(
        instances,
        json_pack("{s:s, s:s, s:s, s:O?, s:o, s:O?}", "name", profile_string(p, "name"), "host",
                  profile_string(p, "host"), "method", profile_string(p, "method"), "figures",
                  json_object_get(p, "figures"), "bottlenecks", bottlenecks_find(p), "notes",
                  json_object_get(p, "notes")));
    return json_pack("{s:o, s:o, s:o, s:o}", "instances", instances, "cpu",
                     merge_stacks(profiles, "cpu"), "waits", merge_stacks(profiles, "waits"),
                     "memory", merge_stacks(profiles, "memory"));
}
