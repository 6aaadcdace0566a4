/*
 * Seeded scenarios: three stacks with equal names on up to seven hosts, with partitions, crashes and changes. The
 * address range is small and most scenarios start in a partition, so claims collide. Each host has a model of its
 * kernel, which executes the nft commands that the daemon would send.
 *
 * After every step, no container may reach one that it shares no network with, even if packets cross a partition that
 * rows do not. After healing, no address has two owners and every permitted connection works. KITH_SEEDS sets the
 * number of scenarios, and KITH_SEED the first.
 */
#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "lib/base/mem.h"
#include "world.h"

#include "test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STACKS   3u
#define KINDS    3u
#define SERVICES (STACKS * KINDS)
#define CHANGES  12u

/* web is on `front`, db on `back`, and api on both. Every stack uses the same names. */
static const char *const kinds[KINDS] = {"web", "api", "db"};

struct element {
    char set[24], key[64], value[48];
};

struct table {
    struct element *items;
    size_t count;
};

struct kernel {
    struct table table;
    struct ruleset ruleset;
    struct network_plan plan; /* in mem */
    struct arena mem;
    uint64_t boots; /* of the daemon that wrote the table */
};

static struct story {
    uint64_t seed;
    struct rng rng;
    struct world *w;
    struct kernel kernels[WORLD_NODES_MAX];
    uint32_t counts[SERVICES];
    uint64_t plans, checked; /* how many were applied, and how many at the last check */
    uint32_t checked_pid;
} story;

static unsigned moved_blocks; /* in all stories */

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void require(bool condition, const char *what)
{
    if (condition)
        return;
    if (number_of("KITH_SEEDS", 0) == 1)
        world_complain(story.w, what);
    fail_msg("%s: KITH_SEEDS=1 KITH_SEED=%llu test-control-network_seeds", what,
             (unsigned long long)story.seed);
}

static unsigned below(unsigned limit)
{
    return (unsigned)rng_below(&story.rng, limit);
}

/* ---- nftables ---- */

static struct element *find(const struct table *t, const char *set, const char *key)
{
    for (size_t k = 0; k < t->count; k++) {
        if (strcmp(t->items[k].key, key) == 0 && strcmp(t->items[k].set, set) == 0)
            return &t->items[k];
    }
    return NULL;
}

static void change_element(struct table *t, bool adds, const char *set, char *key)
{
    char *value = strstr(key, " : ");

    if (value)
        *value = '\0';
    struct element *found = find(t, set, key);

    require(adds == !found, "nft would refuse an element");
    if (found) {
        *found = t->items[--t->count];
        return;
    }
    t->items = mem_grow(t->items, t->count + 1, sizeof(*t->items));
    found = &t->items[t->count++];
    snprintf(found->set, sizeof(found->set), "%s", set);
    snprintf(found->key, sizeof(found->key), "%s", key);
    snprintf(found->value, sizeof(found->value), "%s", value ? value + 3 : "");
}

static void execute(struct table *t, struct buf *commands)
{
    char *lines, verb[8], set[24];

    (void)buf_cstr(commands);
    for (char *line = commands->len ? strtok_r((char *)commands->data, "\n", &lines) : NULL; line;
         line = strtok_r(NULL, "\n", &lines)) {
        int start = 0;
        char *items;

        if (strcmp(line, "delete table ip kith") == 0)
            t->count = 0;
        if (sscanf(line, "%7s element ip kith %23s { %n", verb, set, &start) != 2 || !start)
            continue;
        line[strlen(line) - strlen(" }")] = '\0';
        for (char *item = strtok_r(line + start, ",", &items); item;
             item = strtok_r(NULL, ",", &items))
            change_element(t, strcmp(verb, "add") == 0, set, item + (*item == ' '));
    }
    buf_deinit(commands);
}

static void compare_with_whole(const struct kernel *k)
{
    struct table whole = {0};
    struct buf commands = {0};

    ruleset_write(&commands, &k->ruleset, NULL, 0, /* recreate= */ true);
    execute(&whole, &commands);
    require(whole.count == k->table.count, "the changes left another number of elements");
    for (size_t j = 0; j < whole.count; j++) {
        const struct element *e = find(&k->table, whole.items[j].set, whole.items[j].key);

        require(e && strcmp(e->value, whole.items[j].value) == 0,
                "the changes left other elements");
    }
    mem_free(whole.items);
}

static void apply_plan(struct node *n, const struct network_plan *plan)
{
    struct kernel *k = &story.kernels[n->index];
    struct ruleset next = {0};
    struct buf commands = {0};

    ruleset_make(&next, plan);
    moved_blocks += k->plan.block && plan->block && k->plan.block != plan->block;
    if (k->boots == n->boots && k->plan.block == plan->block)
        ruleset_write_change(&commands, &k->ruleset, &next);
    else
        ruleset_write(&commands, &next, NULL, 0, /* recreate= */ true);
    execute(&k->table, &commands);
    ruleset_deinit(&k->ruleset);
    k->ruleset = next;
    k->boots = n->boots;
    arena_reset(&k->mem);
    network_plan_copy(&k->mem, &k->plan, plan);
    if (++story.plans % 8 == 0) /* an error stays in the table, so a later comparison finds it */
        compare_with_whole(k);
}

static void clear(struct kernel *k)
{
    mem_free(k->table.items);
    ruleset_deinit(&k->ruleset);
    arena_deinit(&k->mem);
    *k = (struct kernel){0};
}

/* ---- packets ---- */

struct spot {
    unsigned host, service;
    const struct process *process;
};

static unsigned find_spots(struct spot *spots, unsigned max)
{
    unsigned n = 0;

    for (unsigned host = 0; host < story.w->nodes_n; host++) {
        for (const struct process *p = story.w->nodes[host].processes; p; p = p->next) {
            unsigned kind = 0;

            while (p->service[strlen("s0-")] != kinds[kind][0])
                kind++;
            assert_true(n < max);
            if (p->running)
                spots[n++] = (struct spot){host, (unsigned)(p->service[1] - '0') * KINDS + kind, p};
        }
    }
    return n;
}

static bool may_connect(unsigned a, unsigned b)
{
    return a / KINDS == b / KINDS && (a == b || a % KINDS == 1 || b % KINDS == 1);
}

static bool is_member(struct spot at, uint32_t address)
{
    char key[64];

    snprintf(key, sizeof(key), "%u . %s", at.process->group, ipv4_text(address).s);
    return find(&story.kernels[at.host].table, "members", key);
}

/* Whether WireGuard on one host takes this address to belong to the other. */
static bool has_peer(unsigned host, unsigned other, uint32_t address)
{
    const struct network_plan *plan = &story.kernels[host].plan;

    for (uint32_t k = 0; k < plan->peers_n; k++) {
        if (plan->peers[k].block == block_of(address))
            return bytes_equal_str(plan->peers[k].host, story.w->nodes[other].host);
    }
    return false;
}

static bool tunnel_carries(struct spot from, struct spot to)
{
    return from.host == to.host || (has_peer(from.host, to.host, to.process->address) &&
                                    has_peer(to.host, from.host, from.process->address));
}

/* The sender's host checks the address that was dialled, which may be a service's, so only the receiver's check is
 * certain to see both containers. */
static bool has_way(struct spot from, struct spot to)
{
    const struct network_plan *plan = &story.kernels[from.host].plan;

    for (uint32_t k = 0; k < plan->services_n; k++) {
        const struct plan_service *s = &plan->services[k];

        if (ipv4_is_listed(s->backends, s->backends_n, to.process->address) &&
            is_member(from, s->address))
            return true;
    }
    return is_member(from, to.process->address);
}

static bool reaches(struct spot from, struct spot to)
{
    return tunnel_carries(from, to) && is_member(to, from.process->address) && has_way(from, to);
}

static void check_isolation(void)
{
    struct spot spots[256];

    if (story.checked == story.plans && story.checked_pid == story.w->last_pid)
        return;
    story.checked = story.plans;
    story.checked_pid = story.w->last_pid;
    unsigned n = find_spots(spots, 256);

    for (unsigned a = 0; a < n; a++) {
        for (unsigned b = 0; b < n; b++)
            require(may_connect(spots[a].service, spots[b].service) || !reaches(spots[a], spots[b]),
                    "a container reaches one of another network");
    }
}

/* ---- after healing ---- */

/* 0: the name is unknown there. */
static uint32_t resolve(struct spot at, const char *name)
{
    const struct network_plan *plan = &story.kernels[at.host].plan;
    const struct plan_container *asker = network_names_find_container(plan, at.process->address);

    require(asker, "a container is not in its host's plan");
    struct name_span found = network_names_find(plan, asker, bytes_str(name));

    require(found.n <= 1, "a name has two addresses");
    return found.n ? found.names[0].address : 0;
}

static bool is_backend(struct spot from, uint32_t service, struct spot to)
{
    const struct network_plan *plan = &story.kernels[from.host].plan;

    for (uint32_t k = 0; k < plan->services_n; k++) {
        if (plan->services[k].address == service)
            return ipv4_is_listed(plan->services[k].backends, plan->services[k].backends_n,
                                  to.process->address);
    }
    return false;
}

static void check_pair(struct spot a, struct spot b, uint32_t *addresses)
{
    char name[24];

    snprintf(name, sizeof(name), "s%u-%s", b.service / KINDS, kinds[b.service % KINDS]);
    uint32_t address = resolve(a, name);

    require(a.process == b.process || a.process->address != b.process->address,
            "two containers have one address");
    require(may_connect(a.service, b.service) == (address != 0), "a name is wrongly (un)known");
    if (!address)
        return;
    require(reaches(a, b), "a container does not reach one of its network");
    require(is_member(a, address) && is_backend(a, address, b), "a backend is missing");
    require(resolve(a, kinds[b.service % KINDS]) == address, "a short name leads elsewhere");
    require(!addresses[b.service] || addresses[b.service] == address,
            "hosts disagree on an address");
    addresses[b.service] = address;
}

static void check_healed(void)
{
    struct spot spots[256];
    uint32_t addresses[SERVICES] = {0}, running[SERVICES] = {0};
    unsigned n = find_spots(spots, 256);

    for (unsigned a = 0; a < n; a++) {
        running[spots[a].service]++;
        for (unsigned b = 0; b < n; b++)
            check_pair(spots[a], spots[b], addresses);
    }
    for (unsigned a = 0; a < SERVICES; a++) {
        require(running[a] == story.counts[a], "a service does not have its instances");
        for (unsigned b = 0; b < a; b++)
            require(addresses[a] != addresses[b], "two services have one address");
    }
    for (unsigned a = 0; a < story.w->nodes_n; a++) {
        const struct network_plan *plan = &story.kernels[a].plan;

        compare_with_whole(&story.kernels[a]);
        require(plan->block, "a host has no block");
        require(plan->ports_n == STACKS, "two services have one published port");
        for (unsigned b = 0; b < a; b++) {
            require(plan->block != story.kernels[b].plan.block, "two hosts have one block");
            for (uint32_t k = 0; k < STACKS; k++)
                require(plan->ports[k].host_port.port ==
                            story.kernels[b].plan.ports[k].host_port.port,
                        "hosts disagree on a port");
        }
    }
}

/* ---- the story ---- */

static void live(kith_time for_us)
{
    struct world *w = story.w;

    for (kith_time until_us = w->now_us + for_us; w->now_us < until_us; check_isolation()) {
        require(w->pushed_n < 6000, "the hosts do not come to rest");
        world_step(w);
    }
}

static void apply_stack(unsigned host, unsigned stack)
{
    static const struct network_use networks[] = {{.name = {(const uint8_t *)"front", 5}},
                                                  {.name = {(const uint8_t *)"back", 4}}};
    static const struct published_port any = {.container_port = 80};
    struct service_spec specs[KINDS];
    struct arena *mem = &story.w->kept;

    for (unsigned k = 0; k < KINDS; k++) {
        story.counts[stack * KINDS + k] = 1 + below(2);
        specs[k] = world_spec(arena_printf(mem, "s%u-%s", stack, kinds[k]),
                              story.counts[stack * KINDS + k], NULL);
        specs[k].check = (struct check_spec){0};
        specs[k].ports_n = specs[k].argv_n = 0;
        specs[k].container.image = bytes_str("busybox");
        specs[k].stack.name = bytes_str(arena_printf(mem, "s%u", stack));
        specs[k].stack.service = bytes_str(kinds[k]);
        specs[k].network = (struct network_spec){.mode = NETWORK_MODE_PRIVATE,
                                                 .networks = networks + (k == 2),
                                                 .networks_n = k == 1 ? 2 : 1,
                                                 .publish = &any,
                                                 .publish_n = k == 0};
    }
    world_apply(story.w, host, specs, KINDS);
}

static void heal(void)
{
    struct world *w = story.w;

    for (unsigned k = 0; k < w->nodes_n; k++)
        memset(w->nodes[k].cut_from, 0, sizeof(w->nodes[k].cut_from));
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (w->nodes[k].up) {
            world_heal(w, k, k);
            world_revive(w, k);
        } else {
            world_restart(w, k);
        }
    }
}

static bool all_are_up(void)
{
    for (unsigned k = 0; k < story.w->nodes_n; k++) {
        if (!story.w->nodes[k].up)
            return false;
    }
    return true;
}

/* A restarted host gets all rows, also from across a partition. The world has no anti-entropy to pass them on. */
static void restart(unsigned host)
{
    world_restart(story.w, host);
    for (unsigned k = 0; k < story.w->nodes_n; k++) {
        if (k != host && !story.w->nodes[host].cut_from[k])
            world_heal(story.w, k, k);
    }
}

static void change(void)
{
    struct world *w = story.w;
    unsigned host = below(w->nodes_n), what = below(8);
    char name[16];

    snprintf(name, sizeof(name), "s%u-%s", below(STACKS), kinds[below(KINDS)]);
    if (!w->nodes[host].up) {
        restart(host);
    } else if (what == 0) {
        world_kill(w, host);
        clear(&story.kernels[host]);
    } else if (what == 1) {
        world_crash(w, host);
    } else if (what == 2 && host && all_are_up()) {
        world_split(w, host);
    } else if (what == 3) {
        heal();
    } else if (what == 4 && w->nodes[host].processes && w->nodes[host].processes->running) {
        shell_exit(&w->nodes[host], w->nodes[host].processes, 1);
    } else if (what == 5) {
        world_change(w, host, COMMAND_KIND_RESTART, name, 0, /* cascade= */ false);
    } else if (what == 6) {
        world_change(w, host, COMMAND_KIND_SCALE, name, 1 + below(3), /* cascade= */ false);
    }
}

/* Hosts that know the same members never claim one block. So the later hosts join without hearing of the earlier. */
static void join_apart(unsigned hosts)
{
    struct world *w = story.w;
    unsigned first = w->nodes_n;
    struct bytes *earlier = w->pushed;
    size_t earlier_n = w->pushed_n;

    w->pushed = NULL;
    w->pushed_n = 0;
    for (unsigned k = 0; k < first; k++)
        w->nodes[k].up = false;
    while (w->nodes_n < hosts)
        world_join(w);
    for (unsigned a = 0; a < first; a++) {
        w->nodes[a].up = true;
        for (unsigned b = first; b < hosts; b++)
            w->nodes[a].cut_from[b] = w->nodes[b].cut_from[a] = true;
    }
    w->pushed = mem_grow(w->pushed, w->pushed_n + earlier_n, sizeof(*earlier));
    memcpy(w->pushed + w->pushed_n, earlier, earlier_n * sizeof(*earlier));
    w->pushed_n += earlier_n;
    mem_free(earlier);
}

static void begin(unsigned hosts)
{
    struct world *w = story.w = world_new(0);
    unsigned together = below(3) ? 1 + below(hosts - 1) : hosts;

    w->range = (struct network_range){0x0a480000u, hosts <= 6 ? 21 : 20}; /* 6 or 12 blocks */
    w->on_plan = apply_plan;
    while (w->nodes_n < together)
        world_join(w);
    join_apart(hosts);
    live(2 * KITH_SEC);
    for (unsigned stack = 0; stack < STACKS; stack++) {
        apply_stack(below(hosts), stack);
        require(world_done(w), "a stack was refused");
    }
}

static void play(uint64_t seed)
{
    story = (struct story){.seed = seed};
    rng_seed(&story.rng, seed);
    begin(3 + below(5));
    for (unsigned k = 0; k < CHANGES; k++) {
        live(below(2) ? below(20) * KITH_MS : below(20) * KITH_SEC);
        change();
    }
    heal();
    live(30 * KITH_SEC);
    for (unsigned stack = 0; stack < STACKS; stack++)
        apply_stack(0, stack);
    live(60 * KITH_SEC);
    check_healed();
    for (unsigned k = 0; k < WORLD_NODES_MAX; k++)
        clear(&story.kernels[k]);
    world_free(story.w);
}

static void stacks_stay_apart_and_addresses_end_unique(void **state)
{
    uint64_t first = number_of("KITH_SEED", 1), count = number_of("KITH_SEEDS", 30);

    (void)state;
    for (uint64_t k = 0; k < count; k++)
        play(first + k);
    print_message("%u hosts lost their block to an older claim\n", moved_blocks);
    assert_true(moved_blocks || count < 20);
}

/* After a partition two slots name one instance, and its host answers each placement in the same rhythm. */
static void two_slots_do_not_swap_an_instance_without_end(void **state)
{
    (void)state;
    play(1858);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stacks_stay_apart_and_addresses_end_unique),
        cmocka_unit_test(two_slots_do_not_swap_an_instance_without_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
