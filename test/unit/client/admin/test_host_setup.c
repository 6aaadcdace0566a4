#include "client/admin/credentials.h"
#include "client/admin/host_setup.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_survives_the_command_line),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
