#include "api/oidc/browser_login.h"
#include "api/oidc/fetch.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "test.h"

#define ISSUER "https://issuer.example"

static const char *redirect_query; /* what the issuer adds to the state */

json_t *__wrap_oidc_fetch(const struct oidc_request *request, struct buf *why);

json_t *__wrap_oidc_fetch(const struct oidc_request *request, struct buf *why)
{
    (void)request;
    (void)why;
    return json_pack("{ss ss}", "issuer", ISSUER, "authorization_endpoint", ISSUER "/auth");
}

static void send_redirect(unsigned long port, const char *state, const char *query)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    dprintf(fd, "GET /callback?state=%.*s&%s HTTP/1.1\r\n\r\n", (int)strcspn(state, "&"), state,
            query);
    close(fd);
}

/* A request of another login arrives first. */
static void act_as_browser(const char *url)
{
    unsigned long port = strtoul(strstr(url, "127.0.0.1%3A") + strlen("127.0.0.1%3A"), NULL, 10);

    assert_non_null(strstr(url, "&code_challenge_method=S256"));
    send_redirect(port, "other", "code=wrong");
    send_redirect(port, strstr(url, "&state=") + strlen("&state="), redirect_query);
}

static json_t *log_in(const char *query, struct buf *why)
{
    json_t *issuer = json_pack("{ss ss ss sb}", "name", "corp", "url", ISSUER, "client", "kith",
                               "confidential", true);

    redirect_query = query;
    json_t *body = browser_login_run(issuer, act_as_browser, 5000, why);

    json_decref(issuer);
    return body;
}

static void only_the_redirect_with_the_right_state_yields_the_code(void **state)
{
    (void)state;
    struct buf why = {0};
    json_t *body = log_in("code=a%2Fb+c", &why);

    assert_string_equal(oidc_get_string(body, "code"), "a/b c");
    assert_int_equal(strlen(oidc_get_string(body, "code_verifier")), 43);
    assert_int_equal(why.len, 0);
    json_decref(body);
}

static void a_rejection_is_reported_with_its_reason(void **state)
{
    (void)state;
    struct buf why = {0};

    assert_null(log_in("error=access_denied", &why));
    assert_string_equal(buf_cstr(&why), "the issuer rejected the login: access_denied");
    buf_deinit(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_redirect_with_the_right_state_yields_the_code),
        cmocka_unit_test(a_rejection_is_reported_with_its_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
