#include "core/mesh/requests.h"

#include "test.h"

#define SERVER "01ARZ3NDEKTSV4RRFFQ69G5FAV"

static enum request_outcome end_of(const char *line)
{
    struct request r;

    assert_int_equal(request_read(&r, bytes_str(line)), 0);
    return r.outcome;
}

static void log_line_yields_the_server_and_outcome(void **state)
{
    (void)state;
    struct request r;

    assert_int_equal(request_read(&r, bytes_str("web web.2 " SERVER " 200 -- +1 5234 us 4 77")), 0);
    assert_true(bytes_equal_str(r.service, "web"));
    assert_true(bytes_equal_str(r.served_by, "web"));
    assert_int_equal(r.canary, 2);
    assert_string_equal(ulid_text(&r.server).s, SERVER);
    assert_int_equal(r.outcome, REQUEST_GOOD);
    assert_int_equal(r.retries, 1);
    assert_true(r.timed);
    assert_int_equal(r.latency_us, 1234);
    assert_int_equal(r.log_seq, 77);
}

static void failures_are_attributed_to_the_right_side(void **state)
{
    (void)state;
    assert_int_equal(end_of("web web " SERVER " 404 -- 0 99 us 0"), REQUEST_GOOD);
    assert_int_equal(end_of("web web " SERVER " 503 -- 0 99 us 0"), REQUEST_FAILED);
    assert_int_equal(end_of("web web " SERVER " 502 SH 2 - us 0"), REQUEST_FAILED);
    assert_int_equal(end_of("web web " SERVER " 200 SD 0 99 us 0"), REQUEST_FAILED);
    assert_int_equal(end_of("web web " SERVER " 504 sH 0 - us 0"), REQUEST_FAILED);
    assert_int_equal(end_of("web web <NOSRV> 503 SC 0 - us 0"), REQUEST_REFUSED);
    assert_int_equal(end_of("web web " SERVER " 503 sQ 0 - us 0"), REQUEST_REFUSED);
    assert_int_equal(end_of("web web " SERVER " -1 CH 0 - us 0"), REQUEST_ABORTED);
    /* mesh: tcp */
    assert_int_equal(end_of("db db " SERVER " 0 SD 0 99 ms 0"), REQUEST_GOOD);
    assert_int_equal(end_of("db db " SERVER " 0 SC 3 99 ms 0"), REQUEST_FAILED);
}

static void the_ingress_reports_a_request_without_a_response(void **state)
{
    (void)state;
    struct request r;

    assert_int_equal(request_read(&r, bytes_str("- .to.web <NOSRV> 502 SH 0 - us 0 0 _in")), 0);
    assert_true(bytes_equal_str(r.service, "web"));
    assert_int_equal(r.status, 502);
    assert_int_equal(r.outcome, REQUEST_FAILED);
    assert_int_equal(r.origin, REQUEST_INGRESS);
    assert_true(ulid_is_zero(&r.server) && !r.timed && !r.span.len);
    assert_int_equal(request_read(&r, bytes_str("- .to.web <NOSRV> -1 CH 0 - us 0 0 _in")),
                     REQUEST_BAD);
    assert_int_equal(request_read(&r, bytes_str("-")), REQUEST_BAD);
}

#define NO_ACCESS_LOG " |- 04/Jan/2027:19:00:00 +0000 200 90 1 -"

static void the_ingress_reports_a_direct_request(void **state)
{
    (void)state;
    struct request r;

    assert_int_equal(
        request_read(&r, bytes_str("web web " SERVER " 200 -- 1 9 us 0 7 _in" NO_ACCESS_LOG)), 0);
    assert_true(r.direct && r.origin == REQUEST_INGRESS && r.outcome == REQUEST_GOOD &&
                !r.span.len);
    assert_true(r.retries == 1 && r.latency_us == 9 && r.log_seq == 7);
    assert_int_equal(request_read(&r, bytes_str("web web " SERVER
                                                " 200 -- 0 9 us 0 7 _in a:b 2000" NO_ACCESS_LOG)),
                     0);
    assert_true(bytes_equal_str(r.span, "a:b 2000"));
    assert_int_equal(
        request_read(&r, bytes_str("- .to.web here 502 SH 0 - us 0 - _in" NO_ACCESS_LOG)), 0);
    assert_true(r.unanswered && !r.direct);
}

static void unrelated_lines_are_skipped(void **state)
{
    (void)state;
    static const char *const others[] = {
        "", "\n", "web", "web " SERVER " 200", "Server web/a is UP", "Proxy web started."};
    struct request r;

    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        assert_int_not_equal(request_read(&r, bytes_str(others[i])), 0);
}

static void a_sampled_request_has_a_span(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct request r;
    struct request_span s;

    assert_int_equal(request_read(&r, bytes_str("web web " SERVER " 200 -- 0 9 us 0 1 _in - 2000")),
                     0);
    assert_true(r.origin == REQUEST_INGRESS && !r.span.len);
    assert_int_equal(
        request_read(
            &r,
            bytes_str(
                "web .again.http here 200 -- 0 9 us 0 1 _ "
                "4bf92f3577b34da6a3ce929d0e0e4736:00f067aa0ba902b7:b7ad6b7169203331:3000:474554:-:612062:2F613B62 2000")),
        REQUEST_FORWARDED);
    assert_int_equal(request_read_span(&s, &r, &mem), 0);
    assert_true(s.trace[15] == 0x36 && s.id[1] == 0xf0 && s.has_parent && s.parent[0] == 0xb7);
    assert_true(bytes_equal_str(s.method, "GET") && !s.scheme.len &&
                bytes_equal_str(s.host, "a b") && bytes_equal_str(s.path, "/a"));
    assert_int_equal(s.end_us, 3000); /* never before its start */
    r.span.len = 40;
    assert_int_equal(request_read_span(&s, &r, &mem), REQUEST_BAD);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(log_line_yields_the_server_and_outcome),
        cmocka_unit_test(failures_are_attributed_to_the_right_side),
        cmocka_unit_test(a_sampled_request_has_a_span),
        cmocka_unit_test(the_ingress_reports_a_request_without_a_response),
        cmocka_unit_test(the_ingress_reports_a_direct_request),
        cmocka_unit_test(unrelated_lines_are_skipped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
