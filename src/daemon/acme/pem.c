#include "daemon/acme/pem.h"

#include "core/pki/keys.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"
#include "lib/base/base64.h"
#include "lib/calendar/civil.h"

#include <gnutls/x509.h>
#include <sodium.h>
#include <string.h>

#define COORDINATE_BYTES   32
#define KEY_ID_BYTES       20
#define CLOCK_SLACK_S      300
#define SELF_SIGNED_LIFE_S (INT64_C(3650) * 86400)
#define LAST_SECOND        INT64_C(253402300799) /* of the year 9999 */

void pem_fail(struct acme_result *ret, enum acme_outcome outcome, struct arena *mem,
              const char *format, ...)
{
    va_list args;
    va_start(args, format);
    ret->outcome = outcome;
    ret->error = wire_text_format(mem, ACME_RESULT_ERROR_MAX, format, args);
    va_end(args);
}

/* Frees the datum. */
static void append_datum(struct buf *out, gnutls_datum_t *text)
{
    buf_append(out, text->data, text->size);
    keys_wipe(text->data, text->size);
    gnutls_free(text->data);
}

static void move_pem(struct acme_result *ret, struct buf *text, struct arena *mem)
{
    if (text->len > ACME_RESULT_PEM_MAX)
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "the chain and the key have more than 32 KiB");
    else if (ret->outcome == ACME_OUTCOME_DONE)
        ret->pem = arena_bytes(mem, buf_bytes(text));
    keys_wipe(text->data, text->len);
    buf_deinit(text);
}

/* The caller frees *ret in any case. */
static int generate_key(gnutls_x509_privkey_t *ret)
{
    int r = gnutls_x509_privkey_init(ret);
    return r < 0 ? r
                 : gnutls_x509_privkey_generate(*ret, GNUTLS_PK_ECDSA,
                                                GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1),
                                                /* flags= */ 0);
}

/* ---- the account key ---- */

/* GnuTLS returns a signed integer of minimal length, but a JWK needs a fixed length. Frees the datum. */
static void print_coordinate(struct buf *out, gnutls_datum_t *number)
{
    uint8_t fixed[COORDINATE_BYTES] = {0};
    size_t len = number->size < sizeof fixed ? number->size : sizeof fixed;
    memcpy(fixed + sizeof fixed - len, number->data + number->size - len, len);
    base64_print(out, bytes_of(fixed, sizeof fixed), BASE64_URL);
    gnutls_free(number->data);
}

static int compute_thumbprint(struct acme_result *ret, gnutls_x509_privkey_t key, struct arena *mem)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct buf text = {0};
    gnutls_datum_t x, y;
    int r = gnutls_x509_privkey_export_ecc_raw(key, /* curve= */ NULL, &x, &y, /* k= */ NULL);
    if (r < 0)
        return r;
    buf_str(&text, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"");
    print_coordinate(&text, &x);
    buf_str(&text, "\",\"y\":\"");
    print_coordinate(&text, &y);
    buf_str(&text, "\"}");
    crypto_hash_sha256(hash, text.data, text.len);
    buf_reset(&text);
    base64_print(&text, bytes_of(hash, sizeof hash), BASE64_URL);
    ret->thumbprint = arena_bytes(mem, buf_bytes(&text));
    buf_deinit(&text);
    return 0;
}

void pem_new_account(struct acme_result *ret, struct arena *mem)
{
    gnutls_x509_privkey_t key = NULL;
    struct buf pem = {0};
    gnutls_datum_t text;
    int r = generate_key(&key);
    if (r >= 0)
        r = compute_thumbprint(ret, key, mem);
    if (r >= 0)
        r = gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &text);
    if (r >= 0)
        append_datum(&pem, &text);
    else
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "cannot create a key: %s", gnutls_strerror(r));
    move_pem(ret, &pem, mem);
    gnutls_x509_privkey_deinit(key);
}

/* ---- certificates ---- */

struct bundle {
    gnutls_x509_crt_t *chain;
    unsigned chain_n;
    gnutls_x509_privkey_t key;
};

/* Returns the index of the certificate that matches the key, or chain_n if there is none. */
static unsigned find_leaf(const struct bundle *b)
{
    uint8_t wanted[KEY_ID_BYTES], id[KEY_ID_BYTES];
    size_t size = sizeof wanted;
    if (gnutls_x509_privkey_get_key_id(b->key, /* flags= */ 0, wanted, &size) < 0)
        return b->chain_n;
    unsigned i = 0;
    while (i < b->chain_n &&
           (gnutls_x509_crt_get_key_id(b->chain[i], /* flags= */ 0, id, &size) < 0 ||
            memcmp(id, wanted, sizeof id) != 0))
        i++;
    return i;
}

static bool covers_name(gnutls_x509_crt_t leaf, struct bytes name, struct arena *mem)
{
    const char *host = ingress_name_is_wildcard(name)
                           ? arena_printf(mem, "any-label-of-a-wildcard." BYTES_FMT,
                                          BYTES_ARG(ingress_name_parent(name)))
                           : arena_str(mem, name);
    return gnutls_x509_crt_check_hostname(leaf, host) != 0;
}

/* Whether OpenSSL would reject the certificate at Debian's default security level. */
static bool is_weak(gnutls_x509_crt_t leaf)
{
    unsigned bits = 0;
    int algorithm = gnutls_x509_crt_get_pk_algorithm(leaf, &bits);
    int signature = gnutls_x509_crt_get_signature_algorithm(leaf);
    bool elliptic = algorithm == GNUTLS_PK_ECDSA || algorithm == GNUTLS_PK_EDDSA_ED25519 ||
                    algorithm == GNUTLS_PK_EDDSA_ED448;
    return bits < (elliptic ? 256 : 2048) || signature < 0 ||
           !gnutls_sign_is_secure2((gnutls_sign_algorithm_t)signature,
                                   GNUTLS_SIGN_FLAG_SECURE_FOR_CERTS);
}

static struct bytes issuer_of(gnutls_x509_crt_t leaf, struct arena *mem)
{
    static const char *const parts[] = {GNUTLS_OID_X520_ORGANIZATION_NAME,
                                        GNUTLS_OID_X520_COMMON_NAME};
    struct buf text = {0};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        char part[256];
        size_t size = sizeof part;
        if (gnutls_x509_crt_get_issuer_dn_by_oid(leaf, parts[i], /* indx= */ 0, /* raw_flag= */ 0,
                                                 part, &size) == 0)
            buf_printf(&text, "%s%.*s", text.len ? " " : "", (int)size, part);
    }
    struct bytes issuer = wire_text_sanitize(mem, buf_bytes(&text), ACME_RESULT_ISSUER_MAX);
    buf_deinit(&text);
    return issuer;
}

static int64_t to_ms(time_t at_s)
{
    return (at_s < 0 ? 0 : at_s > LAST_SECOND ? LAST_SECOND : at_s) * 1000;
}

static void fail_with_time(struct acme_result *ret, const char *text, int64_t at_ms,
                           struct arena *mem)
{
    struct buf time = {0};
    civil_print(&time, at_ms);
    pem_fail(ret, ACME_OUTCOME_FAILED, mem, "%s %s", text, buf_cstr(&time));
    buf_deinit(&time);
}

static void validate_leaf(struct acme_result *ret, gnutls_x509_crt_t leaf, struct bytes name,
                          int64_t now_s, struct arena *mem)
{
    ret->not_before_ms = to_ms(gnutls_x509_crt_get_activation_time(leaf));
    ret->not_after_ms = to_ms(gnutls_x509_crt_get_expiration_time(leaf));
    ret->issuer = issuer_of(leaf, mem);
    if (name.len && !ingress_name_is_any(name) && !covers_name(leaf, name, mem))
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "the certificate is not for " BYTES_FMT,
                 BYTES_ARG(name));
    else if (ret->not_after_ms <= now_s * 1000)
        fail_with_time(ret, "the certificate expired at", ret->not_after_ms, mem);
    else if (ret->not_before_ms > (now_s + CLOCK_SLACK_S) * 1000)
        fail_with_time(ret, "the certificate is not valid before", ret->not_before_ms, mem);
    else if (is_weak(leaf))
        pem_fail(
            ret, ACME_OUTCOME_FAILED, mem,
            "the key or the signature is too weak: use RSA with 2048 bits or ECDSA, and SHA-256");
}

static void encode_bundle(struct acme_result *ret, const struct bundle *b, unsigned leaf,
                          struct arena *mem)
{
    struct buf pem = {0};
    gnutls_datum_t text;
    int r = 0;
    for (unsigned i = 0; r >= 0 && i < b->chain_n; i++) {
        r = gnutls_x509_crt_export2(b->chain[i == 0      ? leaf
                                             : i <= leaf ? i - 1
                                                         : i],
                                    GNUTLS_X509_FMT_PEM, &text);
        if (r >= 0)
            append_datum(&pem, &text);
    }
    if (r >= 0)
        r = gnutls_x509_privkey_export2_pkcs8(b->key, GNUTLS_X509_FMT_PEM, /* password= */ NULL,
                                              GNUTLS_PKCS_PLAIN, &text);
    if (r >= 0)
        append_datum(&pem, &text);
    else
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "it cannot be encoded: %s", gnutls_strerror(r));
    move_pem(ret, &pem, mem);
}

static void list_covered(struct acme_result *ret, gnutls_x509_crt_t leaf,
                         const struct effect_acme *task, struct arena *mem)
{
    struct bytes *names = arena_array(mem, task->names_n, sizeof *names);
    ret->names = names;
    for (uint32_t i = 0; i < task->names_n; i++) {
        if (!ingress_name_is_any(task->names[i]) && covers_name(leaf, task->names[i], mem))
            names[ret->names_n++] = arena_bytes(mem, task->names[i]);
    }
}

void pem_inspect(struct acme_result *ret, struct bytes text, const struct effect_acme *task,
                 int64_t now_s, struct arena *mem)
{
    const gnutls_datum_t data = {(unsigned char *)arena_str(mem, text), (unsigned)text.len};
    struct bundle b = {0};
    if (gnutls_x509_crt_list_import2(&b.chain, &b.chain_n, &data, GNUTLS_X509_FMT_PEM,
                                     /* flags= */ 0) < 0) {
        b.chain = NULL;
        b.chain_n = 0;
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "it has no certificate in PEM");
    } else if (gnutls_x509_privkey_init(&b.key) < 0 ||
               gnutls_x509_privkey_import2(b.key, &data, GNUTLS_X509_FMT_PEM, /* password= */ NULL,
                                           /* flags= */ 0) < 0) {
        pem_fail(
            ret, ACME_OUTCOME_FAILED, mem,
            "it has no private key in PEM without a password; put the chain and the key into one file");
    } else if (find_leaf(&b) == b.chain_n) {
        pem_fail(ret, ACME_OUTCOME_FAILED, mem,
                 "the private key does not belong to the certificate");
    } else {
        validate_leaf(ret, b.chain[find_leaf(&b)], task->name, now_s, mem);
        list_covered(ret, b.chain[find_leaf(&b)], task, mem);
        encode_bundle(ret, &b, find_leaf(&b), mem);
    }
    for (unsigned i = 0; i < b.chain_n; i++)
        gnutls_x509_crt_deinit(b.chain[i]);
    gnutls_free(b.chain);
    gnutls_x509_privkey_deinit(b.key);
    keys_wipe(data.data, data.size);
}

/* ---- a self-signed certificate ---- */

static int sign_self(gnutls_x509_crt_t leaf, gnutls_x509_privkey_t key, int64_t now_s)
{
    uint8_t serial[16];
    randombytes_buf(serial, sizeof serial);
    serial[0] = 1; /* positive, and without a leading zero */
    int r = gnutls_x509_crt_set_version(leaf, 3);
    r = r < 0 ? r : gnutls_x509_crt_set_serial(leaf, serial, sizeof serial);
    r = r < 0 ? r : gnutls_x509_crt_set_dn(leaf, "CN=Kith temporary certificate", /* err= */ NULL);
    r = r < 0 ? r : gnutls_x509_crt_set_activation_time(leaf, now_s - CLOCK_SLACK_S);
    r = r < 0 ? r : gnutls_x509_crt_set_expiration_time(leaf, now_s + SELF_SIGNED_LIFE_S);
    r = r < 0 ? r : gnutls_x509_crt_set_key(leaf, key);
    return r < 0 ? r : gnutls_x509_crt_sign2(leaf, leaf, key, GNUTLS_DIG_SHA256, /* flags= */ 0);
}

void pem_new_self_signed(struct acme_result *ret, int64_t now_s, struct arena *mem)
{
    gnutls_x509_crt_t leaf = NULL;
    struct bundle b = {.chain = &leaf, .chain_n = 1};
    int r = generate_key(&b.key);
    r = r < 0 ? r : gnutls_x509_crt_init(&leaf);
    r = r < 0 ? r : sign_self(leaf, b.key, now_s);
    if (r >= 0)
        encode_bundle(ret, &b, /* leaf= */ 0, mem);
    else
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "cannot create a certificate: %s",
                 gnutls_strerror(r));
    gnutls_x509_crt_deinit(leaf);
    gnutls_x509_privkey_deinit(b.key);
}
