#include "formats/spec/keys/route_keys.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "reading.h"

#define HEAD "service: a\nrun: {exec: [prog]}\nports: {a: 80, b: 81}\n"

static const struct service_spec *read_service(struct reading *r, const char *text)
{
    struct service_file file;

    reading_begin(r, text);
    return service_file_read(&file, r->text, &r->mem, &r->errors) ? NULL : file.specs;
}

static void a_plain_route_keeps_its_stored_form(void **state)
{
    (void)state;
    struct reading r;
    const struct service_spec *spec = read_service(
        &r, HEAD
        "ingress: [{host: [a.example, b.example], port: 81, certificate: c, redirect: false}]\n");
    struct mesh_spec stored = {.kind = MESH_KIND_HTTP,
                               .port = bytes_str("b"),
                               .host = bytes_str("a.example"),
                               .extra_names =
                                   &(struct ingress_name){.host = bytes_str("b.example")},
                               .extra_names_n = 1,
                               .path = bytes_str("/"),
                               .certificate = bytes_str("c"),
                               .no_redirect = true};

    assert_true(spec && wire_equal(&mesh_spec_struct, &spec->mesh, &stored));
    reading_end(&r);
}

static void every_key_is_written_as_it_was_read(void **state)
{
    (void)state;
    struct reading first, second;
    struct buf text = {0};
    const struct service_spec *spec = read_service(
        &first, HEAD
        "ingress:\n"
        "- {host: [www.example, '*.a.example'], redirect_to: a.example, redirect: 301}\n"
        "- {host: a.example, match: exact, redirect_to: {url: /start, status: 303}}\n"
        "- {host: a.example, port: 80, access_log: true, compress: true, certificate: c,\n"
        "   redirect_to: {regex: '^(?i)http://(?:a|[^/.-]{1,3}?)/(\\d+)$', replacement: '/${1}'},\n"
        "   request_headers: {A: 'b, c', D: ''}, response_headers: {E: f}, redirect: false}\n"
        "- {host: a.example, path: /a, match: prefix, port: b, allow_from: ['::1', 10.0.0.0/8],\n"
        "   rate_limit: {requests: 5, per: 1m, burst: 2}, maintenance: {enabled: true, page: x},\n"
        "   basic_auth: {secret: s, realm: r, remove_header: true, user_header: U},\n"
        "   forward_auth: {service: s, port: 1, path: '/v?x', copy_headers: [A, B]},\n"
        "   strip_prefix: /a, add_prefix: /b, replace_path: {regex: (a), replacement: $1}}\n");

    assert_non_null(spec);
    assert_int_equal(spec->mesh.routes_n, 4);
    assert_int_equal(spec->mesh.host.len, 0); /* an earlier release would serve it open */
    service_write(&text, spec);
    const struct service_spec *again = read_service(&second, buf_cstr(&text));

    assert_true(again && wire_equal(&service_spec_struct, spec, again));
    reading_end(&first);
    reading_end(&second);
    buf_deinit(&text);
}

static void bad_keys_are_refused_at_their_line(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"redirect_to: www.example", "form a loop"},
        {"redirect_to: /below", "form a loop"},
        {"redirect_to: 'ftp://a.example'", "write a host name"},
        {"redirect_to: {url: b.example, status: 304}", "the status must be"},
        {"redirect_to: {regex: a}", "regex and replacement"},
        {"redirect_to: {regex: '(a', replacement: b}", "malformed"},
        {"redirect_to: {regex: '((a){99}){99}', replacement: b}", "too large"},
        {"redirect_to: {regex: '[z-a]', replacement: b}", "malformed"},
        {"redirect_to: {regex: '(a)', replacement: $2}", "must name a group"},
        {"request_headers: {A: \"b\\nC: d\"}", "one line"},
        {"response_headers: {Content-Length: 1}", "a header's name"},
        {"allow_from: []", "is empty"},
        {"allow_from: [office.example]", "list addresses"},
        {"basic_auth: {}", "is empty"},
        {"basic_auth: Staff", "name the secret"},
        {"forward_auth: {service: a, path: '/a b'}", "write the path"},
        {"rate_limit: {requests: 1, per: 24h, burst: 2}", "the burst"},
        {"strip_prefix: api", "write the path"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct buf text = {0};
        struct reading r;

        buf_printf(
            &text,
            HEAD
            "ingress:\n- host: a.example\n  port: a\n  %s\n- {host: www.example, redirect_to: a.example}\n",
            cases[i][0]);
        assert_null(read_service(&r, buf_cstr(&text)));
        if (!strstr(r.errors.list[0].message, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], r.errors.list[0].message);
        assert_int_equal(r.errors.list[0].at.line, 7);
        reading_end(&r);
        buf_deinit(&text);
    }
}

static void an_open_route_does_not_inherit_a_protected_port(void **state)
{
    (void)state;
    struct reading r;

    assert_null(read_service(
        &r, HEAD "ingress:\n- {host: a.example, port: b, basic_auth: s}\n- b.example\n"));
    assert_only_error(&r, "6:3: ingress: the service has several ports; choose one with port");
    reading_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_plain_route_keeps_its_stored_form),
        cmocka_unit_test(every_key_is_written_as_it_was_read),
        cmocka_unit_test(bad_keys_are_refused_at_their_line),
        cmocka_unit_test(an_open_route_does_not_inherit_a_protected_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
