/* Valid frames from the documentation of the NATS protocol, and invalid ones. */
#include "addons/bus/wire/nats_frame.h"

#include "test.h"

#include <string.h>

static int read_text(struct nats_frame *f, size_t *size, const char *text)
{
    return nats_frame_read(f, size, bytes_str(text));
}

static void control_frames_are_parsed_with_their_arguments(void **state)
{
    struct nats_frame f;
    size_t size;

    (void)state;
    assert_int_equal(read_text(&f, &size, "INFO {\"a\":1} \r\nPING\r\n"), 0);
    assert_int_equal(f.kind, NATS_INFO);
    assert_true(bytes_equal_str(f.text, "{\"a\":1}"));
    assert_int_equal(size, 15);
    assert_int_equal(read_text(&f, &size, "ping\r\n"), 0);
    assert_int_equal(f.kind, NATS_PING);
    assert_int_equal(read_text(&f, &size, "-ERR 'Authorization Violation'\r\n"), 0);
    assert_int_equal(f.kind, NATS_ERROR);
    assert_true(bytes_equal_str(f.text, "Authorization Violation"));
}

static void messages_with_and_without_headers(void **state)
{
    static const char with[] = "HMSG a.b 9 to.me 22 27\r\nNATS/1.0\r\nBar: Baz\r\n\r\nhello\r\n";
    struct nats_frame f;
    size_t size;

    (void)state;
    assert_int_equal(read_text(&f, &size, "MSG a.b 9 3\r\nx\ry\r\nPING\r\n"), 0);
    assert_true(bytes_equal_str(f.subject, "a.b"));
    assert_true(bytes_equal_str(f.payload, "x\ry"));
    assert_int_equal(f.reply.len, 0);
    assert_int_equal(size, 18);
    assert_int_equal(read_text(&f, &size, with), 0);
    assert_int_equal(size, sizeof(with) - 1);
    assert_true(bytes_equal_str(f.reply, "to.me"));
    assert_true(bytes_equal_str(f.payload, "hello"));
    assert_int_equal(nats_frame_status(&f), 0);
    struct bytes lines = nats_frame_lines(f.headers);

    assert_true(bytes_equal_str(lines, "Bar: Baz\r\n"));
    assert_true(bytes_equal_str(nats_frame_header(lines, "Bar"), "Baz"));
    assert_int_equal(nats_frame_header(lines, "Ba").len, 0);
}

static void status_header_is_parsed(void **state)
{
    struct nats_frame f;
    size_t size;

    (void)state;
    assert_int_equal(
        read_text(&f, &size, "HMSG in 1 28 28\r\nNATS/1.0 404 No Messages\r\n\r\n\r\n"), 0);
    assert_int_equal(nats_frame_status(&f), 404);
}

static void incomplete_frames_are_detected(void **state)
{
    static const char text[] = "HMSG a 1 12 14\r\nNATS/1.0\r\n\r\nhi\r\n";
    struct nats_frame f;
    size_t size;

    (void)state;
    for (size_t n = 0; n < sizeof(text) - 1; n++)
        assert_int_equal(nats_frame_read(&f, &size, bytes_of(text, n)), NATS_MORE);
    assert_int_equal(read_text(&f, &size, text), 0);
}

static void malformed_frames_are_rejected(void **state)
{
    static const char *const wrong[] = {"HTTP/1.1 200 OK\r\n",
                                        "MSG a 1\r\n",
                                        "MSG a 1 b c 3\r\n",
                                        "MSG a 1 -3\r\n",
                                        "PING\n",
                                        "MSG a 1 1\r\nxyz",
                                        "HMSG a 1 5 3\r\nabc\r\n",
                                        "MSG a 1 99999999999\r\n",
                                        "MSG a 1 99999999999999999999999\r\n"};
    struct nats_frame f;
    size_t size;

    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        assert_int_equal(read_text(&f, &size, wrong[i]), NATS_BAD);
}

static void delivery_metadata_is_parsed_from_the_ack_subject(void **state)
{
    struct nats_delivery d;

    (void)state;
    assert_true(
        nats_delivery_read(&d, bytes_str("$JS.ACK.mail.workers.2.7.9.1700000000123456789.4")));
    assert_int_equal(d.tries, 2);
    assert_int_equal(d.seq, 7);
    assert_int_equal(d.at_ms, 1700000000123);
    assert_true(nats_delivery_read(
        &d, bytes_str("$JS.ACK._.ACCOUNT.mail.workers.3.8.9.1700000000123456789.4.x")));
    assert_int_equal(d.tries, 3);
    assert_int_equal(d.seq, 8);
    assert_false(nats_delivery_read(&d, bytes_str("$JS.ACK.mail.workers.2")));
    assert_false(nats_delivery_read(&d, bytes_str("_INBOX.a.b.c.d.e.f.g.h")));
    assert_false(nats_delivery_read(&d, (struct bytes){0}));
}

static void only_digits_are_a_number(void **state)
{
    uint64_t n;

    (void)state;
    assert_true(nats_number_read(&n, bytes_str("1024")));
    assert_int_equal(n, 1024);
    assert_false(nats_number_read(&n, bytes_str("chunks")));
    assert_false(nats_number_read(&n, bytes_str("12x")));
    assert_false(nats_number_read(&n, bytes_str("99999999999999999999")));
    assert_false(nats_number_read(&n, (struct bytes){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(control_frames_are_parsed_with_their_arguments),
        cmocka_unit_test(messages_with_and_without_headers),
        cmocka_unit_test(status_header_is_parsed),
        cmocka_unit_test(incomplete_frames_are_detected),
        cmocka_unit_test(malformed_frames_are_rejected),
        cmocka_unit_test(delivery_metadata_is_parsed_from_the_ack_subject),
        cmocka_unit_test(only_digits_are_a_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
