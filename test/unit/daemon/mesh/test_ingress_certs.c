#include "test.h"

#include "../rig.h"
#include "daemon/mesh/ingress_certs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char *dir, path[100];
static const char *const addresses[] = {"0.0.0.0:80", "https://0.0.0.0:443"};

/* "good" is a good certificate. */
static int check(const char *at, struct buf *why)
{
    char text[100] = "";
    FILE *file = fopen(at, "r");
    bool good =
        file != NULL && fgets(text, sizeof text, file) != NULL && strncmp(text, "good", 4) == 0;
    if (file != NULL)
        fclose(file);
    if (!good)
        buf_printf(why, "%s is broken", at);
    return !good;
}

static void put(const char *text)
{
    char new[110];
    snprintf(new, sizeof new, "%s.new", path);
    FILE *file = fopen(new, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
    assert_int_equal(rename(new, path), 0);
}

static int begin(void **state)
{
    (void)state;
    dir = rig_temp_dir();
    snprintf(path, sizeof path, "%s/both.pem", dir);
    return 0;
}

static int end(void **state)
{
    (void)state;
    rig_remove(dir);
    free(dir);
    return 0;
}

static void certificates_recover_once_the_file_is_complete(void **state)
{
    (void)state;
    struct haproxy_listeners entry = {
        .addresses = addresses, .addresses_n = 2, .certificates = path};
    struct ingress_certs p;
    ingress_certs_init(&p, &entry, check);
    assert_true(ingress_certs_poll(&p)); /* there is no file yet */
    assert_false(ingress_certs_are_usable(&p));
    assert_non_null(strstr(buf_cstr(&p.error), "both.pem is broken"));
    assert_false(ingress_certs_poll(&p));
    put("good");
    assert_true(ingress_certs_poll(&p));
    assert_true(ingress_certs_are_usable(&p));
    assert_false(ingress_certs_poll(&p));
    put("good, too");
    assert_true(ingress_certs_poll(&p));
    assert_true(ingress_certs_are_usable(&p));
    put("bad");
    assert_true(ingress_certs_poll(&p));
    assert_false(ingress_certs_are_usable(&p));
    ingress_certs_deinit(&p);
}

/* HAProxy's rules are stricter than Kith's, for example on key length. */
static void certificate_rejected_by_haproxy_is_invalid_until_changed(void **state)
{
    (void)state;
    struct haproxy_listeners entry = {
        .addresses = addresses, .addresses_n = 2, .certificates = path};
    struct ingress_certs p;
    char says[200];
    put("good");
    ingress_certs_init(&p, &entry, check);
    ingress_certs_poll(&p);
    assert_false(ingress_certs_blame(&p, "HAProxy says: cannot bind 127.77.0.1:5480"));
    assert_true(ingress_certs_are_usable(&p));
    snprintf(says, sizeof says, "HAProxy says: ee key too small '%s'", path);
    assert_true(ingress_certs_blame(&p, says));
    assert_false(ingress_certs_are_usable(&p));
    assert_false(ingress_certs_poll(&p));
    assert_false(ingress_certs_are_usable(&p));
    put("good, and longer");
    assert_true(ingress_certs_poll(&p));
    assert_true(ingress_certs_are_usable(&p));
    ingress_certs_deinit(&p);
}

static void certificates_are_not_checked_without_https(void **state)
{
    (void)state;
    struct haproxy_listeners entry = {
        .addresses = addresses, .addresses_n = 1, .certificates = path};
    struct ingress_certs p;
    ingress_certs_init(&p, &entry, check);
    assert_false(ingress_certs_poll(&p));
    assert_true(ingress_certs_are_usable(&p));
    assert_false(ingress_certs_blame(&p, path));
    ingress_certs_deinit(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(certificates_recover_once_the_file_is_complete, begin, end),
        cmocka_unit_test_setup_teardown(certificate_rejected_by_haproxy_is_invalid_until_changed,
                                        begin, end),
        cmocka_unit_test_setup_teardown(certificates_are_not_checked_without_https, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
