#include "api/ui/tickets.h"

#include "test.h"

static const struct key32 secret = {{1}}, token = {{2}};

static void ticket_works_once_and_expires(void **state)
{
    struct tickets all = {0};
    struct key32 found;

    (void)state;
    tickets_add(&all, &secret, &token, 0);
    assert_false(tickets_redeem(&all, &found, &(struct key32){{0}}, 0));
    assert_true(tickets_redeem(&all, &found, &secret, TICKET_US - 1));
    assert_memory_equal(&found, &token, sizeof(token));
    assert_false(tickets_redeem(&all, &found, &secret, TICKET_US - 1));
    tickets_add(&all, &secret, &token, TICKET_US);
    assert_false(tickets_redeem(&all, &found, &secret, 2 * TICKET_US));
}

static void one_token_does_not_displace_another(void **state)
{
    struct tickets all = {0};
    struct key32 found;

    (void)state;
    tickets_add(&all, &secret, &token, 0);
    for (uint8_t i = 0; i < 2 * TICKETS_MAX; i++)
        tickets_add(&all, &(struct key32){{3, i}}, &(struct key32){{4}}, i);
    assert_true(tickets_redeem(&all, &found, &secret, KITH_SEC));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ticket_works_once_and_expires),
        cmocka_unit_test(one_token_does_not_displace_another),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
