#include "core/control/placement/rank.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/placement_history.h"
#include "core/control/services/affinity.h"
#include "core/state/hash.h"
#include "lib/base/plant.h"

uint32_t rank_weight(const struct member *m)
{
    uint64_t processors = m->row ? m->row->capacity.cpu_millis / 1000 : 0;

    if (processors < 1)
        return 1;
    return processors < RANK_WEIGHT_MAX ? (uint32_t)processors : RANK_WEIGHT_MAX;
}

uint64_t rank_score(const struct ulid *service, const struct ulid *node, uint32_t weight)
{
    uint8_t key[sizeof(node->b) + 1];
    uint64_t best = 0;

    for (size_t k = 0; k < sizeof(node->b); k++)
        key[k] = node->b[k];
    for (uint32_t draw = 0; draw < weight; draw++) {
        key[sizeof(node->b)] = (uint8_t)draw;
        uint64_t score = hash64_pair(ulid_bytes(service), bytes_of(key, sizeof(key)));

        if (score > best)
            best = score;
    }
    return best;
}

struct tally_devices {
    struct device_kinds kinds;
    struct demand_mix mix;     /* the requests of all placements */
    struct device_demand want; /* the request of the service being placed */
    struct leftover *left;     /* free resources per host */
    uint64_t *lost;            /* fragment_of() per host */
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
static uint32_t units_of(const struct catalog *c, const struct placement *p,
                         const struct leftover *left, const struct device_demand *want)
{
    const struct instance *i = want->devices ? catalog_placed(c, p) : NULL;
    struct arena mem = {0};
    uint32_t told = i ? instance_says(i, &mem)->devices : 0;

    arena_deinit(&mem);
    return told ? told : devices_choose(left, want);
}

static void count_devices(struct tally *t, const struct catalog *c, const struct placement *p,
                          const struct resources *resources, const struct tally_host *h)
{
    struct device_demand want = devices_wanted(&t->devices->kinds, resources);
    struct leftover *left = &t->devices->left[h - t->hosts];

    devices_take(left, &want, units_of(c, p, left, &want));
    demand_mix_add(&t->devices->mix, &want, 1);
}

/* Sets the host's `no_devices` and `cost` for the service being placed. */
static void look_at_devices(const struct tally *t, struct tally_host *h)
{
    const struct tally_devices *d = t->devices;
    struct leftover after = d->left[h - t->hosts];
    uint32_t units;

    h->no_devices = d->want.devices && !devices_choose(&after, &d->want);
    h->cost = 0;
    if (!h->no_devices && leftover_fits(&after, &d->want))
        h->cost =
            fragment_cost(d->lost[h - t->hosts], fragment_take(&after, &d->want, &d->mix, &units));
}

static void begin_devices(struct tally *t)
{
    bool any = false;

    for (size_t k = 0; k < t->count; k++)
        any = any || t->hosts[k].capacity.devices;
    if (!any)
        return;
    t->devices = arena_alloc(t->mem, sizeof(*t->devices));
    t->devices->left = arena_array(t->mem, t->count, sizeof(*t->devices->left));
    t->devices->lost = arena_array(t->mem, t->count, sizeof(*t->devices->lost));
    for (size_t k = 0; k < t->count; k++)
        t->devices->left[k] = devices_of(&t->devices->kinds, &t->hosts[k].capacity);
}

/* Selects the slots that reserve resources, like a precomputed service_wants_slot(). A job's run always reserves
 * them, although a job wants no slot between runs. */
struct given {
    bool all, hosts;
    uint32_t n;
};

static struct given given_of(const struct catalog *c, const struct service *s)
{
    bool hosts = service_every_host(s);

    return (struct given){.all = s->job,
                          .hosts = hosts && service_active(c, s),
                          .n = hosts ? 0 : service_wanted(c, s)};
}

static bool is_given(const struct given *g, const struct placement *p)
{
    return g->all ||
           (p->slot.len == SLOT_NODE_LEN ? g->hosts : !g->hosts && slot_number(&p->slot) < g->n);
}

static void count_service(struct tally *t, const struct catalog *c, const struct service *s)
{
    const struct resources *needs = &service_spec(c, s)->resources;
    struct given given = given_of(c, s);
    struct placement *p;

    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        struct tally_host *h = is_given(&given, p) ? tally_find(t, &p->row.node) : NULL;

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

    t->given = c->given;
    t->hosts = arena_array(t->mem, members_count(c->members), sizeof(*t->hosts));
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (!node_lives(c, &m->id) || !m->row)
            continue;
        t->hosts[t->count++] =
            (struct tally_host){.node = m->id,
                                .capacity = m->row->capacity,
                                .most = tally_most(&m->row->capacity, &m->row->claims)};
    }
    begin_devices(t);
    SERVICES_FOREACH(s, c)
    {
        if (service_active(c, s))
            count_service(t, c, s);
    }
    for (size_t k = 0; t->devices && k < t->count; k++)
        t->devices->lost[k] = fragment_of(&t->devices->left[k], &t->devices->mix);
}

/* Adds `delta` to the domain_count of every host in the same domain as `at`. */
static void count_place(const struct tally *t, const struct tally_host *at, uint32_t more)
{
    for (size_t k = 0; k < t->count; k++) {
        if (bytes_equal(t->hosts[k].place, at->place))
            t->hosts[k].of_place += more;
    }
}

static void look_at_tags(const struct tally *t, const struct service_spec *spec)
{
    for (size_t k = 0; k < t->count; k++) {
        struct tally_host *h = &t->hosts[k];
        const struct member *m = members_get(t->tags->members, &h->node);

        h->barred = !m || !tags_allow(m, spec);
        h->liked = m ? tags_liked(m, spec) : 0;
        h->place = m ? tags_value(m, spec->over) : (struct bytes){0};
    }
    for (size_t k = 0; spec->over.len && k < t->count; k++) {
        if (t->hosts[k].of_service)
            count_place(t, &t->hosts[k], t->hosts[k].of_service);
    }
}

/* Computes the inputs of the cheap and adaptive strategies. */
static void look_at_strategy(struct tally *t, const struct catalog *c, const struct service *s)
{
    enum strategy strategy = service_spec(c, s)->strategy;

    for (size_t k = 0; k < t->count; k++) {
        struct tally_host *h = &t->hosts[k];
        const struct member *m =
            strategy == STRATEGY_CHEAP ? members_get(c->members, &h->node) : NULL;

        h->starts = h->bad = h->badly = 0;
        h->price = m ? tags_cost(m) : 0;
    }
    if (strategy == STRATEGY_ADAPTIVE)
        fared_count(t, s);
}

void tally_keep(struct tally *t, const struct catalog *c)
{
    if (affinity_is_used(c)) /* `generation` misses changes of related services' instances */
        t->service = (struct ulid){0};
    if (t->given == c->given && !t->devices && !t->learns)
        return;
    arena_reset(t->mem);
    *t = (struct tally){.mem = t->mem};
}

void tally_service(struct tally *t, const struct catalog *c, const struct service *s)
{
    struct placement *p;

    if (!t->hosts)
        count_all(t, c);
    if (ulid_equal(&t->service, &s->id))
        return; /* tally_add() and tally_remove() have kept it current */
    struct given given = given_of(c, s);

    t->service = s->id;
    for (size_t k = 0; k < t->count; k++)
        t->hosts[k].of_service = 0;
    TREE_FOREACH_FROM(p, placement_tree, service_placements(s))
    {
        struct tally_host *h = is_given(&given, p) ? tally_find(t, &p->row.node) : NULL;

        if (h)
            h->of_service++;
    }
    t->tags = tags_are_said(service_spec(c, s)) ? c : NULL;
    for (size_t k = 0; k < t->count; k++) {
        t->hosts[k].of_place = t->hosts[k].liked = t->hosts[k].barred = 0;
        t->hosts[k].objection = (struct objection){0};
        t->hosts[k].shunned = 0;
    }
    if (t->tags)
        look_at_tags(t, service_spec(c, s));
    t->awaits = false;
    if (affinity_is_used(c) || t->applied_n)
        colocation_count(t, c, s);
    look_at_strategy(t, c, s);
    if (t->devices)
        t->devices->want = devices_wanted(&t->devices->kinds, &service_spec(c, s)->resources);
    for (size_t k = 0; t->devices && k < t->count; k++)
        look_at_devices(t, &t->hosts[k]);
}

/* Reserves or releases the devices of one instance of the service being placed. */
static void change_devices(const struct tally *t, struct tally_host *h,
                           const struct service_spec *spec, bool more)
{
    struct tally_devices *d = t->devices;
    struct leftover *left = &d->left[h - t->hosts];
    struct device_demand want = devices_wanted(&d->kinds, &spec->resources);

    if (more)
        devices_take(left, &want, devices_choose(left, &want));
    else
        devices_return(left, &want);
    d->lost[h - t->hosts] = fragment_of(left, &d->mix);
    look_at_devices(t, h);
}

void tally_add(struct tally *t, const struct ulid *node, const struct service_spec *spec)
{
    struct tally_host *h = tally_find(t, node);

    if (!h)
        return;
    h->placements++;
    h->of_service++;
    add_resources(&h->used, &spec->resources);
    if (t->tags && spec->over.len)
        count_place(t, h, 1);
    if (t->devices)
        change_devices(t, h, spec, /* more= */ true);
}

void tally_remove(struct tally *t, const struct ulid *node, const struct service_spec *spec)
{
    struct tally_host *h = tally_find(t, node);

    if (!h)
        return;
    h->placements--;
    h->of_service--;
    h->used.cpu_millis -= spec->resources.cpu_millis;
    h->used.memory_bytes -= spec->resources.memory_bytes;
    h->used.disk_bytes -= spec->resources.disk_bytes;
    if (t->tags && spec->over.len)
        count_place(t, h, UINT32_MAX); /* wraps to subtract 1 */
    if (t->devices)
        change_devices(t, h, spec, /* more= */ false);
}

struct resources tally_most(const struct resources *capacity, const struct resources *claims)
{
    return (struct resources){
        .cpu_millis = claims->cpu_millis ? claims->cpu_millis : capacity->cpu_millis,
        .memory_bytes = claims->memory_bytes ? claims->memory_bytes : capacity->memory_bytes,
        .disk_bytes = claims->disk_bytes,
    };
}

static bool has_room(uint64_t most, uint64_t used, uint64_t want)
{
    return !most || used + want <= most;
}

bool tally_fits(const struct tally_host *h, const struct service_spec *spec)
{
    const struct resources *want = &spec->resources;

    return !h->barred && !h->objection.other.len &&
           (h->capacity.devices ? !h->no_devices : !want->devices) &&
           has_room(h->most.cpu_millis, h->used.cpu_millis, want->cpu_millis) &&
           has_room(h->most.memory_bytes, h->used.memory_bytes, want->memory_bytes) &&
           has_room(h->most.disk_bytes, h->used.disk_bytes, want->disk_bytes);
}

bool tally_crowds(const struct tally_host *h, const struct service_spec *spec)
{
    const struct resources *want = &spec->resources;

    return !has_room(h->capacity.cpu_millis, h->used.cpu_millis, want->cpu_millis) ||
           !has_room(h->capacity.memory_bytes, h->used.memory_bytes, want->memory_bytes);
}

static uint32_t permille(uint64_t used, uint64_t of)
{
    if (!of)
        return 0;
    return used >= of ? 1000 : (uint32_t)(used / (of / 1000 + 1));
}

uint32_t tally_permille(const struct tally_host *h, const struct service_spec *spec)
{
    uint32_t cpu =
        permille(h->used.cpu_millis + spec->resources.cpu_millis, h->capacity.cpu_millis);
    uint32_t memory =
        permille(h->used.memory_bytes + spec->resources.memory_bytes, h->capacity.memory_bytes);

    return cpu > memory ? cpu : memory;
}

static int more_first(int64_t a, int64_t b)
{
    return (a < b) - (a > b);
}

static int less_first(int64_t a, int64_t b)
{
    return more_first(b, a);
}

static int pack_order(const struct service_spec *spec, const struct tally_host *a,
                      const struct tally_host *b)
{
    int order = more_first(a->liked, b->liked);

    order = order ? order : less_first(a->of_place, b->of_place);
    order = order ? order : less_first(a->cost, b->cost);
    order = order ? order : more_first(tally_permille(a, spec), tally_permille(b, spec));
    return order ? order : more_first(a->placements, b->placements);
}

/* Each satisfied preference offsets only one instance. Otherwise all instances would land on one host, and fail with
 * it. */
static int spread_order(const struct service_spec *spec, const struct tally_host *a,
                        const struct tally_host *b)
{
    int64_t liked = (int64_t)a->liked - b->liked;
    int order = a->of_place || b->of_place ? less_first(a->of_place, b->of_place + liked) : 0;

    order = order ? order : less_first(a->of_service, b->of_service + liked);
    if (!order && spec->resources.devices)
        order = less_first(a->cost, b->cost);
    order = order ? order : less_first(tally_permille(a, spec), tally_permille(b, spec));
    return order ? order : less_first(a->placements, b->placements);
}

int tally_order(const struct service_spec *spec, const struct tally_host *a,
                const struct tally_host *b)
{
    bool crowds = tally_crowds(a, spec);

    if (PLANTED(PLANT_UNORDERED_ITERATION))
        return (int)(((uintptr_t)a ^ (uintptr_t)spec) >> 4) % 7 -
               (int)(((uintptr_t)b ^ (uintptr_t)spec) >> 4) % 7;
    if (crowds != tally_crowds(b, spec))
        return crowds ? 1 : -1;
    if (spec->strategy == STRATEGY_CHEAP && a->price != b->price)
        return less_first(a->price, b->price);
    if (a->badly != b->badly)
        return less_first(a->badly, b->badly);
    return spec->strategy == STRATEGY_PACK || spec->strategy == STRATEGY_CHEAP
               ? pack_order(spec, a, b)
               : spread_order(spec, a, b);
}

uint64_t tally_score(const struct service *s, const struct slot *slot, const struct tally_host *h)
{
    struct ulid key = {0};

    for (size_t k = 0; k < sizeof(key.b); k++)
        key.b[k] = s->id.b[k] ^ slot->b[k];
    return rank_score(&key, &h->node, 1);
}

bool tally_better(const struct catalog *c, const struct service *s, const struct slot *slot,
                  const struct tally_host *a, const struct tally_host *b)
{
    int order = tally_order(service_spec(c, s), a, b);

    return order ? order < 0 : tally_score(s, slot, a) > tally_score(s, slot, b);
}
