/*
 * Compares the explanations of peers other than the coordinator with the actual placements, for KITH_PLACEMENTS random
 * placements (default: a few hundred). Every placement must be explained afterwards. Predictions lack only the
 * coordinator's local state, such as hosts that have just refused the slot.
 */
#include "core/control/placement/what_if_apply.h"
#include "lib/base/rng.h"
#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define HOSTS    6
#define SERVICES 6
#define MOST     24 /* instances of a service, before it begins with one again */
#define ROUNDS   60 /* in one world */
#define QUICK    400

static const char *const names[SERVICES] = {"a", "b", "c", "d", "e", "f"};

struct story {
    struct world *w;
    struct rng rng;
    struct service_spec specs[SERVICES];
    struct ulid said[MOST]; /* zero: nowhere */
    bool starts[MOST];
    uint32_t placed, elsewhere, nowhere;
};

static unsigned anybody(struct story *s)
{
    return (unsigned)rng_below(&s->rng, HOSTS);
}

/* Hosts of all sizes; services that are spread or packed, and want much or nothing. */
static void begin(struct story *s)
{
    static const struct bytes program = {.data = (const uint8_t *)"/bin/true", .len = 9};

    s->w = world_new(HOSTS);
    for (unsigned k = 0; k < HOSTS; k++) {
        s->w->nodes[k].capacity =
            (struct resources){.cpu_millis = 1000 * (3 + rng_below(&s->rng, 8)),
                               .memory_bytes = 1000 * (2 + rng_below(&s->rng, 6))};
        world_crash(s->w, k);
        world_run(s->w, KITH_SEC);
        world_restart(s->w, k);
        world_run(s->w, 3 * KITH_SEC);
    }
    for (unsigned k = 0; k < SERVICES; k++) {
        struct service_spec *spec = &s->specs[k];

        *spec = world_spec(names[k], 1, NULL);
        spec->argv = &program;
        spec->argv_n = 1;
        spec->ports_n = 0;
        spec->check = (struct check_spec){0};
        spec->strategy = rng_below(&s->rng, 3) ? STRATEGY_SPREAD : STRATEGY_PACK;
        spec->resources = (struct resources){.cpu_millis = 100 * rng_below(&s->rng, 8),
                                             .memory_bytes = 100 * rng_below(&s->rng, 4)};
    }
    world_apply(s->w, 0, s->specs, SERVICES);
    if (s->w->reply_kind == WIRE_FAILED)
        fail_msg("%.*s", (int)s->w->reply.len, (const char *)s->w->reply.data);
    world_run(s->w, 10 * KITH_SEC);
}

static void note(void *arg, struct bytes service, const struct slot *slot,
                 enum what_if_placement place, const struct ulid *host, struct bytes why)
{
    struct story *s = arg;
    uint32_t k = slot_number(slot);

    (void)service;
    s->starts[k] = place != WHAT_IF_STAYS;
    s->said[k] = host ? *host : (struct ulid){0};
    assert_true((place == WHAT_IF_NOWHERE) == (why.len > 0));
}

static void foretell(struct story *s, const struct service_spec *spec)
{
    struct node *n = &s->w->nodes[anybody(s)];
    struct turn t = world_begin(n);

    what_if_simulate_apply(&n->control->scheduler, &n->control->context, &t, spec, 1, note, s);
    world_finish(n, &t);
}

static const struct node *node_of(const struct world *w, const struct ulid *id)
{
    unsigned k = 0;

    while (k < HOSTS && !ulid_equal(&w->nodes[k].id, id))
        k++;
    assert_true(k < HOSTS);
    return &w->nodes[k];
}

/* `kith why` names the host on which the slot was decided to be, and who decided. */
static void ask_why(struct story *s, const char *service, uint32_t slot, const struct placement *p)
{
    struct get_why request = {.target = bytes_str(service)};
    struct buf payload = {0}, line = {0};

    get_why_encode(&payload, &request);
    world_request(s->w, anybody(s), WIRE_GET_WHY, buf_bytes(&payload));
    buf_printf(&line, "slot %u is placed on %s by %s,", slot, node_of(s->w, &p->row.node)->name,
               node_of(s->w, &p->row.coordinator)->name);
    if (!memmem(s->w->reply.data, s->w->reply.len, line.data, line.len))
        fail_msg("\"%s\" is not in %.*s", buf_cstr(&line), (int)s->w->reply.len,
                 (const char *)s->w->reply.data);
    buf_deinit(&payload);
    buf_deinit(&line);
}

static void compare(struct story *s, const struct service_spec *spec)
{
    const char *name = arena_str(&s->w->says, spec->name);
    const struct service *service = world_service(s->w, anybody(s), name);

    for (uint32_t k = 0; k < spec->count; k++) {
        struct slot slot = slot_ordinal(k);
        const struct placement *p = catalog_placement(service, &slot);
        bool placed = p && !ulid_is_zero(&p->row.node);

        if (!s->starts[k])
            continue;
        s->placed += placed;
        s->nowhere += !placed;
        s->elsewhere += placed && !ulid_equal(&p->row.node, &s->said[k]);
        if (placed)
            ask_why(s, name, k, p);
    }
}

static void test_explanations_match_actual_placements(void **state)
{
    (void)state;
    const char *wanted = getenv("KITH_PLACEMENTS");
    uint32_t enough = wanted ? (uint32_t)strtoul(wanted, NULL, 10) : QUICK;
    struct story s = {0};

    for (uint64_t seed = 1; s.placed < enough; seed++) {
        rng_seed(&s.rng, seed);
        begin(&s);
        for (unsigned round = 0; round < ROUNDS; round++) {
            struct service_spec *spec = &s.specs[rng_below(&s.rng, SERVICES)];
            uint32_t more = (uint32_t)rng_between(&s.rng, 1, 4);

            spec->count = spec->count + more > MOST ? 1 : spec->count + more;
            world_until(s.w, world_agree(s.w), 5 * KITH_SEC); /* rows may be on their way */
            foretell(&s, spec);
            world_apply(s.w, anybody(&s), spec, 1);
            world_run(s.w, 200 * KITH_MS);
            compare(&s, spec);
            if (spec->count == 1) /* others that found no room take what is free now */
                world_run(s.w, 5 * KITH_SEC);
        }
        world_free(s.w);
    }
    print_message("%u placements, %u of them elsewhere than said before; %u slots had no host\n",
                  s.placed, s.elsewhere, s.nowhere);
    assert_true(s.nowhere > 0 && s.elsewhere * 50 <= s.placed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_explanations_match_actual_placements),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
