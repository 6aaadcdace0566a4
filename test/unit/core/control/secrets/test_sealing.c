/* Secrets stay sealed to the current members as hosts join, leave and are partitioned. */
#include "core/control/secrets/sealing.h"

#include "world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

#define SETTLED (8 * SEALING_TAKEOVER)

static struct curve_pair keys[WORLD_NODES_MAX];

static void admit(struct world *w, unsigned node, unsigned by, bool revoked)
{
    struct admission_row row = {
        .id = w->nodes[node].id, .kind = PRINCIPAL_KIND_NODE, .revoked = revoked};
    struct buf value = {0};
    struct turn t = world_begin(&w->nodes[by]);

    if (!revoked)
        keys[node] = w->nodes[node].control->context.host_key_pair;
    admission_row_encode(&value, &row);
    assert_int_equal(state_put(t.state, TABLE_ID_ADMISSION, bytes_of(keys[node].public_key.b, 32),
                               buf_bytes(&value), 0, 0),
                     0);
    world_finish(&w->nodes[by], &t);
    buf_deinit(&value);
}

static struct world *begin(unsigned nodes)
{
    struct world *w = world_new(nodes);

    for (unsigned k = 0; k < nodes; k++)
        admit(w, k, 0, /* revoked= */ false);
    world_pass(w, KITH_SEC);
    return w;
}

static void put(struct world *w, unsigned node, unsigned sealed_for, const char *name,
                const char *value)
{
    static uint32_t count;
    struct key32 key = {{1}};
    uint8_t box[SEALED_KEY_BYTES];
    struct arena mem = {0};
    struct buf out = {0};

    count++;
    memcpy(key.b + 1, &count, sizeof(count));
    assert_true(sealed_key_make(box, &key, &keys[sealed_for].public_key, &key));
    put_secret_encode(&out, &(struct put_secret){.name = bytes_str(name),
                                                 .value = sealed_value_make(
                                                     bytes_str(name), bytes_str(value), &key, &mem),
                                                 .key = bytes_of(box, sizeof(box))});
    world_request(w, node, WIRE_PUT_SECRET, buf_bytes(&out));
    buf_deinit(&out);
    arena_deinit(&mem);
}

static void set(struct world *w, unsigned node, const char *name, const char *value)
{
    put(w, node, node, name, value);
    assert_int_equal(w->reply_kind, WIRE_DONE);
    world_pass(w, 10 * KITH_MS);
}

static void drop(struct world *w, unsigned node, const char *name)
{
    struct buf out = {0};

    drop_secret_encode(&out, &(struct drop_secret){bytes_str(name)});
    world_request(w, node, WIRE_DROP_SECRET, buf_bytes(&out));
    buf_deinit(&out);
}

/* What the holder of this key makes of a node's rows; "" when it cannot open them. */
static const char *opened(struct world *w, unsigned node, const struct curve_pair *with,
                          const char *name)
{
    static char text[64];
    struct secret_row secret;
    struct bytes value = bytes_str("");
    struct arena mem = {0};
    struct key32 key;

    if (keyring_read_secret(&secret, w->nodes[node].state, bytes_str(name)) &&
        keyring_open_value_key(&key, w->nodes[node].state, with, &secret))
        assert_true(sealed_value_open(&value, bytes_str(name), secret.value, &key, &mem));
    snprintf(text, sizeof(text), BYTES_FMT, BYTES_ARG(value));
    arena_deinit(&mem);
    return text;
}

static const char *at(struct world *w, unsigned node, const char *name)
{
    return opened(w, node, &keys[node], name);
}

static unsigned boxes(struct world *w, unsigned node)
{
    struct keyring_box b;
    unsigned n = 0;

    for (struct row row = {0}; keyring_walk(w->nodes[node].state, &row, &b);)
        n++;
    return n;
}

static struct secret_row row_of(struct world *w, unsigned node, const char *name)
{
    struct secret_row secret;

    assert_true(keyring_read_secret(&secret, w->nodes[node].state, bytes_str(name)));
    return secret;
}

static struct service_spec user_of(const char *name, uint32_t count)
{
    static struct secret_use use;
    struct service_spec spec = world_spec("redis", count, NULL);

    use = (struct secret_use){.variable = bytes_str("PW"), .name = bytes_str(name)};
    spec.secrets = &use;
    spec.secrets_n = 1;
    return spec;
}

static bool has(struct bytes all, const char *text)
{
    return all.len && memmem(all.data, all.len, text, strlen(text));
}

static void test_plaintext_reaches_instances_but_no_row_or_response(void **state)
{
    struct world *w = begin(3);
    struct service_spec spec = user_of("pw", 3);

    (void)state;
    assert_int_equal(boxes(w, 0), 0);
    set(w, 1, "pw", "first-value");
    world_apply(w, 0, &spec, 1);
    world_until(w, world_with(w, "redis", "PW=first-value;") == 3, 10 * KITH_SEC);
    set(w, 2, "pw", "second-value");
    assert_true(has(buf_bytes(&w->reply), "until they restart: redis"));
    world_pass(w, SETTLED);
    assert_int_equal(world_with(w, "redis", "PW=first-value;"), 3);
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_until(w, world_with(w, "redis", "PW=second-value;") == 3, KITH_MIN);
    for (size_t k = 0; k < w->pushed_n; k++)
        assert_false(has(w->pushed[k], "-value"));
    for (unsigned n = 0; n < 3; n++) {
        for (size_t k = 0; k < w->nodes[n].disk_n; k++)
            assert_false(has(w->nodes[n].disk[k].value, "-value"));
    }
    set(w, 0, "other", "third-value");
    spec = user_of("other", 3);
    world_apply(w, 0, &spec, 1);
    world_until(w, world_with(w, "redis", "PW=third-value;") == 3, KITH_MIN);
    world_free(w);
}

/* Returns the only box for an issuer after a few passes. The world's own turns have no ring. */
static struct keyring_box seal_for_issuer(struct world *w, const struct ring_keys *ring)
{
    struct keyring_box box, other;
    struct row row = {0};

    for (int pass = 0; pass < 3; pass++) {
        struct turn t = world_begin(&w->nodes[0]);

        t.ring = ring;
        sealing_reconcile(&(struct sealing){.next_pass_us = t.now_us},
                          &w->nodes[0].control->context, &t);
        t.ring = NULL;
        world_finish(&w->nodes[0], &t);
    }
    assert_true(keyring_walk_issuers(w->nodes[0].state, &row, &box));
    assert_false(keyring_walk_issuers(w->nodes[0].state, &row, &other));
    return box;
}

static void test_only_the_latest_issuer_opens_secrets(void **state)
{
    struct world *w = begin(1);
    struct sign_pair issuers[2];
    struct curve_pair pair, sealing_keys[2];
    struct key32 key;

    (void)state;
    keys_make_sign_pair(&issuers[0], &(struct key32){{1}});
    keys_make_sign_pair(&issuers[1], &(struct key32){{2}});
    set(w, 0, "pw", "value");
    for (uint32_t k = 0; k < 2; k++) {
        struct ring_keys ring = {.issuer = issuers[0].public_key,
                                 .latest_issuer = issuers[1].public_key,
                                 .rotations = k};

        keys_make_curve_pair(&pair, &issuers[k]);
        assert_true(sealed_key_open(&key, seal_for_issuer(w, &ring).box, &pair));
        keys_curve_pair_from_secret(&sealing_keys[k], &key);
        assert_true(sealed_key_open(&key, row_of(w, 0, "pw").key, &sealing_keys[k]));
    }
    assert_false(sealed_key_open(&key, row_of(w, 0, "pw").key, &sealing_keys[0]));
    /* A host that has missed the rotation does not undo it. */
    struct ring_keys outdated = {.issuer = issuers[0].public_key};

    assert_int_equal(seal_for_issuer(w, &outdated).key.generation, 1);
    world_free(w);
}

static void test_invalid_requests_are_rejected(void **state)
{
    struct world *w = begin(2);
    struct service_spec spec = user_of("pw", 1);

    (void)state;
    world_apply(w, 0, &spec, 1);
    assert_true(world_refused(w, "there is no secret pw"));
    put(w, 0, 1, "pw", "x");
    assert_true(world_refused(w, "sealed for a different host"));
    put(w, 0, 0, "../pw", "x");
    assert_true(world_refused(w, "a secret's name"));
    drop(w, 0, "pw");
    assert_true(world_refused(w, "there is no secret pw"));
    world_request_as(w, 0, PRINCIPAL_KIND_CLIENT, WIRE_PUT_SECRET, (struct bytes){0});
    assert_true(world_refused(w, "may not"));
    set(w, 0, "pw", "x");
    world_apply(w, 0, &spec, 1);
    drop(w, 0, "pw");
    assert_true(world_refused(w, "is used by redis"));
    world_change(w, 0, COMMAND_KIND_RM, "redis", 0, false);
    drop(w, 0, "pw");
    assert_int_equal(w->reply_kind, WIRE_DONE);
    world_crash(w, 1);
    w->nodes[1].older = FEATURE_LEVEL - FEATURE_SECRETS + 1;
    world_restart(w, 1);
    world_pass(w, KITH_SEC);
    put(w, 0, 0, "pw", "x");
    assert_true(world_refused(w, "upgrade them first"));
    world_free(w);
}

static bool waits(struct world *w, unsigned node)
{
    struct local_instance *i = local_instances_first(&w->nodes[node].control->local_instances);

    return i && has(buf_bytes(&i->reason), "waits for the secret pw, which is not sealed");
}

static void test_new_host_waits_until_the_secret_is_sealed_to_it(void **state)
{
    struct world *w = begin(2);
    struct service_spec spec = user_of("pw", 0);

    (void)state;
    spec.every_host = true;
    set(w, 0, "pw", "x");
    world_apply(w, 0, &spec, 1);
    world_join(w);
    world_until(w, waits(w, 2), 30 * KITH_SEC);
    assert_int_equal(world_running_on(w, 2, "redis"), 0);
    w->nodes[0].still = true; /* whose turn it is first */
    admit(w, 2, 1, /* revoked= */ false);
    world_until(w, world_with(w, "redis", "PW=x;") == 3, 2 * SEALING_TAKEOVER);
    world_free(w);
}

static void test_removed_host_cannot_open_current_secrets(void **state)
{
    (void)state;
    for (int revoked = 0; revoked < 2; revoked++) {
        struct world *w = begin(4);
        struct curve_pair known;
        struct key32 key;

        set(w, 0, "pw", "old");
        struct key32 first = row_of(w, 0, "pw").sealed_to;

        assert_true(keyring_open(&known, w->nodes[0].state, &keys[0], &first));
        world_kill(w, 0);
        world_kill(w, 3); /* it is only away */
        world_pass(w, SETTLED);
        assert_int_equal(row_of(w, 1, "pw").generation, 1);
        if (revoked)
            admit(w, 0, 1, /* revoked= */ true);
        else
            world_forget(w, 0, 1);
        world_pass(w, 10 * KITH_MS); /* it is heard of, and nobody has acted on it yet */
        set(w, 2, "new", "at once");
        assert_false(sealed_key_open(&key, row_of(w, 2, "new").key, &known));
        world_pass(w, SETTLED);
        assert_false(sealed_key_open(&key, row_of(w, 1, "pw").key, &known));
        assert_string_equal(opened(w, 1, &keys[0], "pw"), "");
        assert_string_equal(opened(w, 1, &keys[0], "new"), "");
        world_restart(w, 3);
        world_pass(w, SETTLED);
        assert_string_equal(at(w, 3, "pw"), "old");
        assert_string_equal(at(w, 3, "new"), "at once");
        assert_int_equal(boxes(w, 1), 3);
        world_free(w);
    }
}

static void heal(struct world *w)
{
    for (unsigned a = 0; a < w->nodes_n; a++) {
        for (unsigned b = 0; b < a; b++) {
            if (w->nodes[a].up && w->nodes[b].up && w->nodes[a].cut_from[b])
                world_heal(w, a, b);
        }
    }
}

static const struct conflict_list *conflicts_at(struct world *w, unsigned node)
{
    return world_question(w, node, WIRE_GET_CONFLICTS, &(struct get_conflicts){0});
}

static void test_resealing_keeps_changes_made_during_a_partition(void **state)
{
    struct world *w = begin(4);

    (void)state;
    set(w, 0, "changed", "old");
    set(w, 0, "removed", "old");
    world_kill(w, 3);
    world_isolate(w, 2);
    set(w, 2, "changed", "new");
    drop(w, 2, "removed");
    world_pass(w, KITH_SEC);
    world_forget(w, 3, 0);
    world_until(w, row_of(w, 0, "changed").generation == 2, SETTLED);
    heal(w);
    world_pass(w, SETTLED);
    for (unsigned k = 0; k < 3; k++) {
        assert_string_equal(at(w, k, "changed"), "new");
        assert_int_equal(row_of(w, k, "changed").generation, 2);
        assert_null(state_get(w->nodes[k].state, TABLE_ID_SECRET, bytes_str("removed")));
        assert_int_equal(conflicts_at(w, k)->conflicts_n, 0);
    }
    world_free(w);
}

static void test_losing_value_after_a_partition_is_a_conflict(void **state)
{
    struct world *w = begin(3);

    (void)state;
    set(w, 0, "db", "first");
    set(w, 1, "db", "second");
    assert_int_equal(conflicts_at(w, 0)->conflicts_n, 0);
    world_isolate(w, 2);
    set(w, 2, "db", "lost");
    set(w, 0, "db", "held");
    heal(w);
    world_pass(w, SETTLED);
    const struct conflict_list *all = conflicts_at(w, 2);

    assert_string_equal(at(w, 2, "db"), "held");
    assert_int_equal(all->conflicts_n, 1);
    assert_true(bytes_equal_str(all->conflicts->subject, "db") && !all->conflicts->can_undo);
    assert_true(bytes_equal_str(all->conflicts->lost_by, "c") &&
                bytes_equal_str(all->conflicts->current_by, "a"));
    assert_true(bytes_starts(all->conflicts->lost, bytes_str("a value")));
    world_free(w);
}

/* Hosts 0 to 2 stay, 3 and 4 are gone and forgotten at some time, more join; anything is cut off from anything. */
static void story(uint64_t seed)
{
    struct world *w = begin(5);
    char values[3][16] = {"", "", ""};
    static const char *const names[] = {"a", "b", "c"};
    unsigned gone = 3;
    struct rng rng;

    rng_seed(&rng, seed);
    world_kill(w, 3);
    world_kill(w, 4);
    for (unsigned step = 0; step < 12; step++) {
        unsigned node = (unsigned)rng_below(&rng, 3), which = (unsigned)rng_below(&rng, 3);
        uint64_t what = step ? rng_below(&rng, 6) : 0;

        if (what < 2) {
            snprintf(values[which], sizeof(values[which]), "v%u", step);
            set(w, node, names[which], values[which]);
        } else if (what == 2) {
            world_isolate(w, node);
        } else if (what == 3) {
            heal(w);
        } else if (what == 4 && gone < 5) {
            world_forget(w, gone++, node);
        } else if (w->nodes_n < 7) {
            world_join(w);
            admit(w, w->nodes_n - 1, node, /* revoked= */ false);
        }
        world_pass(w, (kith_time)rng_below(&rng, 2 * KITH_SEC) >> rng_below(&rng, 6));
    }
    heal(w);
    world_pass(w, SETTLED);
    for (unsigned k = 0; k < w->nodes_n * 3; k++) {
        unsigned node = k / 3;
        const char *found = opened(w, w->nodes[node].up ? node : 0, &keys[node], names[k % 3]);

        if (strcmp(found, node >= 3 && node < gone ? "" : values[k % 3]) != 0)
            fail_msg("seed %llu: host %u has \"%s\" as %s", (unsigned long long)seed, node, found,
                     names[k % 3]);
    }
    world_free(w);
}

static void test_random_scenarios(void **state)
{
    const char *seeds = getenv("KITH_SEEDS");

    (void)state;
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 15); seed++)
        story(seed);
}

static const struct secret_info *listed(struct world *w)
{
    const struct secret_list *list =
        world_question(w, 0, WIRE_GET_SECRETS, &(struct get_secrets){0});

    return list->secrets;
}

static void instances_with_a_previous_value_are_listed(void **state)
{
    (void)state;
    struct world *w = begin(2);
    struct service_spec specs[] = {user_of("pw", 2), user_of("pw", 1)};

    specs[1].name = bytes_str("task");
    specs[1].on_exit = ON_EXIT_NEVER;
    specs[1].check = (struct check_spec){0};
    set(w, 0, "pw", "first");
    world_apply(w, 0, specs, 2);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(listed(w)->outdated_n, 0);
    set(w, 1, "pw", "second");
    world_crash(w, 1);
    world_restart(w, 1);
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(listed(w)->outdated_n, 3);
    assert_int_equal(listed(w)->to_restart_n, 1);
    assert_true(bytes_equal_str(listed(w)->to_restart[0], "redis"));
    world_change(w, 0, COMMAND_KIND_RESTART, "redis", 0, false);
    world_pass(w, KITH_MIN);
    assert_int_equal(listed(w)->outdated_n, 1);
    assert_true(bytes_equal_str(listed(w)->outdated[0], "task/0"));
    world_cut(w, 0, 1);
    set(w, 0, "pw", "third");
    world_pass(w, 10 * KITH_SEC);
    assert_true(listed(w)->outdated_n >= 3);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(instances_with_a_previous_value_are_listed),
        cmocka_unit_test(test_plaintext_reaches_instances_but_no_row_or_response),
        cmocka_unit_test(test_only_the_latest_issuer_opens_secrets),
        cmocka_unit_test(test_invalid_requests_are_rejected),
        cmocka_unit_test(test_new_host_waits_until_the_secret_is_sealed_to_it),
        cmocka_unit_test(test_removed_host_cannot_open_current_secrets),
        cmocka_unit_test(test_losing_value_after_a_partition_is_a_conflict),
        cmocka_unit_test(test_resealing_keeps_changes_made_during_a_partition),
        cmocka_unit_test(test_random_scenarios),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
