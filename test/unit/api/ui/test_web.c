#include "api/ui/web.h"

#include "../http/stand.h"
#include "api/ui/files.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

#define TOKEN "a-long-enough-secret"

static struct stand s;

static int begin(void **state)
{
    (void)state;
    stand_init(&s);
    return 0;
}

static int end(void **state)
{
    (void)state;
    stand_deinit(&s);
    return 0;
}

static const char *header(const struct answer *a, const char *name)
{
    for (const struct answer_header *h = a->headers; h && h->name; h++) {
        if (strcmp(h->name, name) == 0)
            return h->value;
    }
    return "";
}

static void each_file_is_served_as_it_lies_in_the_program(void **state)
{
    (void)state;
    for (size_t i = 0; i < web_files_n; i++) {
        const struct web_file *f = &web_files[i];
        char target[200];

        snprintf(target, sizeof(target), "/ui/%s", f->path);
        assert_int_equal(stand_get(&s, target), 200);
        assert_ptr_equal(s.x.answer.standing.data, f->data);
        assert_string_equal(header(&s.x.answer, "Content-Encoding"), "gzip");
        assert_non_null(
            strstr(header(&s.x.answer, "Content-Security-Policy"), "default-src 'none'"));
        assert_null(strstr(header(&s.x.answer, "Content-Security-Policy"), "unsafe"));
        assert_int_equal(strstr(header(&s.x.answer, "Cache-Control"), "immutable") != NULL,
                         f->lasting);
    }
}

static void a_pages_own_address_is_the_page(void **state)
{
    (void)state;
    static const char *const pages[] = {"/ui", "/ui/", "/ui/services/web", "/ui/hosts/a%2Fb?q=1"};
    const void *first = NULL;

    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        assert_int_equal(stand_get(&s, pages[i]), 200);
        assert_string_equal(s.x.answer.type, "text/html; charset=utf-8");
        assert_true(!first || first == s.x.answer.standing.data);
        first = s.x.answer.standing.data;
    }
    assert_int_equal(stand_get(&s, "/ui/files/0123456789abcdef/app.js"),
                     404); /* of another version */
}

static void the_bare_address_leads_to_the_pages(void **state)
{
    (void)state;
    assert_int_equal(stand_get(&s, "/"), 302);
    assert_string_equal(header(&s.x.answer, "Location"), "/ui/");
}

static unsigned ask(struct exchange *x, const char *method, const char *target, const char *body)
{
    x->hub = &s.hub;
    x->method = route_method(method);
    if (body)
        buf_str(&x->body, body);
    exchange_begin(x, stand_routes, bytes_str(target));
    return x->answer.status;
}

static void pages_are_open_to_everybody_and_the_cluster_is_not(void **state)
{
    (void)state;
    struct exchange page = {0}, members = {0}, session = {0};

    assert_int_equal(ask(&page, "GET", "/ui/", NULL), 200);
    assert_int_equal(ask(&members, "GET", "/api/v1/members", NULL), 403);
    assert_int_equal(ask(&session, "GET", "/ui/session", NULL), 200);
    assert_non_null(strstr(buf_cstr(&session.answer.body), "\"reads\":false"));
    exchange_deinit(&page);
    exchange_deinit(&members);
    exchange_deinit(&session);
}

static char key[65]; /* of the last session */

/* The cookie's value, into `ret`. */
static void sign_in(char ret[200])
{
    struct exchange x = {.from_here = true};

    assert_int_equal(ask(&x, "POST", "/ui/session", " " TOKEN "\n"), 200);
    assert_non_null(strstr(buf_cstr(&x.answer.body), "\"signed_in\":true"));
    assert_non_null(strstr(x.answer.cookie, "; HttpOnly; SameSite=Strict"));
    snprintf(ret, 200, "%.*s", (int)strcspn(strchr(x.answer.cookie, '=') + 1, ";"),
             strchr(x.answer.cookie, '=') + 1);
    assert_null(strstr(ret, TOKEN));
    snprintf(key, sizeof(key), "%.64s", strstr(buf_cstr(&x.answer.body), "\"key\":\"") + 7);
    assert_null(strstr(x.answer.cookie, key));
    exchange_deinit(&x);
}

static unsigned with_session(const char *value, const char *method, const char *target,
                             bool from_page, const char *stranger)
{
    struct exchange x = {.from_here = true, .session = bytes_str(value), .from_page = from_page};

    x.session_key = bytes_str(key);
    if (stranger)
        x.stranger = bytes_str(stranger);
    unsigned status = ask(&x, method, target, NULL);

    exchange_deinit(&x);
    return status;
}

static void who_has_signed_in_reads_and_changes_from_these_pages_only(void **state)
{
    (void)state;
    const char *change = "/api/v1/services/web/stop", *secret = "/api/v1/instances/web/logs";
    char value[200];

    sign_in(value);
    assert_int_equal(with_session(value, "POST", change, false, NULL), 0);
    assert_int_equal(with_session(value, "GET", secret, false, NULL), 0);
    assert_int_equal(with_session(value, "POST", change, /* from_page= */ true, NULL), 403);
    assert_int_equal(with_session(value, "GET", secret, /* from_page= */ true, NULL), 403);
    assert_int_equal(with_session(value, "GET", secret, false, "evil.example"), 421);
    assert_int_equal(with_session("1.2", "POST", change, false, NULL), 403);
    key[0] ^= 1;
    assert_int_equal(with_session(value, "POST", change, false, NULL), 403);
    key[0] = '\0';
    assert_int_equal(with_session(value, "GET", secret, false, NULL), 403);
}

static void a_wrong_token_another_site_and_a_clear_network_sign_nobody_in(void **state)
{
    (void)state;
    struct exchange wrong = {.from_here = true}, page = {.from_here = true, .from_page = true},
                    afar = {0}, secure = {.secure = true};

    assert_int_equal(ask(&wrong, "POST", "/ui/session", "a-long-enough-secreT"), 403);
    assert_null(wrong.answer.cookie);
    assert_int_equal(ask(&page, "POST", "/ui/session", TOKEN), 403);
    assert_int_equal(ask(&afar, "POST", "/ui/session", TOKEN), 403);
    assert_int_equal(ask(&secure, "POST", "/ui/session", TOKEN), 200);
    assert_non_null(strstr(secure.answer.cookie, "; Secure"));
    exchange_deinit(&wrong);
    exchange_deinit(&page);
    exchange_deinit(&afar);
    exchange_deinit(&secure);
}

static void who_signs_out_has_no_cookie_any_more(void **state)
{
    (void)state;
    struct exchange x = {.from_here = true};

    assert_int_equal(ask(&x, "DELETE", "/ui/session", NULL), 200);
    assert_non_null(strstr(x.answer.cookie, "=; Path=/; Max-Age=0"));
    exchange_deinit(&x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_file_is_served_as_it_lies_in_the_program, begin, end),
        cmocka_unit_test_setup_teardown(the_bare_address_leads_to_the_pages, begin, end),
        cmocka_unit_test_setup_teardown(a_pages_own_address_is_the_page, begin, end),
        cmocka_unit_test_setup_teardown(pages_are_open_to_everybody_and_the_cluster_is_not, begin,
                                        end),
        cmocka_unit_test_setup_teardown(who_has_signed_in_reads_and_changes_from_these_pages_only,
                                        begin, end),
        cmocka_unit_test_setup_teardown(
            a_wrong_token_another_site_and_a_clear_network_sign_nobody_in, begin, end),
        cmocka_unit_test_setup_teardown(who_signs_out_has_no_cookie_any_more, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
