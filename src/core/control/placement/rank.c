#include "core/control/placement/rank.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/placement_history.h"
#include "core/control/placement/rank_internal.h"
#include "core/control/services/affinity.h"
#include "core/state/hash.h"
#include "lib/base/plant.h"

uint32_t rank_weight(const struct member *m)
{
    uint64_t cpus = m->row ? m->row->capacity.cpu_millis / 1000 : 0;

    if (cpus < 1)
        return 1;
    return cpus < RANK_WEIGHT_MAX ? (uint32_t)cpus : RANK_WEIGHT_MAX;
}

uint64_t rank_score(const struct ulid *service, const struct ulid *node, uint32_t weight)
{
    uint8_t key[sizeof(node->b) + 1];
    uint64_t best = 0;

    for (size_t k = 0; k < sizeof(node->b); k++)
        key[k] = node->b[k];
    for (uint32_t replica = 0; replica < weight; replica++) {
        key[sizeof(node->b)] = (uint8_t)replica;
        uint64_t score = hash64_pair(ulid_bytes(service), bytes_of(key, sizeof(key)));

        if (score > best)
            best = score;
    }
    return best;
}

struct tally_devices {
    struct device_kinds kinds;
    struct demand_mix mix;       /* the requests of all placements */
    struct device_demand want;   /* the request of the service being placed */
    struct free_resources *left; /* free resources per host */
    uint64_t *fragmentation;     /* fragment_measure() per host */
};

struct tally_host *tally_find(const struct tally *t, const struct ulid *node)
{
    size_t from = 0, to = t->count;

    while (from < to) {
        size_t k = from + (to - from) / 2;
        int order = ulid_compare(&t->hosts[k].node, node);

        if (order == 0)
            return &t->hosts[k];
        if (order < 0)
            from = k + 1;
        else
            to = k;
    }
    return NULL;
}

static void add_resources(struct resources *r, const struct resources *more)
{
    r->cpu_millis += more->cpu_millis;
    r->memory_bytes += more->memory_bytes;
    r->disk_bytes += more->disk_bytes;
}

/* The mask of the placement's devices: as reported by its host, or else predicted. */
static uint32_t get_device_mask(const struct catalog *c, const struct placement *p,
                                const struct free_resources *left, const struct device_demand *want)
{
    const struct instance *i = want->devices ? catalog_placed_instance(c, p) : NULL;
    struct arena mem = {0};
    uint32_t reported = i ? instance_decode(i, &mem)->devices : 0;

    arena_deinit(&mem);
    return reported ? reported : devices_choose(left, want);
}

static void count_devices(struct tally *t, const struct catalog *c, const struct placement *p,
                          const struct resources *resources, const struct tally_host *h)
{
    struct device_demand want = devices_make_demand(&t->devices->kinds, resources);
    struct free_resources *left = &t->devices->left[h - t->hosts];

    devices_reserve(left, &want, get_device_mask(c, p, left, &want));
    demand_mix_add(&t->devices->mix, &want, 1);
}

/* Sets the host's `lacks_devices` and `fragment_cost` for the service being placed. */
static void evaluate_devices(const struct tally *t, struct tally_host *h)
{
    const struct tally_devices *d = t->devices;
    struct free_resources after = d->left[h - t->hosts];
    uint32_t units;

    h->no_devices = d->want.devices && !devices_choose(&after, &d->want);
    h->cost = 0;
    if (!h->no_devices && fragment_demand_fits(&after, &d->want))
        h->cost = fragment_cost(d->fragmentation[h - t->hosts],
                                fragment_reserve(&after, &d->want, &d->mix, &units));
}

static void init_devices(struct tally *t)
{
    bool any = false;

    for (size_t k = 0; k < t->count; k++)
        any = any || t->hosts[k].capacity.devices;
    if (!any)
        return;
    t->devices = arena_alloc(t->mem, sizeof(*t->devices));
    t->devices->left = arena_array(t->mem, t->count, sizeof(*t->devices->left));
    t->devices->fragmentation = arena_array(t->mem, t->count, sizeof(*t->devices->fragmentation));
    for (size_t k = 0; k < t->count; k++)
        t->devices->left[k] = devices_from_capacity(&t->devices->kinds, &t->hosts[k].capacity);
}

/* Selects the slots that reserve resources, like a precomputed service_wants_slot(). A job's run always reserves
 * them, although a job wants no slot between runs. */
struct slot_filter {
    bool all, per_host;
    uint32_t n;
};

static struct slot_filter make_slot_filter(const struct catalog *c, const struct service *s)
{
    bool hosts = service_is_per_host(s);

    return (struct slot_filter){.all = s->job,
                                .per_host = hosts && service_is_active(c, s),
                                .n = hosts ? 0 : service_wanted_count(c, s)};
}

static bool reserves_resources(const struct slot_filter *filter, const struct placement *p)
{
    return filter->all ||
           (p->slot.len == SLOT_NODE_LEN ? filter->per_host
                                         : !filter->per_host && slot_number(&p->slot) < filter->n);
}

static void count_service(struct tally *t, const struct catalog *c, const struct service *s)
{
    const struct resources *needs = &service_spec(c, s)->resources;
    struct slot_filter filter = make_slot_filter(c, s);
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct tally_host *h = reserves_resources(&filter, p) ? tally_find(t, &p->row.node) : NULL;

        if (!h)
            continue;
        h->placements++;
        add_resources(&h->used, needs);
        if (t->devices)
            count_devices(t, c, p, needs, h);
    }
}

static void count_all(struct tally *t, const struct catalog *c)
{
    struct service *s;

    t->generation = c->placement_version;
    t->hosts = arena_array(t->mem, members_count(c->members), sizeof(*t->hosts));
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (!node_is_alive(c, &m->id) || !m->row)
            continue;
        t->hosts[t->count++] = (struct tally_host){
            .node = m->id,
            .capacity = m->row->capacity,
            .allocatable = tally_allocatable(&m->row->capacity, &m->row->claims)};
    }
    init_devices(t);
    SERVICES_FOREACH(s, c)
    {
        if (service_is_active(c, s))
            count_service(t, c, s);
    }
    for (size_t k = 0; t->devices && k < t->count; k++)
        t->devices->fragmentation[k] = fragment_measure(&t->devices->left[k], &t->devices->mix);
}

/* Adds `delta` to the domain_count of every host in the same domain as `at`. */
static void add_domain_count(const struct tally *t, const struct tally_host *at, uint32_t delta)
{
    for (size_t k = 0; k < t->count; k++) {
        if (bytes_equal(t->hosts[k].domain, at->domain))
            t->hosts[k].domain_count += delta;
    }
}

static void evaluate_tags(const struct tally *t, const struct service_spec *spec)
{
    for (size_t k = 0; k < t->count; k++) {
        struct tally_host *h = &t->hosts[k];
        const struct member *m = members_get(t->tags->members, &h->node);

        h->barred = !m || !tags_allow(m, spec);
        h->preferences = m ? tags_count_preferred(m, spec) : 0;
        h->domain = m ? tags_value(m, spec->over) : (struct bytes){0};
    }
    for (size_t k = 0; spec->over.len && k < t->count; k++) {
        if (t->hosts[k].service_count)
            add_domain_count(t, &t->hosts[k], t->hosts[k].service_count);
    }
}

/* Computes the inputs of the cheap and adaptive strategies. */
static void evaluate_strategy(struct tally *t, const struct catalog *c, const struct service *s)
{
    enum strategy strategy = service_spec(c, s)->strategy;

    for (size_t k = 0; k < t->count; k++) {
        struct tally_host *h = &t->hosts[k];
        const struct member *m =
            strategy == STRATEGY_CHEAP ? members_get(c->members, &h->node) : NULL;

        h->starts = h->bad_starts = h->bad_quarters = 0;
        h->price = m ? tags_cost(m) : 0;
    }
    if (strategy == STRATEGY_ADAPTIVE)
        placement_history_count(t, s);
}

void tally_revalidate(struct tally *t, const struct catalog *c)
{
    if (affinity_is_used(c)) /* `generation` misses changes of related services' instances */
        t->service = (struct ulid){0};
    if (t->generation == c->placement_version && !t->devices && !t->uses_history)
        return;
    arena_reset(t->mem);
    *t = (struct tally){.mem = t->mem};
}

void tally_select_service(struct tally *t, const struct catalog *c, const struct service *s)
{
    struct placement *p;

    if (!t->hosts)
        count_all(t, c);
    if (ulid_equal(&t->service, &s->id))
        return; /* tally_add() and tally_remove() have kept it current */
    struct slot_filter filter = make_slot_filter(c, s);

    t->service = s->id;
    for (size_t k = 0; k < t->count; k++)
        t->hosts[k].service_count = 0;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct tally_host *h = reserves_resources(&filter, p) ? tally_find(t, &p->row.node) : NULL;

        if (h)
            h->service_count++;
    }
    t->tags = tags_are_specified(service_spec(c, s)) ? c : NULL;
    for (size_t k = 0; k < t->count; k++) {
        t->hosts[k].domain_count = t->hosts[k].preferences = t->hosts[k].barred = 0;
        t->hosts[k].conflict = (struct affinity_exclusion){0};
        t->hosts[k].blockers = 0;
    }
    if (t->tags)
        evaluate_tags(t, service_spec(c, s));
    t->awaits_other = false;
    if (affinity_is_used(c) || t->applied_n)
        colocation_apply_rules(t, c, s);
    evaluate_strategy(t, c, s);
    if (t->devices)
        t->devices->want = devices_make_demand(&t->devices->kinds, &service_spec(c, s)->resources);
    for (size_t k = 0; t->devices && k < t->count; k++)
        evaluate_devices(t, &t->hosts[k]);
}

/* Reserves or releases the devices of one instance of the service being placed. */
static void change_devices(const struct tally *t, struct tally_host *h,
                           const struct service_spec *spec, bool reserve)
{
    struct tally_devices *d = t->devices;
    struct free_resources *left = &d->left[h - t->hosts];
    struct device_demand want = devices_make_demand(&d->kinds, &spec->resources);

    if (reserve)
        devices_reserve(left, &want, devices_choose(left, &want));
    else
        devices_release(left, &want);
    d->fragmentation[h - t->hosts] = fragment_measure(left, &d->mix);
    evaluate_devices(t, h);
}

void tally_add(struct tally *t, const struct ulid *node, const struct service_spec *spec)
{
    struct tally_host *h = tally_find(t, node);

    if (!h)
        return;
    h->placements++;
    h->service_count++;
    add_resources(&h->used, &spec->resources);
    if (t->tags && spec->over.len)
        add_domain_count(t, h, 1);
    if (t->devices)
        change_devices(t, h, spec, /* reserve= */ true);
}

void tally_remove(struct tally *t, const struct ulid *node, const struct service_spec *spec)
{
    struct tally_host *h = tally_find(t, node);

    if (!h)
        return;
    h->placements--;
    h->service_count--;
    h->used.cpu_millis -= spec->resources.cpu_millis;
    h->used.memory_bytes -= spec->resources.memory_bytes;
    h->used.disk_bytes -= spec->resources.disk_bytes;
    if (t->tags && spec->over.len)
        add_domain_count(t, h, UINT32_MAX); /* wraps to subtract 1 */
    if (t->devices)
        change_devices(t, h, spec, /* reserve= */ false);
}

void tally_exclude_host(struct tally *t, const struct ulid *node)
{
    const struct tally_host *h = tally_find(t, node);

    if (!h)
        return;
    t->count--;
    for (size_t k = (size_t)(h - t->hosts); k < t->count; k++) {
        t->hosts[k] = t->hosts[k + 1];
        if (t->devices) {
            t->devices->left[k] = t->devices->left[k + 1];
            t->devices->fragmentation[k] = t->devices->fragmentation[k + 1];
        }
    }
}

struct resources tally_allocatable(const struct resources *capacity, const struct resources *claims)
{
    return (struct resources){
        .cpu_millis = claims->cpu_millis ? claims->cpu_millis : capacity->cpu_millis,
        .memory_bytes = claims->memory_bytes ? claims->memory_bytes : capacity->memory_bytes,
        .disk_bytes = claims->disk_bytes,
    };
}

static bool fits_limit(uint64_t limit, uint64_t used, uint64_t want)
{
    return !limit || used + want <= limit;
}

bool tally_fits(const struct tally_host *h, const struct service_spec *spec)
{
    const struct resources *want = &spec->resources;

    return !h->barred && !h->conflict.other.len &&
           (h->capacity.devices ? !h->no_devices : !want->devices) &&
           fits_limit(h->allocatable.cpu_millis, h->used.cpu_millis, want->cpu_millis) &&
           fits_limit(h->allocatable.memory_bytes, h->used.memory_bytes, want->memory_bytes) &&
           fits_limit(h->allocatable.disk_bytes, h->used.disk_bytes, want->disk_bytes);
}

bool tally_overcommits(const struct tally_host *h, const struct service_spec *spec)
{
    const struct resources *want = &spec->resources;

    return !fits_limit(h->capacity.cpu_millis, h->used.cpu_millis, want->cpu_millis) ||
           !fits_limit(h->capacity.memory_bytes, h->used.memory_bytes, want->memory_bytes);
}

static uint32_t to_permille(uint64_t used, uint64_t of)
{
    if (!of)
        return 0;
    return used >= of ? 1000 : (uint32_t)(used / (of / 1000 + 1));
}

uint32_t tally_permille(const struct tally_host *h, const struct service_spec *spec)
{
    uint32_t cpu =
        to_permille(h->used.cpu_millis + spec->resources.cpu_millis, h->capacity.cpu_millis);
    uint32_t memory =
        to_permille(h->used.memory_bytes + spec->resources.memory_bytes, h->capacity.memory_bytes);

    return cpu > memory ? cpu : memory;
}

static int compare_descending(int64_t a, int64_t b)
{
    return (a < b) - (a > b);
}

static int compare_ascending(int64_t a, int64_t b)
{
    return compare_descending(b, a);
}

static int compare_for_pack(const struct service_spec *spec, const struct tally_host *a,
                            const struct tally_host *b)
{
    int order = compare_descending(a->preferences, b->preferences);

    order = order ? order : compare_ascending(a->domain_count, b->domain_count);
    order = order ? order : compare_ascending(a->cost, b->cost);
    order = order ? order : compare_descending(tally_permille(a, spec), tally_permille(b, spec));
    return order ? order : compare_descending(a->placements, b->placements);
}

/* Each satisfied preference offsets only one instance. Otherwise all instances would land on one host, and fail with
 * it. */
static int compare_for_spread(const struct service_spec *spec, const struct tally_host *a,
                              const struct tally_host *b)
{
    int64_t bonus = (int64_t)a->preferences - b->preferences;
    int order = a->domain_count || b->domain_count
                    ? compare_ascending(a->domain_count, b->domain_count + bonus)
                    : 0;

    order = order ? order : compare_ascending(a->service_count, b->service_count + bonus);
    if (!order && spec->resources.devices)
        order = compare_ascending(a->cost, b->cost);
    order = order ? order : compare_ascending(tally_permille(a, spec), tally_permille(b, spec));
    return order ? order : compare_ascending(a->placements, b->placements);
}

int tally_compare_hosts(const struct service_spec *spec, const struct tally_host *a,
                        const struct tally_host *b)
{
    bool overcommits = tally_overcommits(a, spec);

    /* A deliberate bug for testing the simulator: an order that depends on addresses. */
    if (PLANTED(PLANT_UNORDERED_ITERATION))
        return (int)(((uintptr_t)a ^ (uintptr_t)spec) >> 4) % 7 -
               (int)(((uintptr_t)b ^ (uintptr_t)spec) >> 4) % 7;
    if (overcommits != tally_overcommits(b, spec))
        return overcommits ? 1 : -1;
    if (spec->strategy == STRATEGY_CHEAP && a->price != b->price)
        return compare_ascending(a->price, b->price);
    if (a->bad_quarters != b->bad_quarters)
        return compare_ascending(a->bad_quarters, b->bad_quarters);
    return spec->strategy == STRATEGY_PACK || spec->strategy == STRATEGY_CHEAP
               ? compare_for_pack(spec, a, b)
               : compare_for_spread(spec, a, b);
}

uint64_t tally_score(const struct service *s, const struct slot *slot, const struct tally_host *h)
{
    struct ulid key = {0};

    for (size_t k = 0; k < sizeof(key.b); k++)
        key.b[k] = s->id.b[k] ^ slot->b[k];
    return rank_score(&key, &h->node, 1);
}

bool tally_is_better(const struct catalog *c, const struct service *s, const struct slot *slot,
                     const struct tally_host *a, const struct tally_host *b)
{
    int order = tally_compare_hosts(service_spec(c, s), a, b);

    return order ? order < 0 : tally_score(s, slot, a) > tally_score(s, slot, b);
}
