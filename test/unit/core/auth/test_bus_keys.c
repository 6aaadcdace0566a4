/* Keys of the message bus: nkeys in nats-server's format, and certificates verified by GnuTLS. */
#include "core/auth/bus_keys.h"

#include "../pki/trust_world.h"
#include "test.h"

#include <arpa/inet.h>
#include <gnutls/x509.h>
#include <string.h>

/* The 32 bytes in the text of an nkey, behind `skip` others. */
static struct key32 key_in(const char *text, size_t skip)
{
    struct key32 ret = {{0}};
    uint32_t bits = 0;
    size_t at = 0;
    int held = 0;

    for (const char *c = text; *c; c++) {
        bits = bits << 5 | (uint32_t)(*c >= 'A' ? *c - 'A' : *c - '2' + 26);
        held += 5;
        if (held < 8)
            continue;
        held -= 8;
        if (at >= skip && at < skip + sizeof(ret.b))
            ret.b[at - skip] = (uint8_t)(bits >> held);
        at++;
    }
    return ret;
}

/* These were accepted by a nats-server. */
static void test_a_user_is_written_as_nats_does(void **state)
{
    static const char *const users[] = {"UCCWH2YQTVZ6L3GNRX7O57FL7PRXE5KDYMDBVFFKUPYUIWNRNDQYV44Z",
                                        "UCQA4ZDWWBPDOHW4LIYEZN7P7QOMESBLH4XANLVDVXKZQ4P5K26LGEX4"};
    struct buf out = {0};

    (void)state;
    for (size_t k = 0; k < sizeof(users) / sizeof(*users); k++) {
        struct key32 key = key_in(users[k], /* skip= */ 1);

        buf_reset(&out);
        bus_keys_print(&out, &key, /* is_seed= */ false);
        assert_string_equal(buf_cstr(&out), users[k]);
    }
    buf_deinit(&out);
}

static void test_a_seed_is_read_as_it_was_written(void **state)
{
    struct key32 key = seed_of(7), read;
    struct buf out = {0};

    (void)state;
    bus_keys_print(&out, &key, /* is_seed= */ true);
    assert_true(bus_keys_read_seed(&read, buf_bytes(&out)));
    assert_memory_equal(read.b, key.b, sizeof(key.b));
    out.data[20] = out.data[20] == 'A' ? 'B' : 'A';
    assert_false(bus_keys_read_seed(&read, buf_bytes(&out)));
    assert_false(bus_keys_read_seed(&read, bytes_of(out.data, out.len - 1)));
    buf_reset(&out);
    bus_keys_print(&out, &key, /* is_seed= */ false);
    assert_false(bus_keys_read_seed(&read, buf_bytes(&out)));
    buf_deinit(&out);
}

static void test_user_key_is_derived_from_its_seed(void **state)
{
    struct key32 ring = seed_of(1), bus, seed, user;
    struct buf out = {0};
    struct sign_pair pair;

    (void)state;
    bus_keys_derive(&bus, &ring);
    bus_keys_print_seed(&out, &bus, bytes_str("web"));
    assert_int_equal(out.len, 58);
    assert_memory_equal(buf_cstr(&out), "SU", 2);
    seed = key_in(buf_cstr(&out), /* skip= */ 2);
    keys_make_sign_pair(&pair, &seed);
    buf_reset(&out);
    bus_keys_print_user(&out, &bus, bytes_str("web"));
    user = key_in(buf_cstr(&out), /* skip= */ 1);
    assert_true(keys_equal(&user, &pair.public_key));
    buf_reset(&out);
    bus_keys_print_user(&out, &bus, bytes_str("api"));
    user = key_in(buf_cstr(&out), /* skip= */ 1);
    assert_false(keys_equal(&user, &pair.public_key));
    buf_deinit(&out);
}

/* 0: GnuTLS takes it for the server at this address. */
static unsigned judge(const struct buf *authority, const struct buf *certificate,
                      const char *address)
{
    gnutls_x509_trust_list_t list;
    gnutls_x509_crt_t crt;
    gnutls_datum_t trusted = {authority->data, (unsigned)authority->len},
                   text = {certificate->data, (unsigned)certificate->len};
    uint8_t raw[4];
    gnutls_typed_vdata_st wanted[] = {
        {.type = GNUTLS_DT_IP_ADDRESS, .data = raw, .size = sizeof(raw)},
        {.type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (unsigned char *)GNUTLS_KP_TLS_WWW_SERVER}};
    unsigned status = 0;

    assert_int_equal(inet_pton(AF_INET, address, raw), 1);
    assert_int_equal(gnutls_x509_trust_list_init(&list, 0), 0);
    assert_int_equal(
        gnutls_x509_trust_list_add_trust_mem(list, &trusted, NULL, GNUTLS_X509_FMT_PEM, 0, 0), 1);
    assert_int_equal(gnutls_x509_crt_init(&crt), 0);
    assert_int_equal(gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM), 0);
    assert_int_equal(gnutls_x509_trust_list_verify_crt2(list, &crt, 1, wanted, 2, 0, &status, NULL),
                     0);
    gnutls_x509_crt_deinit(crt);
    gnutls_x509_trust_list_deinit(list, 1);
    return status;
}

static void test_server_certificate_is_valid_for_its_address(void **state)
{
    struct key32 ring = seed_of(1), other = seed_of(2), bus, foreign;
    struct buf authority = {0}, certificate = {0};

    (void)state;
    bus_keys_derive(&bus, &ring);
    bus_keys_derive(&foreign, &other);
    bus_keys_print_ca(&authority, &bus);
    bus_keys_print_cert(&certificate, &bus, bytes_str("10.1.2.3"));
    assert_int_equal(judge(&authority, &certificate, "10.1.2.3"), 0);
    assert_int_not_equal(judge(&authority, &certificate, "10.1.2.4"), 0);
    buf_reset(&certificate);
    bus_keys_print_cert(&certificate, &foreign, bytes_str("10.1.2.3"));
    assert_int_not_equal(judge(&authority, &certificate, "10.1.2.3"), 0);
    buf_reset(&certificate);
    bus_keys_print_cert(&certificate, &bus, bytes_str("a.example"));
    assert_int_equal(certificate.len, 0);
    bus_keys_print_cert(&certificate, &bus, bytes_str("fd00::1"));
    assert_true(certificate.len > 0);
    buf_deinit(&authority);
    buf_deinit(&certificate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_user_is_written_as_nats_does),
        cmocka_unit_test(test_a_seed_is_read_as_it_was_written),
        cmocka_unit_test(test_user_key_is_derived_from_its_seed),
        cmocka_unit_test(test_server_certificate_is_valid_for_its_address),
    };

    keys_init();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
