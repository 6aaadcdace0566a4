#include "lib/base/pattern.h"

#include "data.h"
#include "test.h"

#include <string.h>
#include <time.h>

static bool matches(const char *pattern, const char *topic)
{
    struct pattern p;
    struct topic t;

    assert_int_equal(pattern_parse(&p, bytes_str(pattern)), 0);
    assert_int_equal(topic_split(&t, bytes_str(topic)), 0);
    return pattern_match(&p, &t);
}

static void literal_words_match_exactly(void **unused)
{
    (void)unused;
    assert_true(matches("load.eu.db", "load.eu.db"));
    assert_false(matches("load.eu.db", "load.eu"));
    assert_false(matches("load.eu", "load.eu.db"));
    assert_false(matches("load", "loads"));
    assert_false(matches("loads", "load"));
    assert_true(matches("", ""));
    assert_false(matches("", "a"));
}

static void a_star_is_one_word_and_a_hash_any_number(void **unused)
{
    (void)unused;
    assert_true(matches("load.*.db", "load.eu.db"));
    assert_false(matches("load.*.db", "load.db"));
    assert_false(matches("load.*.db", "load.eu.west.db"));
    assert_true(matches("load.#.db", "load.db"));
    assert_true(matches("load.#.db", "load.eu.west.db"));
    assert_true(matches("load.#.db", "load.db.db"));
    assert_false(matches("load.#.db", "load.db.eu"));
    assert_true(matches("#", ""));
    assert_false(matches("*", ""));
    assert_true(matches("*.#", "a"));
    assert_false(matches("*.#", ""));
    /* A wildcard must be a whole word. */
    assert_true(matches("a*.b#", "a*.b#"));
    assert_false(matches("a*.b#", "ab.bc"));
}

static void dots_and_slashes_separate_alike(void **unused)
{
    (void)unused;
    assert_true(matches("load/*/db", "load.eu.db"));
    assert_true(matches("load.#", "load/eu/db"));
    assert_false(matches("load/*", "load/eu.west"));
}

static void empty_words_are_words(void **unused)
{
    (void)unused;
    assert_true(matches("a..b", "a..b"));
    assert_false(matches("a.b", "a..b"));
    assert_true(matches("a.*.b", "a..b"));
    assert_true(matches("a.*", "a."));
    assert_false(matches("a", "a."));
    assert_true(matches("*.*", "."));
}

static void limits_are_enforced(void **unused)
{
    (void)unused;
    char text[300];
    struct pattern p;
    struct topic t;

    memset(text, 'a', sizeof(text));
    assert_int_equal(pattern_parse(&p, bytes_of(text, 255)), 0);
    assert_int_equal(topic_split(&t, bytes_of(text, 255)), 0);
    assert_int_equal(pattern_parse(&p, bytes_of(text, 256)), PATTERN_TOO_LONG);
    assert_int_equal(topic_split(&t, bytes_of(text, 256)), PATTERN_TOO_LONG);
    memset(text, '.', sizeof(text));
    assert_int_equal(topic_split(&t, bytes_of(text, 62)), 0);
    assert_int_equal(topic_split(&t, bytes_of(text, 63)), PATTERN_TOO_MANY_WORDS);
    assert_int_equal(pattern_parse(&p, bytes_of(text, 63)), PATTERN_TOO_MANY_WORDS);
    assert_int_equal(topic_split(&t, bytes_str("a.*")), PATTERN_WILDCARD);
    assert_int_equal(topic_split(&t, bytes_str("#")), PATTERN_WILDCARD);
    assert_int_equal(topic_split(&t, bytes_str("a\nb")), PATTERN_CONTROL_CHAR);
    assert_int_equal(pattern_parse(&p, bytes_str("\x1b[2J")), PATTERN_CONTROL_CHAR);
    for (int i = 1; i <= 4; i++)
        assert_non_null(pattern_strerror(i));
    assert_null(pattern_strerror(0));
}

static bool matches_remote(const char *pattern, const char *topic)
{
    struct pattern p;
    struct topic t;

    assert_int_equal(pattern_parse(&p, bytes_str(pattern)), 0);
    assert_int_equal(topic_split_remote(&t, bytes_str(topic)), 0);
    return pattern_match(&p, &t);
}

static void pattern_can_name_a_remote_cluster(void **unused)
{
    struct topic t;
    struct bytes rest;

    (void)unused;
    assert_true(matches_remote("orders.*@eu", "orders.new@eu"));
    assert_true(matches_remote("orders.new@*", "orders.new@eu"));
    assert_true(matches_remote("#@eu", "orders.new@eu"));
    assert_true(matches_remote("orders.#.#@eu", "orders.new.x@eu"));
    assert_true(matches_remote("a@b.c@eu", "a@b.c@eu"));
    assert_false(matches_remote("orders.*@us", "orders.new@eu"));
    assert_false(matches_remote("orders.*@eu", "orders.new.x@eu"));
    assert_false(matches_remote("#", "orders.new@eu"));
    assert_false(matches_remote("a@eu.*", "a@eu.x@eu"));
    assert_true(matches("user@host.*", "user@host.in")); /* of this one an @ is a letter */
    assert_true(matches("*.in", "user@host.in"));
    assert_false(matches("*@eu", "new@eu"));
    assert_int_equal(topic_split_remote(&t, bytes_str("orders")), PATTERN_WILDCARD);
    assert_true(pattern_strip_cluster(bytes_str("a.*@eu"), bytes_str("eu"), &rest));
    assert_true(bytes_equal_str(rest, "a.*"));
    assert_false(pattern_strip_cluster(bytes_str("a.*"), bytes_str("eu"), &rest));
}

/* The longest: 63 words, all bits in use. */
static void the_last_bit_counts(void **unused)
{
    (void)unused;
    char topic[256] = "", pattern[256] = "";

    for (int i = 0; i < 63; i++) {
        strcat(topic, i ? ".a" : "a");
        strcat(pattern, i ? ".*" : "*");
    }
    assert_true(matches(pattern, topic));
    assert_true(matches(topic, topic));
    assert_true(matches("#.a", topic));
    topic[strlen(topic) - 1] = 'b';
    assert_true(matches(pattern, topic));
    assert_false(matches("#.a", topic));
}

/* A backtracking matcher would need 63 choose 15 steps. */
static void fifteen_hashes_take_no_longer(void **unused)
{
    (void)unused;
    char topic[256] = "", pattern[256] = "#";
    struct timespec from, to;

    for (int i = 0; i < 62; i++)
        strcat(topic, i ? ".a" : "a");
    for (int i = 0; i < 15; i++)
        strcat(pattern, ".a.#");
    strcat(pattern, ".b");
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &from);
    for (int i = 0; i < 1000; i++)
        assert_false(matches(pattern, topic));
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &to);
    strcat(topic, ".b");
    assert_true(matches(pattern, topic));
    /* About 3 ms; backtracking would take years. */
    assert_true(to.tv_sec - from.tv_sec < 5);
    assert_true(matches("#.#.#.#.#.#.#.#.#.#.#.#.#.#.#", topic));
    assert_true(matches("#.#.#.#.#.#.#.#.#.#.#.#.#.#.#", ""));
}

/* "KEY": "VALUE" in one line of the file, without escapes. */
static struct bytes field(const char *line, const char *key)
{
    char mark[32];
    snprintf(mark, sizeof(mark), "\"%s\": \"", key);
    const char *from = strstr(line, mark);
    assert_non_null(from);
    from += strlen(mark);
    return bytes_of(from, strcspn(from, "\""));
}

static void matching_agrees_with_rabbitmq(void **unused)
{
    (void)unused;
    char *text = test_data("topic-match/amqp_topic_pairs.jsonl", NULL);
    int pairs = 0, right = 0;

    if (!text)
        skip();
    for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
        struct pattern p;
        struct topic t;

        assert_int_equal(pattern_parse(&p, field(line, "pattern")), 0);
        assert_int_equal(topic_split(&t, field(line, "topic")), 0);
        bool wanted = strstr(line, "\"match\": true") != NULL;
        pairs++;
        right += pattern_match(&p, &t) == wanted;
    }
    free(text);
    assert_int_equal(pairs, 300);
    assert_int_equal(right, 300);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(literal_words_match_exactly),
        cmocka_unit_test(a_star_is_one_word_and_a_hash_any_number),
        cmocka_unit_test(dots_and_slashes_separate_alike),
        cmocka_unit_test(empty_words_are_words),
        cmocka_unit_test(limits_are_enforced),
        cmocka_unit_test(the_last_bit_counts),
        cmocka_unit_test(fifteen_hashes_take_no_longer),
        cmocka_unit_test(pattern_can_name_a_remote_cluster),
        cmocka_unit_test(matching_agrees_with_rabbitmq),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
