#include "addons/bus/nats/nats_inbox.h"

#include <string.h>

#include "test.h"

static void test_response_is_matched_by_its_token(void **state)
{
    (void)state;
    struct nats_inbox in, other;
    uint64_t token;

    nats_inbox_init(&in, bytes_str("web"));
    nats_inbox_init(&other, bytes_str("web"));
    assert_true(nats_inbox_parse_token(&in, nats_inbox_reply(&in, 7, (struct bytes){0}), &token));
    assert_int_equal(token, 7);
    assert_true(
        nats_inbox_parse_token(&in, nats_inbox_reply(&in, 8, bytes_str("shop.price")), &token));
    assert_int_equal(token, 8);
    assert_false(nats_inbox_parse_token(&other, bytes_str(in.reply), &token));
    assert_false(nats_inbox_parse_token(&in, bytes_str(in.delivery), &token));
}

/* Tries every change to a reply subject that the server would still allow a worker to publish to. */
static void test_a_worker_answers_no_other_request(void **state)
{
    (void)state;
    struct nats_inbox in;
    uint64_t token;

    nats_inbox_init(&in, bytes_str("web"));
    struct bytes given = nats_inbox_reply(&in, 8, bytes_str("shop.price"));

    for (size_t at = strlen(in.name) + 1; at < given.len; at++) {
        char was = in.reply[at];

        in.reply[at] = was == '9' ? '1' : '9';
        if (was != '.')
            assert_false(nats_inbox_parse_token(&in, given, &token));
        in.reply[at] = was;
        assert_false(nats_inbox_parse_token(&in, bytes_of(given.data, at), &token));
    }
    assert_true(nats_inbox_parse_token(&in, given, &token));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_response_is_matched_by_its_token),
        cmocka_unit_test(test_a_worker_answers_no_other_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
