#include "formats/spec/config.h"

#include "reading.h"

static int read_config(struct reading *r, const char *text, struct config *ret)
{
    reading_begin(r, text);
    return config_read(ret, r->text, &r->mem, &r->errors);
}

static void refuse(const char *text, const char *error)
{
    struct reading r;
    struct config config;

    assert_int_equal(read_config(&r, text, &config), SPEC_BAD);
    assert_only_error(&r, error);
    reading_end(&r);
}

static void test_every_key(void **state)
{
    (void)state;
    struct reading r;
    struct config c;

    assert_int_equal(read_config(&r,
                                 "data: /var/lib/kith\nname: host-1\nbind: 10.0.0.1\n"
                                 "advertise: 203.0.113.7\nseed: [10.0.0.2, \"10.0.0.3:5488\"]\n"
                                 "token: /etc/kith/token\ntag: {zone: eu}\nprofile: wan\n"
                                 "insecure: true\nhorizon: 12h\n",
                                 &c),
                     0);
    assert_true(bytes_equal_str(c.data, "/var/lib/kith"));
    assert_true(bytes_equal_str(c.name, "host-1"));
    assert_true(bytes_equal_str(c.binds[0], "10.0.0.1"));
    assert_true(bytes_equal_str(c.advertises[0], "203.0.113.7"));
    assert_int_equal(c.seeds_n, 2);
    assert_true(bytes_equal_str(c.seeds[1], "10.0.0.3:5488"));
    assert_true(bytes_equal_str(c.token, "/etc/kith/token"));
    assert_int_equal(c.tags_n, 1);
    assert_true(bytes_equal_str(c.tags[0].value, "eu"));
    assert_int_equal(c.profile, CONFIG_PROFILE_WAN);
    assert_true(c.insecure);
    assert_int_equal(c.forget_after_us, 12 * KITH_HOUR);
    reading_end(&r);
}

static void test_minimal_or_empty_config(void **state)
{
    (void)state;
    struct reading r;
    struct config c;

    assert_int_equal(read_config(&r, "# nothing yet\n", &c), 0);
    assert_int_equal(c.profile, CONFIG_PROFILE_UNSET);
    assert_int_equal(c.seeds_n, 0);
    reading_end(&r);
    assert_int_equal(read_config(&r, "---\n", &c), 0);
    reading_end(&r);
    assert_int_equal(read_config(&r, "seed: 10.0.0.2\ninsecure: false\n", &c), 0);
    assert_int_equal(c.seeds_n, 1);
    assert_true(bytes_equal_str(c.seeds[0], "10.0.0.2"));
    reading_end(&r);
    assert_int_equal(read_config(&r, "insecure: TRUE\nname: \"a\u00a0b\"\n", &c), 0);
    assert_true(c.insecure);
    /* A no-break space inside a string is preserved. */
    assert_true(bytes_equal_str(c.name, "a\u00a0b"));
    reading_end(&r);
    assert_int_equal(read_config(&r, "insecure: Off\n", &c), 0);
    assert_false(c.insecure);
    reading_end(&r);
}

/* The value is on, off, or a list of additional listeners. */
static void test_the_message_bus(void **state)
{
    (void)state;
    struct reading r;
    struct config c;

    assert_int_equal(read_config(&r, "messages: on\n", &c), 0);
    assert_true(c.messages && !c.bus_listeners_n);
    reading_end(&r);
    assert_int_equal(read_config(&r, "messages: off\n", &c), 0);
    assert_false(c.messages);
    reading_end(&r);
    assert_int_equal(read_config(&r, "messages: [mqtt, websocket]\n", &c), 0);
    assert_true(c.messages && c.bus_listeners_n == 2 &&
                bytes_equal_str(c.bus_listeners[1], "websocket"));
    reading_end(&r);
    refuse("messages: maybe\n", "1:11: messages: \"maybe\" is neither true");
    refuse("messages: {mqtt: on}\n", "1:11: messages: must be text, not a map");
}

static void test_mistakes(void **state)
{
    (void)state;
    refuse("seeds: [a]\n", "1:1: unknown key seeds; did you mean seed?");
    refuse("profile: satellite\n", "1:10: profile: \"satellite\" is not a valid value");
    refuse("insecure: 1\n",
           "1:11: insecure: \"1\" is neither true, yes or on nor false, no or off");
    refuse("horizon: 90\n", "1:10: horizon: \"90\" needs a unit (us, ms, s, m, h, d)");
    refuse("fold: 1M\n",
           "1:7: fold: \"1M\" has an unknown unit (B, kB, MB, GB, TB; KiB, MiB, GiB, TiB)");
    refuse("data: /a\ntoken:\u00a0/b\nname: c\n", "2:7: non-ASCII whitespace");
    refuse("data: /a\ntag:\n\u00a0\u00a0zone: b\n", "3:1: non-ASCII whitespace");
    refuse("insecure: []\n", "1:11: insecure: must be text, not a list");
    refuse("seed: {a: b}\n", "1:7: seed: must be a list, not a map");
    refuse("data:\n", "1:1: data: has no value; write data: /var/lib/kith");
    refuse("- data\n", "1:1: the configuration must be a map of keys, not a list");
    refuse("data: /a\n---\ndata: /b\n", "3:1: only one YAML document");
    refuse("data: [\n", "2:1: YAML: ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_key),
        cmocka_unit_test(test_minimal_or_empty_config),
        cmocka_unit_test(test_the_message_bus),
        cmocka_unit_test(test_mistakes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
