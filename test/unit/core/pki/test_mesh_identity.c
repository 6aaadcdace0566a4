/* Instance certificates, parsed and verified by an independent implementation, GnuTLS. */
#include "core/pki/mesh_identity.h"

#include "core/pki/armor.h"
#include "lib/base/rng.h"
#include "test.h"
#include "trust_world.h"

#include <gnutls/x509.h>
#include <string.h>

#define NOW_S (NOW_MS / 1000)

static time_t clock_s;

static time_t clock_now(time_t *ret)
{
    if (ret)
        *ret = clock_s;
    return clock_s;
}

struct host {
    struct ulid id;
    struct mesh_authority authority;
    struct buf pem; /* its authority's certificate */
};

static void host_init(struct host *h, uint8_t number, struct world *w)
{
    struct key32 seed = seed_of(number);
    struct sign_pair identity;
    struct mesh_ca_row row;

    *h = (struct host){.id = id_of(number)};
    keys_make_sign_pair(&identity, &seed);
    mesh_authority_derive(&h->authority, &h->id, &seed);
    mesh_authority_make_row(&row, &h->authority, &w->cluster, &identity, &w->mem);
    mesh_authority_write_cert(&h->pem, &row, &h->id);
}

static gnutls_datum_t datum(const struct buf *b)
{
    return (gnutls_datum_t){b->data, (unsigned)b->len};
}

/* What GnuTLS says of a certificate for this name at this time, if it trusts one host; 0: it is good. */
static unsigned judge(const struct buf *certificate, const struct host *trusted, const char *name,
                      int64_t at_s)
{
    gnutls_x509_trust_list_t list;
    gnutls_x509_crt_t crt;
    gnutls_datum_t authority = datum(&trusted->pem), text = datum(certificate);
    gnutls_typed_vdata_st wanted[] = {
        {.type = GNUTLS_DT_DNS_HOSTNAME, .data = (unsigned char *)name},
        {.type = GNUTLS_DT_KEY_PURPOSE_OID, .data = (unsigned char *)GNUTLS_KP_TLS_WWW_SERVER}};
    unsigned status = 0;

    clock_s = at_s;
    assert_int_equal(gnutls_x509_trust_list_init(&list, 0), 0);
    assert_int_equal(
        gnutls_x509_trust_list_add_trust_mem(list, &authority, NULL, GNUTLS_X509_FMT_PEM, 0, 0), 1);
    assert_int_equal(gnutls_x509_crt_init(&crt), 0);
    assert_int_equal(gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM), 0);
    assert_int_equal(gnutls_x509_trust_list_verify_crt2(list, &crt, 1, wanted, 2, 0, &status, NULL),
                     0);
    gnutls_x509_crt_deinit(crt);
    gnutls_x509_trust_list_deinit(list, 1);
    return status;
}

static const struct mesh_identity api = {.service = {(const uint8_t *)"api", 3},
                                         .instance = {{1, 2, 3, [12] = 7, 8, 9, 10}}};

static const char *name_of(struct buf *mem, const struct mesh_identity *who, const struct host *h)
{
    buf_reset(mem);
    mesh_identity_write_name(mem, who, &h->id);
    return buf_cstr(mem);
}

static void certificate_is_valid_only_for_its_name(void **state)
{
    (void)state;
    struct world w;
    struct host here, there;
    struct buf pem = {0}, name = {0};

    world_init(&w, 1);
    host_init(&here, 5, &w);
    host_init(&there, 6, &w);
    mesh_identity_issue(&pem, &api, &here.authority, NOW_S);
    assert_string_equal(name_of(&name, &api, &here),
                        "01081g000000000000003gg28a.api.00000000000000000000000005.mesh.kith");
    assert_int_equal(judge(&pem, &here, name_of(&name, &api, &here), NOW_S), 0);
    assert_int_not_equal(judge(&pem, &here, name_of(&name, &api, &there), NOW_S), 0);
    assert_int_not_equal(judge(&pem, &there, name_of(&name, &api, &here), NOW_S), 0);
    buf_deinit(&pem);
    buf_deinit(&name);
    buf_deinit(&here.pem);
    buf_deinit(&there.pem);
    world_deinit(&w);
}

static void a_host_cannot_issue_for_another_ones_names(void **state)
{
    (void)state;
    struct world w;
    struct host liar, victim;
    struct buf pem = {0}, name = {0}, body = {0}, whole = {0};
    uint8_t signature[KEYS_SIGNATURE_BYTES];

    world_init(&w, 1);
    host_init(&liar, 5, &w);
    host_init(&victim, 6, &w);
    const struct key32 *key = &liar.authority.pair.public_key;
    struct mesh_domain domain = mesh_domain(&liar.id);

    x509_write_body(&body, &(struct x509){.issuer = bytes_of(domain.s, ULID_TEXT_LEN),
                                          .subject = api.service,
                                          .issuer_key = key,
                                          .key = key,
                                          .until_s = NOW_S + 3600,
                                          .dns = bytes_str(name_of(&name, &api, &victim)),
                                          .uri = bytes_str("spiffe://a.example/b")});
    keys_sign_plain(signature, buf_bytes(&body), &liar.authority.pair);
    x509_write_certificate(&whole, buf_bytes(&body), signature);
    armor_write(&pem, X509_LABEL, buf_bytes(&whole));
    assert_true(judge(&pem, &liar, name.data ? buf_cstr(&name) : "", NOW_S) & GNUTLS_CERT_INVALID);
    buf_deinit(&pem);
    buf_deinit(&name);
    buf_deinit(&body);
    buf_deinit(&whole);
    buf_deinit(&liar.pem);
    buf_deinit(&victim.pem);
    world_deinit(&w);
}

/* For any time, instance and lifetime, a certificate is valid from shortly before its creation until after its
 * renewal. Generating it again gives the same certificate until the renewal, and a new one afterwards. */
static void validity_periods_overlap(void **state)
{
    (void)state;
    struct world w;
    struct host h;
    struct rng rng;
    struct buf name = {0};

    world_init(&w, 1);
    host_init(&h, 5, &w);
    rng_seed(&rng, 18);
    for (int i = 0; i < 200; i++) {
        struct mesh_identity who = {.service = bytes_str("web"),
                                    .life_s = (uint32_t)(2 + rng_below(&rng, 200000))};
        struct buf pem = {0}, again = {0}, next = {0};
        int64_t now_s =
            (int64_t)rng_below(&rng, UINT64_C(4000000000)) + 2 * MESH_IDENTITY_BACKDATE_S;

        rng_bytes(&rng, who.instance.b, sizeof(who.instance.b));
        int64_t until_s = mesh_identity_issue(&pem, &who, &h.authority, now_s);

        assert_true(until_s > now_s && until_s <= now_s + who.life_s / 2);
        name_of(&name, &who, &h);
        assert_int_equal(judge(&pem, &h, buf_cstr(&name), now_s), 0);
        assert_int_equal(judge(&pem, &h, buf_cstr(&name), now_s - MESH_IDENTITY_BACKDATE_S), 0);
        assert_int_equal(judge(&pem, &h, buf_cstr(&name), until_s + who.life_s / 2 - 1), 0);
        assert_true(judge(&pem, &h, buf_cstr(&name), now_s + who.life_s + 1) & GNUTLS_CERT_EXPIRED);
        assert_true(mesh_identity_issue(&again, &who, &h.authority, until_s - 1) == until_s);
        assert_true(bytes_equal(buf_bytes(&pem), buf_bytes(&again)));
        mesh_identity_issue(&next, &who, &h.authority, until_s);
        assert_false(bytes_equal(buf_bytes(&pem), buf_bytes(&next)));
        buf_deinit(&pem);
        buf_deinit(&again);
        buf_deinit(&next);
    }
    buf_deinit(&name);
    buf_deinit(&h.pem);
    world_deinit(&w);
}

static void private_key_matches_the_certificate(void **state)
{
    (void)state;
    struct world w;
    struct host h;
    struct buf pem = {0};
    gnutls_certificate_credentials_t both;

    world_init(&w, 1);
    host_init(&h, 5, &w);
    mesh_identity_issue(&pem, &api, &h.authority, NOW_S);
    gnutls_datum_t text = datum(&pem);

    assert_int_equal(gnutls_certificate_allocate_credentials(&both), 0);
    assert_true(gnutls_certificate_set_x509_key_mem(both, &text, &text, GNUTLS_X509_FMT_PEM) >= 0);
    gnutls_certificate_free_credentials(both);
    buf_deinit(&pem);
    buf_deinit(&h.pem);
    world_deinit(&w);
}

int main(void)
{
    keys_init();
    gnutls_global_set_time_function(clock_now);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(certificate_is_valid_only_for_its_name),
        cmocka_unit_test(a_host_cannot_issue_for_another_ones_names),
        cmocka_unit_test(validity_periods_overlap),
        cmocka_unit_test(private_key_matches_the_certificate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
