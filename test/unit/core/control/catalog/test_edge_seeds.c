/*
 * Two or three sides of a partition declare edges that together form cycles. Rows are delivered one at a time in random
 * order, and many only at the end. KITH_SEEDS sets the number of scenarios, and KITH_SEED selects one.
 */
#include "core/control/services/edges.h"
#include "world.h"

#include "lib/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define SERVICES 6 /* the last ones are first applied while the cluster is cut, perhaps twice */
#define AT_FIRST 4

static const char *const names[SERVICES] = {"s0", "s1", "s2", "s3", "s4", "s5"};

struct story {
    uint64_t seed;
    struct rng rng;
    struct world *world;
    unsigned parts;
    struct bytes *records; /* all that were written */
    size_t records_n, pushed_n;
    uint32_t needs[AT_FIRST]; /* a bit for each, as the last accepted command said */
};

struct picture { /* of one peer: for each service a bit for each that it needs */
    uint32_t active[SERVICES], held[SERVICES];
};

static void require(const struct story *s, bool holds, const char *what)
{
    if (!holds)
        fail_msg("KITH_SEED=%llu: %s", (unsigned long long)s->seed, what);
}

/* Without the graph's own order: what needs nothing is taken away until nothing is left. */
static bool is_acyclic(const uint32_t needs[SERVICES])
{
    uint32_t left = (1u << SERVICES) - 1;

    for (unsigned k = 0; k < SERVICES * SERVICES; k++) {
        if (!(needs[k % SERVICES] & left))
            left &= ~(1u << k % SERVICES);
    }
    return !left;
}

static void look_at_service(const struct story *s, const struct catalog *c, unsigned number,
                            struct picture *ret)
{
    const struct service *from = catalog_find(c, bytes_str(names[number]));
    const struct service_spec *spec = from ? target_spec(c, from) : NULL;

    for (uint32_t k = 0; k < edges_count(spec); k++) {
        struct edge_view e = edges_at(c, from, spec, k);

        if (!e.to)
            continue;
        require(s, graph_edge_state(c->graph, &from->id, &e.to->id) != GRAPH_ABSENT,
                "an edge is lost");
        (e.ignored ? ret->held : ret->active)[number] |= 1u << (e.name.data[1] - '0');
    }
}

static struct picture look(const struct story *s, unsigned node)
{
    struct picture p = {0};

    for (unsigned k = 0; k < SERVICES; k++)
        look_at_service(s, &s->world->nodes[node].control->context.catalog, k, &p);
    require(s, is_acyclic(p.active), "a peer acts on a cycle");
    return p;
}

static void collect(struct story *s)
{
    struct world *w = s->world;

    for (; s->pushed_n < w->pushed_n; s->pushed_n++) {
        struct wire_error err;
        struct rows rows;

        assert_int_equal(rows_decode(&rows, w->pushed[s->pushed_n], &w->kept, &err), 0);
        s->records = mem_grow(s->records, s->records_n + rows.records_n, sizeof(*s->records));
        for (uint32_t k = 0; k < rows.records_n; k++)
            s->records[s->records_n++] = rows.records[k];
    }
}

static void deliver(struct story *s, unsigned node, struct bytes record)
{
    struct node *n = &s->world->nodes[node];
    struct turn t = world_begin(n);

    if (state_merge(n->state, record) != STATE_DONE)
        return;
    world_finish(n, &t);
    (void)look(s, node);
}

static unsigned part_of_writer(const struct story *s, struct bytes bytes)
{
    struct wire_error err;
    struct record record;
    unsigned node = 0;

    assert_int_equal(record_decode(&record, bytes, &s->world->kept, &err), 0);
    while (!ulid_equal(&s->world->nodes[node].id, &record.origin))
        node++;
    return node % s->parts;
}

/* Some of the rows of its part reach a peer. With `all` every one does, also from other parts. */
static void gossip(struct story *s, unsigned node, bool all)
{
    collect(s);
    for (size_t k = 0; k < s->records_n; k++) {
        size_t other = k + rng_below(&s->rng, s->records_n - k);
        struct bytes record = s->records[other];

        s->records[other] = s->records[k];
        s->records[k] = record;
        if (all || (rng_below(&s->rng, 3) && part_of_writer(s, record) == node % s->parts))
            deliver(s, node, record);
    }
}

static void state_edges(struct story *s, unsigned node, unsigned number, unsigned edges)
{
    struct buf text = {0};
    uint32_t needs = 0;

    while (edges--)
        needs |= 1u << rng_below(&s->rng, SERVICES);
    needs &= ~(1u << number);
    for (unsigned k = 0; k < SERVICES; k++)
        buf_printf(&text, "%s%s", needs >> k & 1 ? names[k] : "", needs >> k & 1 ? " " : "");
    struct service_spec spec = world_edges(s->world, names[number], 0, buf_cstr(&text));

    s->world->now_us += KITH_MS;
    spec.priority =
        (uint32_t)(s->world->now_us / KITH_MS % 1000); /* so that it is a change to every peer */
    world_apply(s->world, node, &spec, 1);
    if (world_done(s->world) && number < AT_FIRST)
        s->needs[number] = needs;
    (void)look(s, node);
    buf_deinit(&text);
}

/* Each that is held out names its cycle, and could indeed not be let in. Returns how many there are. */
static unsigned look_at_held(struct story *s, const struct picture *p)
{
    const struct service_graph *g =
        world_question(s->world, 0, WIRE_GET_GRAPH, &(struct get_graph){0});
    unsigned count = 0;

    for (uint32_t k = 0; k < g->edges_n; k++) {
        const struct edge_info *e = &g->edges[k];
        struct picture with = *p;
        char cycle[64];

        if (!e->cyclic)
            continue;
        count++;
        with.active[e->from.data[1] - '0'] |= 1u << (e->to.data[1] - '0');
        require(s, !is_acyclic(with.active), "an edge is held out without need");
        snprintf(cycle, sizeof(cycle),
                 "it would close the cycle " BYTES_FMT " -> " BYTES_FMT " -> ", BYTES_ARG(e->from),
                 BYTES_ARG(e->to));
        require(s, bytes_starts(e->why, bytes_str(cycle)), "an edge is held out without a reason");
    }
    return count;
}

static void heal(struct story *s)
{
    for (unsigned round = 0; round < 5 && !world_agree(s->world); round++) {
        for (unsigned node = 0; node < s->world->nodes_n; node++)
            gossip(s, node, /* all= */ true);
    }
    require(s, world_agree(s->world), "peers do not hold the same rows");
}

static unsigned tell(uint64_t seed)
{
    struct story s = {.seed = seed, .parts = 2 + seed % 2};
    struct world *w = s.world = world_new(2 * s.parts);

    rng_seed(&s.rng, seed);
    for (unsigned k = 0; k < AT_FIRST; k++)
        state_edges(&s, 0, k, 0);
    world_pass(w, 10 * KITH_MS);
    s.pushed_n = w->pushed_n;
    for (unsigned k = 0; k < w->nodes_n; k++)
        memset(w->nodes[k].cut_from, true, sizeof(w->nodes[k].cut_from));
    for (unsigned step = 0; step < 16; step++) {
        unsigned node = (unsigned)rng_below(&s.rng, w->nodes_n);

        gossip(&s, node, /* all= */ false);
        state_edges(&s, node, (unsigned)rng_below(&s.rng, SERVICES), 1 + step % 2);
    }
    heal(&s);
    struct picture first = look(&s, 0);

    for (unsigned node = 1; node < w->nodes_n; node++) {
        struct picture other = look(&s, node);

        require(&s, memcmp(&first, &other, sizeof(first)) == 0, "peers act on different graphs");
    }
    for (unsigned k = 0; k < AT_FIRST; k++) {
        uint32_t there = 0;

        for (unsigned j = 0; j < SERVICES; j++)
            there |= (uint32_t)(world_service(w, 0, names[j]) != NULL) << j;
        require(&s, (first.active[k] | first.held[k]) == (s.needs[k] & there),
                "not what was applied last");
    }
    unsigned held = look_at_held(&s, &first);

    mem_free(s.records);
    world_free(w);
    return held;
}

static void test_all_act_on_the_same_acyclic_graph_and_no_edge_is_lost(void **state)
{
    const char *seeds = getenv("KITH_SEEDS"), *one = getenv("KITH_SEED");
    uint64_t count = seeds ? strtoull(seeds, NULL, 10) : 40, cycles = 0;

    (void)state;
    if (one) {
        (void)tell(strtoull(one, NULL, 10));
        return;
    }
    for (uint64_t seed = 0; seed < count; seed++)
        cycles += tell(seed) > 0;
    printf("in %llu of %llu stories the parts closed a cycle together\n",
           (unsigned long long)cycles, (unsigned long long)count);
    assert_true(cycles >= count / 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_act_on_the_same_acyclic_graph_and_no_edge_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
