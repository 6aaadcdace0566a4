#include "client/connection/operator_dir.h"
#include "staged.h"
#include "test.h"

#include <stdlib.h>

static const void *list_services(struct staged *s, int *ret_status)
{
    return connection_request(&s->conn, WIRE_GET_SERVICES, &(struct get_services){0}, WIRE_SERVICES,
                              ret_status);
}

static void a_request_is_retried_while_the_host_is_busy(void **state)
{
    struct staged *s = *state;
    int status;

    staged_refuse(s, WIRE_GET_SERVICES, FAIL_CODE_BUSY);
    stage_say(&s->stage, WIRE_GET_SERVICES, WIRE_SERVICES, &(struct services){0});
    stage_start(&s->stage);
    assert_non_null(list_services(s, &status));
    assert_int_equal(status, KITH_DONE);
    assert_false(s->conn.change_accepted);
    assert_int_equal(staged_count(s, WIRE_GET_SERVICES), 2);
}

static int count_report(void *user, const struct failed *refusal)
{
    *(int *)user += refusal->code == FAIL_CODE_NOT_FOUND;
    return KITH_USAGE;
}

static void only_not_found_is_left_to_the_caller(void **state)
{
    struct staged *s = *state;
    int status, reports = 0;

    s->conn.report_not_found = count_report;
    s->conn.user = &reports;
    staged_refuse(s, WIRE_GET_SERVICES, FAIL_CODE_NOT_ALLOWED);
    staged_refuse(s, WIRE_GET_SERVICES, FAIL_CODE_NOT_FOUND);
    stage_start(&s->stage);
    assert_null(list_services(s, &status));
    assert_int_equal(status, KITH_FAILED);
    assert_null(list_services(s, &status));
    assert_int_equal(status, KITH_USAGE);
    assert_int_equal(reports, 1);
}

static void an_older_daemon_gets_no_change_that_it_would_misread(void **state)
{
    struct staged *s = *state;
    struct change purge = {
        .id = {{1}}, .kind = COMMAND_KIND_RM, .service = bytes_str("db"), .purge = true};
    int status;

    stage_say(&s->stage, WIRE_GET_INFO, WIRE_INFO, &(struct info){.version = bytes_str("0.1.4")});
    stage_start(&s->stage);
    assert_null(connection_request(&s->conn, WIRE_CHANGE, &purge, WIRE_CHANGED, &status));
    assert_int_equal(status, KITH_FAILED);
    assert_int_equal(staged_count(s, WIRE_CHANGE), 0);
}

static void a_context_fails_over_and_remembers_the_host(void **state)
{
    struct staged *s = *state;
    const char *addresses[CONTEXTS_HOSTS_MAX];
    int status;

    staged_write(s, "contexts/prod/hosts",
                 arena_printf(&s->mem, "%s/absent.sock\n%s\n", s->stage.dir, s->stage.socket));
    assert_int_equal(operator_dir_load_context(&s->conn, "prod", &s->context, false), KITH_DONE);
    assert_int_equal(connection_addresses(&s->conn, addresses), 1); /* the options win */
    s->conn.options = (struct connection_options){
        .directory = s->stage.dir, .has_timeout = true, .timeout_ms = 2000};
    stage_say(&s->stage, WIRE_GET_SERVICES, WIRE_SERVICES, &(struct services){0});
    stage_start(&s->stage);
    assert_non_null(list_services(s, &status));

    contexts_deinit(&s->context);
    assert_int_equal(operator_dir_load_context(&s->conn, "prod", &s->context, false), KITH_DONE);
    assert_int_equal(connection_addresses(&s->conn, addresses), 2);
    assert_string_equal(addresses[0], s->stage.socket);
}

static void expect_token(const struct staged *s, const char *expected)
{
    struct buf token = {0};

    assert_int_equal(operator_dir_read_token(&s->conn, &token), *expected != '\0');
    assert_string_equal(buf_cstr(&token), expected);
    buf_deinit(&token);
}

static void each_source_of_a_token_overrides_the_previous(void **state)
{
    struct staged *s = *state;

    expect_token(s, "");
    staged_write(s, OPERATOR_DIR_LOGIN_FILE, " stored\r\n");
    expect_token(s, "stored");
    setenv("KITH_TOKEN", "variable", 1);
    expect_token(s, "variable");
    s->conn.options.key_file = "other.key";
    expect_token(s, "");
    s->conn.options.token = "given";
    expect_token(s, "given");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(a_request_is_retried_while_the_host_is_busy),
        STAGED_TEST(only_not_found_is_left_to_the_caller),
        STAGED_TEST(an_older_daemon_gets_no_change_that_it_would_misread),
        STAGED_TEST(a_context_fails_over_and_remembers_the_host),
        STAGED_TEST(each_source_of_a_token_overrides_the_previous),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
