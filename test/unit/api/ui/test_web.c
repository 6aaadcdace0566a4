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

static const char *header(const struct exchange_response *a, const char *name)
{
    for (const struct response_header *h = a->headers; h && h->name; h++) {
        if (strcmp(h->name, name) == 0)
            return h->value;
    }
    return "";
}

static void embedded_files_are_served_unchanged(void **state)
{
    (void)state;
    for (size_t i = 0; i < web_files_n; i++) {
        const struct web_file *f = &web_files[i];
        char target[200];

        snprintf(target, sizeof(target), "/ui/%s", f->path);
        assert_int_equal(stand_get(&s, target), 200);
        assert_ptr_equal(s.x.response.static_body.data, f->data);
        assert_string_equal(header(&s.x.response, "Content-Encoding"), "gzip");
        assert_non_null(
            strstr(header(&s.x.response, "Content-Security-Policy"), "default-src 'none'"));
        assert_null(strstr(header(&s.x.response, "Content-Security-Policy"), "unsafe"));
        assert_int_equal(strstr(header(&s.x.response, "Cache-Control"), "immutable") != NULL,
                         f->immutable);
    }
}

static void deep_link_serves_the_page(void **state)
{
    (void)state;
    static const char *const pages[] = {"/ui", "/ui/", "/ui/services/web", "/ui/hosts/a%2Fb?q=1"};
    const void *first = NULL;

    for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
        assert_int_equal(stand_get(&s, pages[i]), 200);
        assert_string_equal(s.x.response.type, "text/html; charset=utf-8");
        assert_true(!first || first == s.x.response.static_body.data);
        first = s.x.response.static_body.data;
    }
    assert_int_equal(stand_get(&s, "/ui/files/0123456789abcdef/app.js"),
                     404); /* of another version */
}

static void root_url_redirects_to_the_dashboard(void **state)
{
    (void)state;
    assert_int_equal(stand_get(&s, "/"), 302);
    assert_string_equal(header(&s.x.response, "Location"), "/ui/");
}

static unsigned ask(struct exchange *x, const char *method, const char *target, const char *body)
{
    x->hub = &s.hub;
    x->method = route_parse_method(method);
    if (body)
        buf_str(&x->body, body);
    exchange_begin(x, stand_routes, bytes_str(target));
    return x->response.status;
}

static void pages_are_public_but_cluster_data_is_not(void **state)
{
    (void)state;
    struct exchange page = {0}, members = {0}, session = {0};

    assert_int_equal(ask(&page, "GET", "/ui/", NULL), 200);
    assert_int_equal(ask(&members, "GET", "/api/v1/members", NULL), 403);
    assert_int_equal(ask(&session, "GET", "/ui/session", NULL), 200);
    assert_non_null(strstr(buf_cstr(&session.response.body), "\"reads\":false"));
    exchange_deinit(&page);
    exchange_deinit(&members);
    exchange_deinit(&session);
}

static char key[65]; /* of the last session */

/* The cookie's value, into `ret`. */
static void sign_in(char ret[200])
{
    struct exchange x = {.is_local = true};

    assert_int_equal(ask(&x, "POST", "/ui/session", " " TOKEN "\n"), 200);
    assert_non_null(strstr(buf_cstr(&x.response.body), "\"signed_in\":true"));
    assert_non_null(strstr(x.response.cookie, "; HttpOnly; SameSite=Strict"));
    snprintf(ret, 200, "%.*s", (int)strcspn(strchr(x.response.cookie, '=') + 1, ";"),
             strchr(x.response.cookie, '=') + 1);
    assert_null(strstr(ret, TOKEN));
    snprintf(key, sizeof(key), "%.64s", strstr(buf_cstr(&x.response.body), "\"key\":\"") + 7);
    assert_null(strstr(x.response.cookie, key));
    exchange_deinit(&x);
}

static unsigned with_session(const char *value, const char *method, const char *target,
                             bool from_page, const char *stranger)
{
    struct exchange x = {.is_local = true, .session = bytes_str(value), .cross_site = from_page};

    x.session_key = bytes_str(key);
    if (stranger)
        x.unknown_host = bytes_str(stranger);
    unsigned status = ask(&x, method, target, NULL);

    exchange_deinit(&x);
    return status;
}

static void session_works_only_from_the_dashboard_origin(void **state)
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

static void login_rejects_wrong_token_cross_site_and_plaintext(void **state)
{
    (void)state;
    struct exchange wrong = {.is_local = true}, page = {.is_local = true, .cross_site = true},
                    afar = {0}, secure = {.secure = true};

    assert_int_equal(ask(&wrong, "POST", "/ui/session", "a-long-enough-secreT"), 403);
    assert_null(wrong.response.cookie);
    assert_int_equal(ask(&page, "POST", "/ui/session", TOKEN), 403);
    assert_int_equal(ask(&afar, "POST", "/ui/session", TOKEN), 403);
    assert_int_equal(ask(&secure, "POST", "/ui/session", TOKEN), 200);
    assert_non_null(strstr(secure.response.cookie, "; Secure"));
    exchange_deinit(&wrong);
    exchange_deinit(&page);
    exchange_deinit(&afar);
    exchange_deinit(&secure);
}

static void logout_clears_the_cookie(void **state)
{
    (void)state;
    struct exchange x = {.is_local = true};

    assert_int_equal(ask(&x, "DELETE", "/ui/session", NULL), 200);
    assert_non_null(strstr(x.response.cookie, "=; Path=/; Max-Age=0"));
    exchange_deinit(&x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(embedded_files_are_served_unchanged, begin, end),
        cmocka_unit_test_setup_teardown(root_url_redirects_to_the_dashboard, begin, end),
        cmocka_unit_test_setup_teardown(deep_link_serves_the_page, begin, end),
        cmocka_unit_test_setup_teardown(pages_are_public_but_cluster_data_is_not, begin, end),
        cmocka_unit_test_setup_teardown(session_works_only_from_the_dashboard_origin, begin, end),
        cmocka_unit_test_setup_teardown(login_rejects_wrong_token_cross_site_and_plaintext, begin,
                                        end),
        cmocka_unit_test_setup_teardown(logout_clears_the_cookie, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
