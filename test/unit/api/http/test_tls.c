#include "api/http/tls.h"

#include <gnutls/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "test.h"

static char dir[64];

static const char *path_in_dir(const char *name)
{
    static char paths[4][128];
    static unsigned next;
    char *path = paths[next++ % 4];

    snprintf(path, sizeof(paths[0]), "%s/%s", dir, name);
    return path;
}

static void put(const char *path, const gnutls_datum_t *parts, unsigned n)
{
    FILE *file = fopen(path, "w");

    assert_non_null(file);
    for (unsigned k = 0; k < n; k++)
        fwrite(parts[k].data, 1, parts[k].size, file);
    fclose(file);
}

/* Creates a self-signed certificate and its key. */
static void make(gnutls_datum_t ret[2])
{
    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t crt;

    gnutls_x509_privkey_init(&key);
    gnutls_x509_crt_init(&crt);
    assert_int_equal(gnutls_x509_privkey_generate(
                         key, GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0),
                     0);
    gnutls_x509_crt_set_version(crt, 3);
    gnutls_x509_crt_set_serial(crt, "1", 1);
    gnutls_x509_crt_set_activation_time(crt, time(NULL) - 60);
    gnutls_x509_crt_set_expiration_time(crt, time(NULL) + 3600);
    gnutls_x509_crt_set_key(crt, key);
    assert_int_equal(gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0), 0);
    assert_int_equal(gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &ret[0]), 0);
    assert_int_equal(gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &ret[1]), 0);
    gnutls_x509_privkey_deinit(key);
    gnutls_x509_crt_deinit(crt);
}

static void expect_wrong(const char *path, const char *why)
{
    struct buf said = {0};

    assert_int_equal(tls_check(path, &said), 1);
    if (!strstr(buf_cstr(&said), why))
        print_message("%s\n", buf_cstr(&said));
    assert_non_null(strstr(buf_cstr(&said), why));
    buf_deinit(&said);
}

static void test_files_that_haproxy_would_reject_are_reported_early(void **state)
{
    (void)state;
    gnutls_datum_t one[2], other[2];
    struct buf why = {0};

    make(one);
    make(other);
    gnutls_datum_t mixed[] = {one[0], other[1]};

    snprintf(dir, sizeof(dir), "/tmp/kith-tls-XXXXXX");
    assert_non_null(mkdtemp(dir));
    expect_wrong(path_in_dir("none.pem"), "there is no such file");
    expect_wrong(dir, "has no file");
    put(path_in_dir("shop.pem"), one, 2);
    put(path_in_dir("shop.key"), other, 1); /* is not looked at */
    assert_int_equal(tls_check(path_in_dir("shop.pem"), &why), 0);
    assert_int_equal(tls_check(dir, &why), 0);
    put(path_in_dir("half.pem"), one, 1);
    expect_wrong(path_in_dir("half.pem"), "no certificate with its key");
    expect_wrong(dir, "half.pem");
    put(path_in_dir("half.pem"), mixed, 2);
    expect_wrong(path_in_dir("half.pem"), "no certificate with its key");
    assert_int_equal(why.len, 0);
    unlink(path_in_dir("half.pem"));
    unlink(path_in_dir("shop.pem"));
    unlink(path_in_dir("shop.key"));
    rmdir(dir);
    for (unsigned k = 0; k < 2; k++) {
        gnutls_free(one[k].data);
        gnutls_free(other[k].data);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_files_that_haproxy_would_reject_are_reported_early),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
