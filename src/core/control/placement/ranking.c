#include "core/control/placement/ranking.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/placement_history.h"
#include "core/control/placement/ranking_internal.h"
#include "core/control/services/affinity.h"
#include "core/state/hash.h"
#include "lib/base/plant.h"

uint32_t rendezvous_weight(const struct member *m)
{
    uint64_t cpus = m->row ? m->row->capacity.cpu_millis / 1000 : 0;

    if (cpus < 1)
        return 1;
    return cpus < RENDEZVOUS_WEIGHT_MAX ? (uint32_t)cpus : RENDEZVOUS_WEIGHT_MAX;
}

uint64_t rendezvous_score(const struct ulid *service, const struct ulid *node, uint32_t weight)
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

struct ranking_devices {
    struct device_kinds kinds;
    struct demand_mix mix;            /* the requests of all placements */
    struct device_demand want;        /* the request of the service being placed */
    struct free_resources *available; /* free resources per host */
    uint64_t *fragmentation;          /* device_fragmentation() per host */
};

struct ranked_host *ranking_find_host(const struct ranking *r, const struct ulid *node)
{
    size_t from = 0, to = r->count;

    while (from < to) {
        size_t k = from + (to - from) / 2;
        int order = ulid_compare(&r->hosts[k].node, node);

        if (order == 0)
            return &r->hosts[k];
        if (order < 0)
            from = k + 1;
        else
            to = k;
    }
    return NULL;
}

static void add_resources(struct resources *total, const struct resources *more)
{
    total->cpu_millis += more->cpu_millis;
    total->memory_bytes += more->memory_bytes;
    total->disk_bytes += more->disk_bytes;
}

/* The mask of the placement's devices: as reported by its host, or else predicted. */
static uint32_t get_device_mask(const struct catalog *c, const struct placement *p,
                                const struct free_resources *available,
                                const struct device_demand *want)
{
    const struct instance *i = want->devices ? catalog_placed_instance(c, p) : NULL;
    struct arena mem = {0};
    uint32_t reported = i ? instance_decode(i, &mem)->devices : 0;

    arena_deinit(&mem);
    return reported ? reported : devices_choose(available, want);
}

static void count_devices(struct ranking *r, const struct catalog *c, const struct placement *p,
                          const struct resources *resources, const struct ranked_host *h)
{
    struct device_demand want = devices_make_demand(&r->devices->kinds, resources);
    struct free_resources *available = &r->devices->available[h - r->hosts];

    devices_reserve(available, &want, get_device_mask(c, p, available, &want));
    demand_mix_add(&r->devices->mix, &want, 1);
}

/* Sets the host's `lacks_devices` and `fragment_cost` for the service being placed. */
static void evaluate_devices(const struct ranking *r, struct ranked_host *h)
{
    const struct ranking_devices *d = r->devices;
    struct free_resources after = d->available[h - r->hosts];
    uint32_t units;

    h->lacks_devices = d->want.devices && !devices_choose(&after, &d->want);
    h->fragment_cost = 0;
    if (!h->lacks_devices && device_packing_fits(&after, &d->want))
        h->fragment_cost =
            device_packing_cost(d->fragmentation[h - r->hosts],
                                device_packing_reserve(&after, &d->want, &d->mix, &units));
}

static void init_devices(struct ranking *r)
{
    bool any = false;

    for (size_t k = 0; k < r->count; k++)
        any = any || r->hosts[k].capacity.devices;
    if (!any)
        return;
    r->devices = arena_alloc(r->mem, sizeof(*r->devices));
    r->devices->available = arena_array(r->mem, r->count, sizeof(*r->devices->available));
    r->devices->fragmentation = arena_array(r->mem, r->count, sizeof(*r->devices->fragmentation));
    for (size_t k = 0; k < r->count; k++)
        r->devices->available[k] = devices_from_capacity(&r->devices->kinds, &r->hosts[k].capacity);
}

/* Selects the slots that reserve resources, like a precomputed service_wants_slot(). A job's run always reserves
 * them, although a job wants no slot between runs. */
struct slot_filter {
    bool all, per_host;
    uint32_t slot_count;
};

static struct slot_filter make_slot_filter(const struct catalog *c, const struct service *s)
{
    bool per_host = service_is_per_host(s);

    return (struct slot_filter){.all = s->is_job,
                                .per_host = per_host && service_is_active(c, s),
                                .slot_count = per_host ? 0 : service_desired_count(c, s)};
}

static bool reserves_resources(const struct slot_filter *filter, const struct placement *p)
{
    return filter->all || (p->slot.len == SLOT_NODE_LEN
                               ? filter->per_host
                               : !filter->per_host && slot_number(&p->slot) < filter->slot_count);
}

static void count_service(struct ranking *r, const struct catalog *c, const struct service *s)
{
    const struct resources *needs = &startable_spec(c, s)->resources;
    struct slot_filter filter = make_slot_filter(c, s);
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct ranked_host *h =
            reserves_resources(&filter, p) ? ranking_find_host(r, &p->row.node) : NULL;

        if (!h)
            continue;
        h->placements++;
        add_resources(&h->used, needs);
        if (r->devices)
            count_devices(r, c, p, needs, h);
    }
}

static void build_host_list(struct ranking *r, const struct catalog *c)
{
    struct service *s;

    r->generation = c->placement_version;
    r->hosts = arena_array(r->mem, members_count(c->members), sizeof(*r->hosts));
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (!node_is_alive(c, &m->id) || !m->row)
            continue;
        r->hosts[r->count++] = (struct ranked_host){
            .node = m->id,
            .capacity = m->row->capacity,
            .allocatable = ranking_allocatable(&m->row->capacity, &m->row->allocatable)};
    }
    init_devices(r);
    SERVICES_FOREACH(s, c)
    {
        if (service_is_active(c, s))
            count_service(r, c, s);
    }
    for (size_t k = 0; r->devices && k < r->count; k++)
        r->devices->fragmentation[k] =
            device_fragmentation(&r->devices->available[k], &r->devices->mix);
}

/* Adds `delta` to the domain_count of every host in the same domain as `at`. */
static void add_domain_count(const struct ranking *r, const struct ranked_host *at, uint32_t delta)
{
    for (size_t k = 0; k < r->count; k++) {
        if (bytes_equal(r->hosts[k].domain, at->domain))
            r->hosts[k].domain_count += delta;
    }
}

static void evaluate_tags(const struct ranking *r, const struct service_spec *spec)
{
    for (size_t k = 0; k < r->count; k++) {
        struct ranked_host *h = &r->hosts[k];
        const struct member *m = members_get(r->tag_catalog->members, &h->node);

        h->fails_constraints = !m || !tags_allow_service(m, spec);
        h->preferences = m ? tags_count_preferred(m, spec) : 0;
        h->domain = m ? tags_value(m, spec->spread_tag) : (struct bytes){0};
    }
    for (size_t k = 0; spec->spread_tag.len && k < r->count; k++) {
        if (r->hosts[k].service_count)
            add_domain_count(r, &r->hosts[k], r->hosts[k].service_count);
    }
}

/* Computes the inputs of the cheap and adaptive strategies. */
static void evaluate_strategy(struct ranking *r, const struct catalog *c, const struct service *s)
{
    enum strategy strategy = startable_spec(c, s)->strategy;

    for (size_t k = 0; k < r->count; k++) {
        struct ranked_host *h = &r->hosts[k];
        const struct member *m =
            strategy == STRATEGY_CHEAP ? members_get(c->members, &h->node) : NULL;

        h->starts = h->bad_starts = h->bad_quarters = 0;
        h->price = m ? tags_cost(m) : 0;
    }
    if (strategy == STRATEGY_ADAPTIVE)
        placement_history_count(r, s);
}

void ranking_revalidate(struct ranking *r, const struct catalog *c)
{
    if (affinity_is_used(c)) /* `generation` misses changes of related services' instances */
        r->service = (struct ulid){0};
    if (r->generation == c->placement_version && !r->devices && !r->uses_history)
        return;
    arena_reset(r->mem);
    *r = (struct ranking){.mem = r->mem};
}

void ranking_select_service(struct ranking *r, const struct catalog *c, const struct service *s)
{
    struct placement *p;

    if (!r->hosts)
        build_host_list(r, c);
    if (ulid_equal(&r->service, &s->id))
        return; /* ranking_reserve() and ranking_release() have kept it current */
    struct slot_filter filter = make_slot_filter(c, s);

    r->service = s->id;
    for (size_t k = 0; k < r->count; k++)
        r->hosts[k].service_count = 0;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        struct ranked_host *h =
            reserves_resources(&filter, p) ? ranking_find_host(r, &p->row.node) : NULL;

        if (h)
            h->service_count++;
    }
    bool has_tags = tags_are_specified(startable_spec(c, s));

    r->tag_catalog = has_tags ? c : NULL;
    for (size_t k = 0; k < r->count; k++) {
        r->hosts[k].domain_count = r->hosts[k].preferences = r->hosts[k].fails_constraints = 0;
        r->hosts[k].conflict = (struct affinity_exclusion){0};
        r->hosts[k].blockers = 0;
    }
    if (has_tags)
        evaluate_tags(r, startable_spec(c, s));
    r->awaits_other = false;
    if (affinity_is_used(c) || r->dry_run_specs_n)
        colocation_apply_rules(r, c, s);
    evaluate_strategy(r, c, s);
    if (r->devices)
        r->devices->want =
            devices_make_demand(&r->devices->kinds, &startable_spec(c, s)->resources);
    for (size_t k = 0; r->devices && k < r->count; k++)
        evaluate_devices(r, &r->hosts[k]);
}

/* Reserves or releases the devices of one instance of the service being placed. */
static void change_devices(const struct ranking *r, struct ranked_host *h,
                           const struct service_spec *spec, bool reserve)
{
    struct ranking_devices *d = r->devices;
    struct free_resources *available = &d->available[h - r->hosts];
    struct device_demand want = devices_make_demand(&d->kinds, &spec->resources);

    if (reserve)
        devices_reserve(available, &want, devices_choose(available, &want));
    else
        devices_release(available, &want);
    d->fragmentation[h - r->hosts] = device_fragmentation(available, &d->mix);
    evaluate_devices(r, h);
}

void ranking_reserve(struct ranking *r, const struct ulid *node, const struct service_spec *spec)
{
    struct ranked_host *h = ranking_find_host(r, node);

    if (!h)
        return;
    h->placements++;
    h->service_count++;
    add_resources(&h->used, &spec->resources);
    if (r->tag_catalog && spec->spread_tag.len)
        add_domain_count(r, h, 1);
    if (r->devices)
        change_devices(r, h, spec, /* reserve= */ true);
}

void ranking_release(struct ranking *r, const struct ulid *node, const struct service_spec *spec)
{
    struct ranked_host *h = ranking_find_host(r, node);

    if (!h)
        return;
    h->placements--;
    h->service_count--;
    h->used.cpu_millis -= spec->resources.cpu_millis;
    h->used.memory_bytes -= spec->resources.memory_bytes;
    h->used.disk_bytes -= spec->resources.disk_bytes;
    if (r->tag_catalog && spec->spread_tag.len)
        add_domain_count(r, h, UINT32_MAX); /* wraps to subtract 1 */
    if (r->devices)
        change_devices(r, h, spec, /* reserve= */ false);
}

void ranking_exclude_host(struct ranking *r, const struct ulid *node)
{
    const struct ranked_host *h = ranking_find_host(r, node);

    if (!h)
        return;
    r->count--;
    for (size_t k = (size_t)(h - r->hosts); k < r->count; k++) {
        r->hosts[k] = r->hosts[k + 1];
        if (r->devices) {
            r->devices->available[k] = r->devices->available[k + 1];
            r->devices->fragmentation[k] = r->devices->fragmentation[k + 1];
        }
    }
}

struct resources ranking_allocatable(const struct resources *capacity,
                                     const struct resources *limits)
{
    return (struct resources){
        .cpu_millis = limits->cpu_millis ? limits->cpu_millis : capacity->cpu_millis,
        .memory_bytes = limits->memory_bytes ? limits->memory_bytes : capacity->memory_bytes,
        .disk_bytes = limits->disk_bytes,
    };
}

static bool fits_limit(uint64_t limit, uint64_t used, uint64_t want)
{
    return !limit || used + want <= limit;
}

bool ranking_host_fits(const struct ranked_host *h, const struct service_spec *spec)
{
    const struct resources *want = &spec->resources;

    return !h->fails_constraints && !h->conflict.other.len &&
           (h->capacity.devices ? !h->lacks_devices : !want->devices) &&
           fits_limit(h->allocatable.cpu_millis, h->used.cpu_millis, want->cpu_millis) &&
           fits_limit(h->allocatable.memory_bytes, h->used.memory_bytes, want->memory_bytes) &&
           fits_limit(h->allocatable.disk_bytes, h->used.disk_bytes, want->disk_bytes);
}

bool ranking_overcommits(const struct ranked_host *h, const struct service_spec *spec)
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

uint32_t ranking_used_permille(const struct ranked_host *h, const struct service_spec *spec)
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

static int compare_for_pack(const struct service_spec *spec, const struct ranked_host *a,
                            const struct ranked_host *b)
{
    int order = compare_descending(a->preferences, b->preferences);

    order = order ? order : compare_ascending(a->domain_count, b->domain_count);
    order = order ? order : compare_ascending(a->fragment_cost, b->fragment_cost);
    order =
        order ? order
              : compare_descending(ranking_used_permille(a, spec), ranking_used_permille(b, spec));
    return order ? order : compare_descending(a->placements, b->placements);
}

/* Each satisfied preference offsets only one instance. Otherwise all instances would land on one host, and fail with
 * it. */
static int compare_for_spread(const struct service_spec *spec, const struct ranked_host *a,
                              const struct ranked_host *b)
{
    int64_t bonus = (int64_t)a->preferences - b->preferences;
    int order = a->domain_count || b->domain_count
                    ? compare_ascending(a->domain_count, b->domain_count + bonus)
                    : 0;

    order = order ? order : compare_ascending(a->service_count, b->service_count + bonus);
    if (!order && spec->resources.devices)
        order = compare_ascending(a->fragment_cost, b->fragment_cost);
    order = order
                ? order
                : compare_ascending(ranking_used_permille(a, spec), ranking_used_permille(b, spec));
    return order ? order : compare_ascending(a->placements, b->placements);
}

int ranking_compare_hosts(const struct service_spec *spec, const struct ranked_host *a,
                          const struct ranked_host *b)
{
    bool overcommits = ranking_overcommits(a, spec);

    /* A deliberate bug for testing the simulator: an order that depends on addresses. */
    if (PLANTED(PLANT_UNORDERED_ITERATION))
        return (int)(((uintptr_t)a ^ (uintptr_t)spec) >> 4) % 7 -
               (int)(((uintptr_t)b ^ (uintptr_t)spec) >> 4) % 7;
    if (overcommits != ranking_overcommits(b, spec))
        return overcommits ? 1 : -1;
    if (spec->strategy == STRATEGY_CHEAP && a->price != b->price)
        return compare_ascending(a->price, b->price);
    if (a->bad_quarters != b->bad_quarters)
        return compare_ascending(a->bad_quarters, b->bad_quarters);
    return spec->strategy == STRATEGY_PACK || spec->strategy == STRATEGY_CHEAP
               ? compare_for_pack(spec, a, b)
               : compare_for_spread(spec, a, b);
}

uint64_t ranking_tie_breaker(const struct service *s, const struct slot *slot,
                             const struct ranked_host *h)
{
    struct ulid key = {0};

    for (size_t k = 0; k < sizeof(key.b); k++)
        key.b[k] = s->id.b[k] ^ slot->b[k];
    return rendezvous_score(&key, &h->node, 1);
}
