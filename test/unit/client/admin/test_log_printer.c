#include "client/admin/log_printer.h"
#include "fake_daemon.h"
#include "lib/base/rng.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

#define INSTANCES 3
#define LINES     60

/* Line N has the time N + 1 and the offset N, and belongs to one of the instances. */
static unsigned owner[LINES];
static unsigned page_lines;
static int broken_instance;
static struct buf pending, printed;

static enum kith_client_result respond_with_page(const struct get_logs *request)
{
    struct log_record records[LINES];
    struct log_page page = {.records = records, .end = LINES};
    struct logs response = {.page = &page, .offset = request->offset, .next = request->offset};
    char texts[LINES][8];

    assert_int_equal(ulid_parse(&response.instance, request->instance), 0);
    int instance = response.instance.b[0] - 1;

    if (instance == broken_instance)
        return fake_daemon_refuse(FAIL_CODE_NOT_FOUND, "its host is down");
    for (; response.next < LINES && page.records_n < page_lines; response.next++) {
        uint64_t n = response.next;

        snprintf(texts[n], sizeof(texts[n]), "%u\n", (unsigned)n);
        if (owner[n] == (unsigned)instance)
            records[page.records_n++] = (struct log_record){.offset = n,
                                                            .time_ms = (int64_t)n + 1,
                                                            .stream = LOG_STREAM_STDOUT,
                                                            .text = bytes_str(texts[n])};
    }
    page.more = response.next < LINES;
    return fake_daemon_reply(WIRE_LOGS, &response);
}

static enum kith_client_result respond(enum wire_kind kind, const void *request)
{
    static const char *const slots[INSTANCES] = {"0", "1", "2"};
    struct instance_info all[INSTANCES];

    if (kind == WIRE_GET_LOGS)
        return respond_with_page(request);
    if (kind == WIRE_LIST_LOGS)
        return fake_daemon_reply(WIRE_LOG_LIST, &(struct log_list){0});
    if (kind != WIRE_GET_INSTANCES)
        return KITH_CLIENT_TIMEOUT;
    for (uint8_t i = 0; i < INSTANCES; i++)
        all[i] = (struct instance_info){.id = {{(uint8_t)(i + 1)}},
                                        .service = bytes_str("web"),
                                        .slot = bytes_str(slots[i]),
                                        .node_name = bytes_str("h")};
    return fake_daemon_reply(WIRE_INSTANCES,
                             &(struct instances){.instances = all, .instances_n = INSTANCES});
}

static int flush_pending(void *user)
{
    (void)user;
    buf_append(&printed, pending.data, pending.len);
    buf_reset(&pending);
    return KITH_DONE;
}

/* Checks that all lines of the working instances are printed once, in order. Returns the exit status. */
static int print_and_check(uint64_t seed, struct log_options options)
{
    struct buf expected = {0};
    struct rng rng;

    rng_seed(&rng, seed);
    page_lines = 1 + (unsigned)rng_below(&rng, 8);
    for (unsigned n = 0; n < LINES; n++) {
        owner[n] = (unsigned)rng_below(&rng, INSTANCES);
        if ((int)owner[n] != broken_instance)
            buf_printf(&expected, "h %u | %u\n", owner[n], n);
    }
    options.words = (const char *[]){"web"};
    options.words_n = 1;
    int status = log_printer_run(fake_daemon_start(respond), &options,
                                 (struct log_output){&pending, flush_pending, NULL});
    const char *errors = fake_daemon_stop();

    assert_string_equal(buf_cstr(&printed), buf_cstr(&expected));
    assert_int_equal(strstr(errors, "its host is down") != NULL, broken_instance >= 0);
    buf_deinit(&expected);
    buf_deinit(&printed);
    buf_deinit(&pending);
    return status;
}

static void lines_are_merged_by_time_across_pages(void **state)
{
    (void)state;
    broken_instance = -1;
    for (uint64_t seed = 1; seed <= 50; seed++)
        assert_int_equal(print_and_check(seed, (struct log_options){.all = true}), KITH_DONE);
}

static void an_unreadable_instance_fails_a_search_but_not_a_plain_listing(void **state)
{
    (void)state;
    broken_instance = 1;
    assert_int_equal(print_and_check(1, (struct log_options){.all = true}), KITH_FAILED);
    assert_int_equal(print_and_check(1, (struct log_options){.since_ms = 1}), KITH_DONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_merged_by_time_across_pages),
        cmocka_unit_test(an_unreadable_instance_fails_a_search_but_not_a_plain_listing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
