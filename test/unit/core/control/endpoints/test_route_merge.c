#include "core/control/endpoints/route_merge.h"

#include "core/wire/ingress_names.h"
#include "formats/spec/service_file.h"

#include "test.h"

#define OPEN   "{host: a.example}"
#define STAFF  "{host: a.example, basic_auth: staff}"
#define OFFICE "{host: a.example, allow_from: [192.0.2.0/24]}"
#define OTHER  "{host: b.example}"

static struct lookup_mesh read_routes(const char *routes, struct arena *mem)
{
    struct bytes text = bytes_str(arena_printf(
        mem, "{service: a, run: {exec: [a]}, ports: {http: auto}, mesh: http, ingress: [%s]}",
        routes));
    struct spec_errors errors;
    struct service_file file;

    spec_errors_init(&errors, "service.yaml", text, mem);
    assert_int_equal(service_file_read(&file, text, mem, &errors), 0);
    return (struct lookup_mesh){.spec = file.specs->mesh};
}

/* `expected` is NULL for a conflict. */
static void check_merge(const char *serving, const char *other, const char *expected)
{
    struct arena mem = {0};
    struct lookup_mesh m = read_routes(serving, &mem), theirs = read_routes(other, &mem),
                       wanted = read_routes(expected ? expected : serving, &mem);
    bool is_same = wire_equal(&mesh_spec_struct, &m.spec, &wanted.spec);
    enum route_merge_result result = route_merge(&m, &theirs, &mem);

    ingress_routes_simplify(&m.spec);
    if (result != (!expected ? ROUTES_CONFLICT
                   : is_same ? ROUTES_UNCHANGED
                             : ROUTES_RESTRICTED) ||
        !wire_equal(&mesh_spec_struct, &m.spec, &wanted.spec))
        fail_msg("[%s] with [%s] gives result %d", serving, other, (int)result);
    arena_deinit(&mem);
}

static void shared_routes_have_the_protection_of_both(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {OPEN, OPEN, OPEN},
        {OPEN, STAFF, STAFF},
        {STAFF, OFFICE, "{host: a.example, basic_auth: staff, allow_from: [192.0.2.0/24]}"},
        {OPEN, "{host: a.example, redirect: false}", OPEN},
        {OPEN, OPEN "," OTHER, OPEN},
        {"{host: [a.example, b.example]}", STAFF "," OTHER, STAFF "," OTHER},
        {OPEN, OTHER, NULL},
        {STAFF, "{host: a.example, forward_auth: login}", NULL},
        {OFFICE, "{host: a.example, allow_from: [198.51.100.0/24]}", NULL},
        {OPEN, "{host: a.example, add_prefix: /v2}", NULL},
        {OPEN, OPEN ", {host: a.example, path: /admin, basic_auth: staff}", NULL},
        {"{host: '*.a.example'}", "{host: '*.a.example'}, {host: x.a.example, basic_auth: staff}",
         NULL},
    };

    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        check_merge(cases[k][0], cases[k][1], cases[k][2]);
        check_merge(cases[k][1], cases[k][0], cases[k][2]);
    }
}

static void passwords_follow_their_route(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct lookup_mesh m = read_routes(OPEN, &mem), other = read_routes(STAFF, &mem);
    const struct bytes files[] = {bytes_str("ann:1"), bytes_str("ann:2")};

    other.passwords = files;
    other.passwords_n = 1;
    assert_int_equal(route_merge(&m, &other, &mem), ROUTES_RESTRICTED);
    assert_true(m.passwords_n == 1 && bytes_equal(m.passwords[0], files[0]));
    other.passwords = files + 1;
    assert_int_equal(route_merge(&m, &other, &mem), ROUTES_CONFLICT);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shared_routes_have_the_protection_of_both),
        cmocka_unit_test(passwords_follow_their_route),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
