#include "client/admin/audit_logs.h"
#include "fake_daemon.h"
#include "lib/base/mem.h"

#include "test.h"

static const struct member_info members[] = {
    {.id = {{1}}, .name = {(const uint8_t *)"h1", 2}, .state = MEMBER_STATE_ALIVE},
    {.id = {{2}}, .name = {(const uint8_t *)"h2", 2}, .state = MEMBER_STATE_DEAD},
    {.id = {{3}}, .name = {(const uint8_t *)"h3", 2}, .state = MEMBER_STATE_ALIVE}};

/* Each log has two pages, and every host holds the same head. */
static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    const struct get_audit *query = request;
    struct bytes head = bytes_str("head\n");

    switch (kind) {
    case WIRE_GET_AUDIT_SETTINGS:
        return fake_daemon_reply(WIRE_AUDIT_SETTINGS, &(struct audit_settings){.enabled = true});
    case WIRE_GET_MEMBERS:
        return fake_daemon_reply(WIRE_MEMBER_LIST,
                                 &(struct member_list){.members = members, .members_n = 3});
    case WIRE_GET_AUDIT:
        return fake_daemon_reply(
            WIRE_AUDIT_PAGE, &(struct audit_page){.lines = bytes_str(query->file ? "b\n" : "a\n"),
                                                  .file = !query->file});
    case WIRE_GET_AUDIT_HEADS:
        return fake_daemon_reply(WIRE_AUDIT_HEADS,
                                 &(struct audit_heads){.signed_heads = &head, .signed_heads_n = 1});
    default:
        return KITH_CLIENT_TIMEOUT;
    }
}

static int append_lines(void *out, struct bytes lines)
{
    buf_append(out, lines.data, lines.len);
    return KITH_DONE;
}

static void a_dead_host_is_reported_and_the_others_are_read(void **state)
{
    (void)state;
    struct connection *conn = fake_daemon_start(respond);
    struct audit_hosts hosts;
    struct buf out = {0};
    uint32_t missing;

    assert_int_equal(audit_logs_list_hosts(&hosts, conn, NULL), KITH_DONE);
    assert_int_equal(
        audit_logs_read_all(conn, &hosts, (struct get_audit){0}, append_lines, &out, &missing),
        KITH_DONE);
    assert_int_equal(missing, 1);
    assert_int_equal(audit_logs_read_heads(&out, conn, &hosts, 0), 0);
    assert_string_equal(buf_cstr(&out), "a\nb\na\nb\nhead\n");
    assert_string_equal(fake_daemon_stop(),
                        "kith: lines of the host h2 may be missing: it is not alive\n");
    buf_deinit(&out);
    mem_free(hosts.items);
}

static void a_host_is_chosen_by_its_id(void **state)
{
    (void)state;
    struct audit_hosts hosts;

    assert_int_equal(
        audit_logs_list_hosts(&hosts, fake_daemon_start(respond), ulid_text(&members[2].id).s),
        KITH_DONE);
    assert_true(!hosts.items[0].chosen && hosts.items[2].chosen);
    fake_daemon_stop();
    mem_free(hosts.items);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dead_host_is_reported_and_the_others_are_read),
        cmocka_unit_test(a_host_is_chosen_by_its_id),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
