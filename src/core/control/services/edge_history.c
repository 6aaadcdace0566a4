#include "core/control/services/edge_history.h"

#include "core/control/catalog/versions.h"
#include "core/control/services/edges.h"
#include "lib/base/mem.h"

#include <stdlib.h>
#include <string.h>

static void add_change(struct edge_history *h, struct edge_change change)
{
    MEM_RESERVE_ONE(h->changes, h->count, h->capacity);
    change.from = arena_bytes(&h->mem, change.from);
    change.to = arena_bytes(&h->mem, change.to);
    h->changes[h->count++] = change;
}

/* ---- diff of two specifications, either of which may be NULL ---- */

/* depends_on is left out, so that all releases of Kith number the versions of the graph alike. */
static uint32_t count_recorded(const struct service_spec *spec)
{
    return spec ? spec->needs_n + spec->wants_n : 0;
}

static struct bytes name_at(const struct service_spec *spec, uint32_t k)
{
    return k < spec->needs_n ? spec->needs[k] : spec->wants[k - spec->needs_n];
}

static enum edge_kind kind_of(const struct service_spec *spec, struct bytes name)
{
    static const enum edge_kind kinds[] = {[ON_LOSS_IGNORE] = EDGE_KIND_NEEDS,
                                           [ON_LOSS_WAIT] = EDGE_KIND_NEEDS_WAIT,
                                           [ON_LOSS_RESTART] = EDGE_KIND_NEEDS_RESTART,
                                           [ON_LOSS_STOP] = EDGE_KIND_NEEDS_STOP};

    for (uint32_t k = 0; k < count_recorded(spec); k++) {
        if (bytes_equal(name_at(spec, k), name))
            return k < spec->needs_n ? kinds[edges_loss_policy(spec, k)] : EDGE_KIND_WANTS;
    }
    return EDGE_KIND_NONE;
}

/* `change` is a template: its fields `to`, `before` and `after` are set here. */
static void add_spec_diff(struct edge_history *h, struct edge_change change,
                          const struct service_spec *before, const struct service_spec *after)
{
    uint32_t before_n = count_recorded(before);

    for (uint32_t k = 0; k < before_n + count_recorded(after); k++) {
        change.to = k < before_n ? name_at(before, k) : name_at(after, k - before_n);
        change.before = kind_of(before, change.to);
        change.after = kind_of(after, change.to);
        if (k < before_n ? change.before != change.after : change.before == EDGE_KIND_NONE)
            add_change(h, change);
    }
}

/* ---- history of one service ---- */

struct applied_version {
    const struct service_spec *spec;
    struct ulid command;
    uint64_t stamp;
    uint64_t rollback_stamp; /* time of the rollback; 0 if there was none */
};

static int compare_stamps(const void *a, const void *b)
{
    const struct applied_version *x = a, *y = b;

    if (x->stamp != y->stamp)
        return x->stamp < y->stamp ? -1 : 1;
    return ulid_compare(&x->command, &y->command);
}

static bool read_applied(const struct state *state, const struct row *row,
                         struct applied_version *ret, struct arena *mem)
{
    struct spec_row *decoded = arena_alloc(mem, sizeof(*decoded));
    struct version_row verdict;
    struct wire_error err;
    struct row verdict_row;

    if (spec_row_decode(decoded, row->value, mem, &err))
        return false;
    *ret = (struct applied_version){
        .spec = &decoded->spec, .command = decoded->command, .stamp = row->version.minor};
    if (state_get_into(state, TABLE_ID_VERSION, row->key, &verdict_row) &&
        !version_row_decode(&verdict, verdict_row.value, mem, &err) && verdict.bad)
        ret->rollback_stamp = verdict_row.version.minor;
    return true;
}

/* Returns the service's versions, oldest first. The caller frees the array. */
static struct applied_version *list_applied(const struct state *state, const struct service *s,
                                            struct arena *mem, uint32_t *ret_n)
{
    struct bytes id = ulid_bytes(&s->id);
    struct applied_version *all = NULL, one;

    *ret_n = 0;
    for (const struct row *row = state_first(state, TABLE_ID_SPEC, id); row;
         row = state_next(state, row, id)) {
        if (!read_applied(state, row, &one, mem))
            continue;
        all = mem_grow(all, *ret_n + 1, sizeof(*all));
        all[(*ret_n)++] = one;
    }
    if (all)
        qsort(all, *ret_n, sizeof(*all), compare_stamps);
    return all;
}

/* The specification that ran after version k was rolled back. Mirrors version_in_effect(). */
static const struct service_spec *rollback_target(const struct applied_version *all, uint32_t k)
{
    for (uint32_t j = k; j-- > 0;) {
        if (!all[j].rollback_stamp)
            return all[j].spec;
    }
    return all[k].spec;
}

static void add_service(struct edge_history *h, const struct catalog *c, const struct state *state,
                        const struct service *s)
{
    struct edge_change change = {.from = s->row.name};
    const struct service_spec *running_spec = NULL;
    struct arena mem = {0};
    struct row row;
    uint32_t n;
    struct applied_version *all = list_applied(state, s, &mem, &n);

    for (uint32_t k = 0; k < n; k++) {
        change.stamp = all[k].stamp;
        change.command = all[k].command;
        add_spec_diff(h, change, running_spec, all[k].spec);
        running_spec = all[k].spec;
        /* A rollback counts only if it happened while this version was the newest. */
        if (all[k].rollback_stamp <= change.stamp ||
            (k + 1 < n && all[k].rollback_stamp >= all[k + 1].stamp))
            continue;
        change.stamp = all[k].rollback_stamp;
        change.command = (struct ulid){0};
        add_spec_diff(h, change, running_spec, rollback_target(all, k));
        running_spec = rollback_target(all, k);
    }
    /* The service row determines the final state: the service may be removed, or an older version may have won a
     * conflict. */
    bool is_active =
        s->row.desired != DESIRED_REMOVED && !service_is_alias(c, s) && service_has_spec(s);

    content_read(s->contents[0], &row);
    change.stamp = row.version.minor > change.stamp ? row.version.minor : change.stamp + 1;
    change.command = s->row.command;
    add_spec_diff(h, change, running_spec,
                  is_active ? spec_cache_decode(s->contents[1], &mem) : NULL);
    mem_free(all);
    arena_deinit(&mem);
}

void edge_history_archive(const struct catalog *c, struct turn *t, const struct service *s)
{
    struct edge_history h = {0};
    struct buf value = {0};

    if (members_feature_level(c->members) >= FEATURE_HEALTH && !service_is_alias(c, s))
        add_service(&h, c, t->state, s);
    if (h.count) {
        uint32_t n =
            h.count < PAST_EDGES_ROW_CHANGES_MAX_ITEMS ? h.count : PAST_EDGES_ROW_CHANGES_MAX_ITEMS;

        past_edges_row_encode(
            &value, &(struct past_edges_row){.changes = h.changes + (h.count - n), .changes_n = n});
        (void)state_put(t->state, TABLE_ID_PAST_EDGES, ulid_bytes(&s->id), buf_bytes(&value),
                        /* major= */ 0, (t->wall_us + EDGE_HISTORY_KEEP) / KITH_MS);
    }
    buf_deinit(&value);
    edge_history_deinit(&h);
}

/* ---- history of all services ---- */

static void add_archived(struct edge_history *h, const struct catalog *c, const struct row *row)
{
    struct past_edges_row decoded;
    struct arena mem = {0};
    struct wire_error err;
    struct ulid id;

    memcpy(id.b, row->key.data, sizeof(id.b));
    const struct service *s = catalog_get(c, &id);

    if (!(s && s->has_row) && !past_edges_row_decode(&decoded, row->value, &mem, &err)) {
        for (uint32_t k = 0; k < decoded.changes_n; k++)
            add_change(h, decoded.changes[k]);
    }
    arena_deinit(&mem);
}

static int compare_edges(const struct edge_change *x, const struct edge_change *y)
{
    int order = bytes_compare(x->from, y->from);

    return order ? order : bytes_compare(x->to, y->to);
}

static int compare_times(const void *a, const void *b)
{
    const struct edge_change *x = a, *y = b;
    int order = ulid_compare(&x->command, &y->command);

    if (x->stamp != y->stamp)
        return x->stamp < y->stamp ? -1 : 1;
    return order ? order : compare_edges(x, y);
}

static bool is_same_version(const struct edge_change *a, const struct edge_change *b)
{
    return ulid_equal(&a->command, &b->command) &&
           (!ulid_is_zero(&a->command) || a->stamp == b->stamp);
}

void edge_history_read(struct edge_history *ret, const struct catalog *c, const struct state *state)
{
    const struct service *s;
    struct row row = {0};

    *ret = (struct edge_history){0};
    SERVICES_FOREACH(s, c)
    {
        if (s->has_row && !service_is_alias(c, s))
            add_service(ret, c, state, s);
    }
    while (state_walk(state, TABLE_ID_PAST_EDGES, &row))
        add_archived(ret, c, &row);
    if (ret->count)
        qsort(ret->changes, ret->count, sizeof(*ret->changes), compare_times);
    ret->versions = arena_array(&ret->mem, ret->count, sizeof(*ret->versions));
    for (uint32_t k = 0, version = 0; k < ret->count; k++) {
        version += !k || !is_same_version(&ret->changes[k - 1], &ret->changes[k]);
        ret->versions[k] = version;
    }
}

void edge_history_deinit(struct edge_history *h)
{
    mem_free(h->changes);
    arena_deinit(&h->mem);
}

uint32_t edge_history_newest(const struct edge_history *h)
{
    return h->count ? h->versions[h->count - 1] : 0;
}

static int compare_edge_then_time(const void *a, const void *b)
{
    int order = compare_edges(a, b);

    return order ? order : compare_times(a, b);
}

const struct edge_change *edge_history_diff(const struct edge_history *h, uint32_t from,
                                            uint32_t to, struct arena *mem, uint32_t *ret_n)
{
    struct edge_change *all = arena_array(mem, h->count, sizeof(*all));
    uint32_t low = from < to ? from : to, high = from < to ? to : from, n = 0;

    for (uint32_t k = 0; k < h->count; k++) {
        if (h->versions[k] > low && h->versions[k] <= high)
            all[n++] = h->changes[k];
    }
    if (n)
        qsort(all, n, sizeof(*all), compare_edge_then_time);
    *ret_n = 0;
    for (uint32_t first = 0, last = 0; first < n; first = ++last) {
        while (last + 1 < n && compare_edges(&all[first], &all[last + 1]) == 0)
            last++;
        struct edge_change net = all[last];

        net.before = from < to ? all[first].before : all[last].after;
        net.after = from < to ? all[last].after : all[first].before;
        if (net.before != net.after)
            all[(*ret_n)++] = net;
    }
    return all;
}
