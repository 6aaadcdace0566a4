/* Random scenarios with two to four clusters, 100 ms apart, with additions, removals, partitions and location
 * changes. Data restricted to a cluster must never appear in an outgoing frame, and everything else must be found
 * eventually. KITH_SEEDS sets the number of scenarios, and KITH_SEED the first. */
#include "clusters.h"

#include "core/wire/gen/bridge.h"
#include "core/wire/gen/key.h"
#include "core/wire/wire.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARKER "marker"
#define STEPS  40
#define HOME   0u /* of what is to stay */

struct story {
    struct clusters *w;
    uint64_t seed;
    uint16_t ports[CLUSTERS_MAX]; /* of `api` in each; 0: it has none */
    unsigned leaks;
    unsigned read; /* logs */
};

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text ? strtoull(text, NULL, 10) : otherwise;
}

static bool has_marker(struct bytes in)
{
    return memmem(in.data, in.len, MARKER, sizeof(MARKER) - 1) != NULL;
}

static void look(void *arg, unsigned from, unsigned to, struct bytes frame)
{
    struct story *s = arg;

    (void)to;
    s->leaks += from == HOME && has_marker(frame);
}

/* A key, its value, and the environment of a service that others find. */
static void hide_markers(struct story *s)
{
    struct key_op op = {
        .kind = KEY_OP_KIND_SET, .key = bytes_str(MARKER), .value = bytes_str(MARKER)};
    struct pair env = {bytes_str("A"), bytes_str(MARKER)};
    struct bytes program = bytes_str("/bin/false");
    struct service_spec spec = {.name = bytes_str("plain"),
                                .count = 1,
                                .argv = &program,
                                .argv_n = 1,
                                .env = &env,
                                .env_n = 1};
    struct buf out = {0};

    change_keys_encode(&out, &(struct change_keys){.ops = &op, .ops_n = 1});
    clusters_ask(s->w, HOME, WIRE_CHANGE_KEYS, &out);
    assert_int_equal(s->w->all[HOME].reply_kind, WIRE_KEYS_CHANGED);
    buf_reset(&out);
    apply_encode(&out, &(struct apply){.specs = &spec, .specs_n = 1});
    clusters_ask(s->w, HOME, WIRE_APPLY, &out);
    assert_int_equal(s->w->all[HOME].reply_kind, WIRE_CHANGED);
    buf_deinit(&out);
}

/* Somebody reads what a program printed, and what a check of a service that others find has said. */
static void print_markers(struct story *s)
{
    struct buf out = {0};

    get_logs_encode(&out, &(struct get_logs){.instance = bytes_str("plain")});
    clusters_ask(s->w, HOME, WIRE_GET_LOGS, &out);
    s->read +=
        s->w->all[HOME].reply_kind == WIRE_LOGS && has_marker(buf_bytes(&s->w->all[HOME].reply));
    buf_reset(&out);
    if (s->ports[HOME]) {
        report_endpoint_encode(&out, &(struct report_endpoint){.name = bytes_str("api"),
                                                               .health = ENDPOINT_HEALTH_PASSING,
                                                               .output = bytes_str(MARKER)});
        clusters_ask(s->w, HOME, WIRE_REPORT_ENDPOINT, &out);
    }
    buf_deinit(&out);
}

/* What begins so is to stay in the EU, be it a service, a key or a topic. */
static void keep_markers(struct story *s)
{
    struct bytes service = bytes_str(MARKER "*"), key = bytes_str(MARKER),
                 topic = bytes_str(MARKER ".#"), place = bytes_str("EU");
    struct residency_rule rule = {.name = bytes_str("rule"),
                                  .services = &service,
                                  .services_n = 1,
                                  .keys = &key,
                                  .keys_n = 1,
                                  .topics = &topic,
                                  .topics_n = 1,
                                  .locations = &place,
                                  .locations_n = 1};
    struct buf out = {0};

    put_residency_encode(&out, &(struct put_residency){.rules = &rule, .rules_n = 1});
    clusters_ask(s->w, HOME, WIRE_PUT_RESIDENCY, &out);
    assert_int_equal(s->w->all[HOME].reply_kind, WIRE_DONE);
    buf_deinit(&out);
}

/* All keys, whose answer may be that it does not answer; then messages on topics that somebody wants. */
static void ask_for_all(struct story *s, unsigned at)
{
    struct buf out = {0};

    if (at != HOME) {
        read_remote_keys_encode(
            &out,
            &(struct read_remote_keys){.name = bytes_str(s->w->all[HOME].name), .recurse = true});
        clusters_ask(s->w, at, WIRE_READ_REMOTE_KEYS, &out);
        buf_deinit(&out);
        clusters_subscribe(s->w, at, 1, "#@*");
        clusters_run(s->w, (kith_time)rng_below(&s->w->rng, KITH_SEC));
    } else {
        print_markers(s);
    }
    clusters_publish(s->w, HOME, MARKER ".x", MARKER, 1);
    clusters_publish(s->w, HOME, "other", "x", 1);
}

static void change_api(struct story *s, unsigned at)
{
    uint16_t port = rng_below(&s->w->rng, 4) ? (uint16_t)(1 + rng_below(&s->w->rng, 60000)) : 0;

    if (port || s->ports[at])
        clusters_register(s->w, at, "api", port);
    s->ports[at] = port;
}

static void step(struct story *s)
{
    struct clusters *w = s->w;
    unsigned a = (unsigned)rng_below(&w->rng, w->n), b = (a + 1) % w->n;

    switch (rng_below(&w->rng, 7)) {
    case 0:
    case 1:
        change_api(s, a);
        break;
    case 2:
        clusters_register(w, HOME, MARKER, (uint16_t)(1 + rng_below(&w->rng, 60000)));
        break;
    case 6:
        ask_for_all(s, a);
        break;
    case 3:
        clusters_cut(w, a, b, !w->cut[a][b]);
        break;
    case 4: /* nobody else is ever in the EU */
        clusters_place(w, a, a == HOME ? "EU/DE" : "US", /* forged= */ false);
        break;
    default:
        clusters_run(w, (kith_time)rng_below(&w->rng, 8 * KITH_SEC));
    }
    clusters_run(w, (kith_time)rng_below(&w->rng, 500 * KITH_MS));
}

static void check(struct story *s, unsigned at, unsigned of)
{
    char name[16];

    snprintf(name, sizeof(name), "api@%s", s->w->all[of].name);
    uint32_t found = clusters_find(s->w, at, name);

    snprintf(name, sizeof(name), MARKER "@%s", s->w->all[of].name);
    if (found == s->ports[of] && !s->leaks && !clusters_find(s->w, at, name))
        return;
    fail_msg("%s finds api of %s at %u, not at %u; %u frames had what is to stay: KITH_SEEDS=1 "
             "KITH_SEED=%llu test-peer-bridge_seeds",
             s->w->all[at].name, s->w->all[of].name, found, s->ports[of], s->leaks,
             (unsigned long long)s->seed);
}

static void play(uint64_t seed)
{
    struct story s = {.seed = seed, .w = clusters_new(2 + (unsigned)(seed % 3), seed)};

    s.w->seen = look;
    s.w->arg = &s;
    s.w->runs = true;
    s.w->printed = MARKER;
    keep_markers(&s);
    hide_markers(&s);
    for (unsigned a = 0; a < s.w->n; a++) {
        for (unsigned b = a + 1; b < s.w->n; b++) {
            bool turned = rng_below(&s.w->rng, 2);

            clusters_join(s.w, turned ? b : a, turned ? a : b, "*", "*");
            clusters_run(s.w, (kith_time)rng_below(&s.w->rng, 2 * KITH_SEC));
        }
    }
    for (unsigned i = HOME + 1; i < s.w->n; i++)
        clusters_export(s.w, HOME, s.w->all[i].name, "", "#");
    for (unsigned i = 0; i < STEPS; i++)
        step(&s);
    memset(s.w->cut, 0, sizeof(s.w->cut));
    clusters_run(s.w, 12 * KITH_SEC);
    print_markers(&s);
    assert_true(s.read > 0);
    for (unsigned a = 0; a < s.w->n; a++) {
        for (unsigned b = 0; b < s.w->n; b++) {
            if (a != b)
                check(&s, a, b);
        }
    }
    clusters_free(s.w);
}

static void restricted_data_never_leaves_and_exports_converge(void **state)
{
    uint64_t first = number_of("KITH_SEED", 1), count = number_of("KITH_SEEDS", 30);

    (void)state;
    for (uint64_t i = 0; i < count; i++)
        play(first + i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restricted_data_never_leaves_and_exports_converge),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
