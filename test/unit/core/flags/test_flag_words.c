/* Who gets which value of a flag. */
#include "core/flags/flag_words.h"

#include "core/flags/flag_check.h"
#include "core/flags/flag_pack.h"
#include "lib/base/rng.h"
#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define USERS 20000u
#define TEXT(s)                                                                                    \
    {                                                                                              \
        .data = (const uint8_t *)(s), .len = sizeof(s) - 1                                         \
    }

static struct arena mem;
static const struct flag_progress none, running = {.phase = FLAG_PHASE_RUNNING};
static const struct flag_value values[] = {
    {.text = TEXT("a")}, {.text = TEXT("b")}, {.text = TEXT("c")}};
static const struct flag_spec plain = {
    .name = TEXT("colour"), .kind = FLAG_KIND_STRING, .value = {.text = TEXT("usual")}};

static int end(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

static struct flag_words on(const char *host, const struct flag_spec *spec,
                            const struct flag_progress *progress)
{
    assert_null(flag_check(spec));
    return flag_pack(spec, progress, bytes_str(host), &mem);
}

static const char *gets(struct flag_words w, const char *user, const char *service, int64_t now_ms)
{
    static char text[32];
    struct flag_context who = {user, service, strlen(user), strlen(service), now_ms};
    struct flag_choice choice;

    assert_true(flag_choose(w, &who, &choice));
    flag_copy_text(w, &choice, text, sizeof(text));
    return text;
}

/* The first letter of the value. */
static char of_user(struct flag_words w, unsigned number)
{
    char user[16];

    snprintf(user, sizeof(user), "user-%u", number);
    return *gets(w, user, "", 0);
}

static void test_the_first_rule_whose_conditions_all_hold_decides(void **state)
{
    (void)state;
    const struct bytes users[] = {TEXT("u1"), TEXT("a user with a long name"), TEXT("u3")};
    const struct bytes web = TEXT("web"), h2 = TEXT("h2");
    const struct flag_rule rules[] = {
        {.value = values[0], .users = users, .users_n = 3, .services = &web, .services_n = 1},
        {.value = values[1], .hosts = &h2, .hosts_n = 1},
        {.value = values[2], .from_ms = 1000, .until_ms = 2000}};
    struct flag_spec spec = plain;

    spec.rules = rules;
    spec.rules_n = 3;
    struct flag_words here = on("h1", &spec, &none), there = on("h2", &spec, &none);

    assert_string_equal(gets(here, "u3", "web", 0), "a");
    assert_string_equal(gets(there, "a user with a long name", "web", 0), "a");
    assert_string_equal(gets(here, "a user with a long nam", "web", 0), "usual");
    assert_string_equal(gets(here, "u1", "api", 0), "usual");
    assert_string_equal(gets(here, "", "web", 0), "usual");
    assert_string_equal(gets(there, "u1", "api", 1500), "b");
    assert_true(flag_is_timed(here));
    assert_string_equal(gets(here, "", "", 999), "usual");
    assert_string_equal(gets(here, "", "", 1000), "c");
    assert_string_equal(gets(here, "", "", 2000), "usual");
}

static void test_growing_rollout_keeps_its_users_and_flags_are_independent(void **state)
{
    (void)state;
    const uint32_t steps[] = {50000, 250000, FLAG_PPM};
    struct flag_spec spec = plain;
    unsigned first = 0, second = 0, both = 0;

    spec.rollout =
        (struct flag_rollout){.values = values, .values_n = 1, .steps = steps, .steps_n = 3};
    struct flag_words few = on("h1", &spec, &running);
    struct flag_words more =
        on("h2", &spec, &(struct flag_progress){.phase = FLAG_PHASE_RUNNING, .step = 1});
    struct flag_words all =
        on("h1", &spec, &(struct flag_progress){.phase = FLAG_PHASE_COMPLETE, .step = 2});
    struct flag_words back =
        on("h1", &spec, &(struct flag_progress){.phase = FLAG_PHASE_WITHDRAWN});

    spec.name = bytes_str("colous");
    struct flag_words other = on("h1", &spec, &running);

    for (unsigned i = 0; i < USERS; i++) {
        first += of_user(few, i) == 'a';
        second += of_user(more, i) == 'a';
        both += of_user(few, i) == 'a' && of_user(other, i) == 'a';
        assert_true(of_user(few, i) != 'a' || of_user(more, i) == 'a');
        assert_int_equal(of_user(back, i), 'u');
    }
    assert_in_range(first, 900, 1100);
    assert_in_range(second, 4800, 5200);
    assert_in_range(both, 25, 75);
    assert_string_equal(gets(more, "", "", 0), "usual");
    assert_string_equal(gets(all, "", "", 0), "a");
}

static void test_an_experiment_splits_evenly_and_moves_nobody_when_it_grows(void **state)
{
    (void)state;
    uint32_t ppm = 300000;
    struct flag_spec spec = plain;
    unsigned counts[256] = {0};

    spec.rollout =
        (struct flag_rollout){.values = values, .values_n = 3, .steps = &ppm, .steps_n = 1};
    struct flag_words some = on("h1", &spec, &running);

    ppm = FLAG_PPM;
    struct flag_words all = on("h1", &spec, &running);

    for (unsigned i = 0; i < USERS; i++) {
        counts[(uint8_t)of_user(some, i)]++;
        assert_true(of_user(some, i) == 'u' || of_user(some, i) == of_user(all, i));
    }
    for (unsigned c = 'a'; c <= 'c'; c++)
        assert_in_range(counts[c], 1850, 2150);
    assert_string_equal(gets(all, "", "", 0), "usual");
}

/* The sanitizers see any read beyond the copy. */
static void test_corrupt_flag_data_causes_no_out_of_bounds_read(void **state)
{
    (void)state;
    const struct bytes users[] = {TEXT("u1"), TEXT("u2")};
    const struct flag_rule rule = {.value = values[1], .users = users, .users_n = 2};
    struct flag_spec spec = plain;
    unsigned refused = 0;
    struct rng rng;

    spec.rules = &rule;
    spec.rules_n = 1;
    struct flag_words good = on("h1", &spec, &none);

    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 20000; round++) {
        uint32_t n = 1 + (uint32_t)(rng_u64(&rng) % good.n);
        uint64_t *copy = memcpy(malloc(n * sizeof(*copy)), good.at, n * sizeof(*copy));
        struct flag_words w = {copy, n};
        struct flag_choice choice;
        char text[8];

        for (unsigned k = 0; k < 3; k++)
            copy[rng_u64(&rng) % n] = rng_u64(&rng) >> rng_u64(&rng) % 64;
        if (flag_choose(w, &(struct flag_context){"u2", "", 2, 0, 0}, &choice)) {
            assert_true(choice.text_at + (choice.text_len + 7) / 8 <= n);
            flag_copy_text(w, &choice, text, sizeof(text));
        } else {
            refused++;
        }
        free(copy);
    }
    assert_true(refused > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_rule_whose_conditions_all_hold_decides),
        cmocka_unit_test(test_growing_rollout_keeps_its_users_and_flags_are_independent),
        cmocka_unit_test(test_an_experiment_splits_evenly_and_moves_nobody_when_it_grows),
        cmocka_unit_test(test_corrupt_flag_data_causes_no_out_of_bounds_read),
    };

    return cmocka_run_group_tests(tests, NULL, end);
}
