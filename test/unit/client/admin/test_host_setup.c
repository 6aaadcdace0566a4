#include "client/admin/credentials.h"
#include "client/admin/host_setup.h"
#include "formats/spec/config.h"

#include <string.h>

#include "test.h"

static void a_token_survives_the_command_line(void **state)
{
    (void)state;
    struct cluster_keys keys = {.cluster = {{1}}, .issuer_seed = {{2}}, .ring_secret = {{3}}};
    struct bytes seed = bytes_str("192.0.2.1");
    struct buf encoded = {0}, word = {0}, decoded = {0};
    struct arena mem = {0};
    struct token token;
    struct grant grant;

    keys_init();
    credentials_issue_host_token(&encoded, &keys, &seed, 1, /* founder= */ false,
                                 /* allows_older= */ false);
    host_setup_print_token(&word, buf_bytes(&encoded));
    assert_null(strpbrk(buf_cstr(&word), " \n"));
    assert_true(host_setup_read_token(&decoded, buf_cstr(&word)));
    assert_int_equal(
        token_open(&token, &grant, buf_bytes(&decoded), clock_wall_us() / KITH_MS, &mem), 0);
    assert_int_equal(grant.kind, PRINCIPAL_KIND_NODE);
    assert_true(bytes_equal(token.seeds[0], seed));
    assert_true(key32_is_zero(&token.ring_secret));
    assert_false(host_setup_read_token(&decoded, "/no/such/token!"));
    buf_deinit(&encoded);
    buf_deinit(&word);
    buf_deinit(&decoded);
    arena_deinit(&mem);
}

static void the_daemon_accepts_the_configuration(void **state)
{
    (void)state;
    struct buf text = {0};
    struct config config = {0};
    struct spec_errors errors = {0};
    struct arena mem = {0};

    host_setup_print_config(&text, "2001:db8::1", "2001:db8::1", "h1", "kith");
    assert_int_equal(config_read(&config, buf_bytes(&text), &mem, &errors), 0);
    assert_true(bytes_equal_str(config.binds[0], "2001:db8::1"));
    assert_non_null(
        strstr(buf_cstr(&text), "http: [\"[2001:db8::1]:5486\", \"127.0.0.1:5486\"]\n"));
    buf_reset(&text);
    host_setup_print_config(&text, "192.0.2.1", "127.0.0.1", NULL, NULL);
    assert_non_null(strstr(buf_cstr(&text), "http: [\"127.0.0.1:5486\"]\n"));
    buf_deinit(&text);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_survives_the_command_line),
        cmocka_unit_test(the_daemon_accepts_the_configuration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
