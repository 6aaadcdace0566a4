#include "core/control/alerts/evaluator.h"

#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

void evaluator_deinit(struct evaluator *j)
{
    mem_free(j->items);
    mem_free(j->taken);
    *j = (struct evaluator){0};
}

bool evaluator_is_own(struct bytes series)
{
    return bytes_starts(series, bytes_str("host/")) || bytes_starts(series, bytes_str("kith/")) ||
           bytes_starts(series, bytes_str("instance/"));
}

uint64_t evaluator_id(struct bytes rule, struct bytes series, const struct ulid *node)
{
    uint64_t both[2] = {hash64_pair(rule, series),
                        evaluator_is_own(series) ? hash64(ulid_bytes(node)) : 0};

    return hash64(bytes_of(both, sizeof(both)));
}

static int by_since_id(const void *a, const void *b)
{
    const struct evaluator_since *x = a, *y = b;

    return x->id < y->id ? -1 : x->id > y->id;
}

static int by_id(const void *a, const void *b)
{
    const struct finding *x = a, *y = b;

    return x->id < y->id ? -1 : x->id > y->id;
}

static const struct evaluator_since *find_in(const struct evaluator_since *items, uint32_t n,
                                             uint64_t id)
{
    struct evaluator_since wanted = {.id = id};

    return n ? bsearch(&wanted, items, n, sizeof(wanted), by_since_id) : NULL;
}

static const struct evaluator_since *find_since(const struct evaluator *j, uint64_t id)
{
    return find_in(j->items, j->count, id);
}

void evaluator_take_over(struct evaluator *j, const uint64_t *lasting, uint32_t n, kith_time now_us)
{
    struct evaluator_since *taken = n ? mem_alloc(n * sizeof(*taken)) : NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; i < n; i++) {
        const struct evaluator_since *before = find_in(j->taken, j->taken_n, lasting[i]);

        if (!find_since(j, lasting[i]))
            taken[count++] =
                (struct evaluator_since){lasting[i], before ? before->since_us : now_us};
    }
    mem_free(j->taken);
    j->taken = taken;
    j->taken_n = count;
}

bool evaluator_is_sure(const struct evaluator *j, uint64_t id, kith_time now_us)
{
    const struct evaluator_since *taken = find_in(j->taken, j->taken_n, id);

    return !taken || now_us - taken->since_us >= EVALUATOR_SURE;
}

/* An unknown value keeps the condition's previous state. */
static bool is_true(const struct evaluator *j, const struct alert_rule *rule,
                    const struct metric_value *figure, uint64_t id)
{
    if (figure->value == METRIC_UNKNOWN)
        return find_since(j, id) || find_in(j->taken, j->taken_n, id);
    return rule->below ? figure->value < rule->value : figure->value > rule->value;
}

struct findings {
    struct finding *items;
    uint32_t count, room;
};

static void add(struct findings *f, const struct finding *one)
{
    if (f->count == f->room) {
        f->room = f->room * 2 + 16;
        f->items = mem_grow(f->items, f->room, sizeof(*f->items));
    }
    f->items[f->count++] = *one;
}

/* Replaces the tracked conditions with `found`, keeping their start times, and sets `firing`. */
static void remember(struct evaluator *j, struct findings *found, kith_time now_us)
{
    struct evaluator_since *items = found->count ? mem_alloc(found->count * sizeof(*items)) : NULL;

    for (uint32_t i = 0; i < found->count; i++) {
        struct finding *f = &found->items[i];
        const struct evaluator_since *before = find_since(j, f->id);

        items[i] = (struct evaluator_since){f->id, before ? before->since_us : now_us};
        f->holds = now_us - items[i].since_us >= f->rule->for_ms * KITH_MS;
    }
    mem_free(j->items);
    j->items = items;
    j->count = found->count;
}

/* Keeps one finding per id. Duplicates occur only if a faulty application reports a series twice. */
static void drop_doubles(struct findings *f)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < f->count; i++) {
        if (!kept || f->items[kept - 1].id != f->items[i].id)
            f->items[kept++] = f->items[i];
    }
    f->count = kept;
}

const struct finding *evaluator_step(struct evaluator *j, const struct alert_rule *rules,
                                     uint32_t rules_n, const struct metric_value *figures,
                                     uint32_t figures_n, const struct ulid *node, kith_time now_us,
                                     struct arena *mem, uint32_t *ret_n)
{
    struct findings found = {0};

    for (uint32_t r = 0; r < rules_n; r++) {
        for (uint32_t i = 0; i < figures_n && !rules[r].off; i++) {
            if (!metric_matches(rules[r].series, figures[i].series))
                continue;
            uint64_t id = evaluator_id(rules[r].name, figures[i].series, node);

            if (is_true(j, &rules[r], &figures[i], id))
                add(&found, &(struct finding){.id = id, .rule = &rules[r], .figure = &figures[i]});
        }
    }
    if (found.count)
        qsort(found.items, found.count, sizeof(*found.items), by_id);
    drop_doubles(&found);
    remember(j, &found, now_us);
    struct finding *ret = arena_array(mem, found.count, sizeof(*ret));

    if (found.count)
        memcpy(ret, found.items, found.count * sizeof(*ret));
    mem_free(found.items);
    *ret_n = found.count;
    return ret;
}
