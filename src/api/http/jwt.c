#include "api/http/jwt.h"

#include "lib/base/base64.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <string.h>

#define RSA_BITS_MIN 2048

static const char unknown_key[] = "it is signed by a key that the cluster does not have";
static const char wrong_signature[] = "its signature is wrong";

struct algorithm {
    const char *name, *kind, *curve_name; /* alg, kty and crv */
    gnutls_sign_algorithm_t sign;
    gnutls_ecc_curve_t curve;
};

static const struct algorithm algorithms[] = {
    {"RS256", "RSA", NULL, GNUTLS_SIGN_RSA_SHA256, GNUTLS_ECC_CURVE_INVALID},
    {"RS384", "RSA", NULL, GNUTLS_SIGN_RSA_SHA384, GNUTLS_ECC_CURVE_INVALID},
    {"RS512", "RSA", NULL, GNUTLS_SIGN_RSA_SHA512, GNUTLS_ECC_CURVE_INVALID},
    {"PS256", "RSA", NULL, GNUTLS_SIGN_RSA_PSS_RSAE_SHA256, GNUTLS_ECC_CURVE_INVALID},
    {"ES256", "EC", "P-256", GNUTLS_SIGN_ECDSA_SHA256, GNUTLS_ECC_CURVE_SECP256R1},
    {"ES384", "EC", "P-384", GNUTLS_SIGN_ECDSA_SHA384, GNUTLS_ECC_CURVE_SECP384R1},
    {"EdDSA", "OKP", "Ed25519", GNUTLS_SIGN_EDDSA_ED25519, GNUTLS_ECC_CURVE_ED25519},
};

/* Empty if the value is absent or not a string. */
static struct bytes text_of(const json_t *value)
{
    return bytes_of(json_string_value(value), json_string_length(value));
}

static struct bytes string_member(const json_t *object, const char *name)
{
    return text_of(json_object_get(object, name));
}

static gnutls_datum_t to_datum(struct bytes b)
{
    return (gnutls_datum_t){(unsigned char *)(uintptr_t)b.data, (unsigned)b.len};
}

/* ---- signatures ---- */

static bool import_key(gnutls_pubkey_t key, const json_t *jwk, const struct algorithm *a)
{
    struct buf first = {0}, second = {0};
    bool rsa = !a->curve_name;
    bool good = base64_read(&first, string_member(jwk, rsa ? "n" : "x"), BASE64_URL) && first.len &&
                base64_read(&second, string_member(jwk, rsa ? "e" : "y"), BASE64_URL);
    gnutls_datum_t one = to_datum(buf_bytes(&first)), two = to_datum(buf_bytes(&second));
    unsigned bits = 0;

    if (good && rsa)
        good = second.len && gnutls_pubkey_import_rsa_raw(key, &one, &two) == 0 &&
               gnutls_pubkey_get_pk_algorithm(key, &bits) >= 0 && bits >= RSA_BITS_MIN;
    else if (good)
        good = (second.len || a->curve == GNUTLS_ECC_CURVE_ED25519) &&
               gnutls_pubkey_import_ecc_raw(key, a->curve, &one, &two) == 0;
    buf_deinit(&first);
    buf_deinit(&second);
    return good;
}

/* JWS concatenates ECDSA's r and s, whereas GnuTLS expects DER. */
static bool is_signed_by(const json_t *jwk, const struct algorithm *a, struct bytes body,
                         struct bytes signature)
{
    gnutls_datum_t data = to_datum(body), sig = to_datum(signature), der = {0};
    gnutls_pubkey_t key;

    if (strcmp(a->kind, "EC") == 0) {
        size_t half = (size_t)gnutls_ecc_curve_get_size(a->curve);

        if (signature.len != 2 * half)
            return false;
        gnutls_datum_t r = to_datum(bytes_of(signature.data, half));
        gnutls_datum_t s = to_datum(bytes_of(signature.data + half, half));

        if (gnutls_encode_rs_value(&der, &r, &s) != 0)
            return false;
        sig = der;
    }
    bool initialized = gnutls_pubkey_init(&key) == 0;
    bool good = initialized && import_key(key, jwk, a) &&
                gnutls_pubkey_verify_data2(key, a->sign, /* flags= */ 0, &data, &sig) >= 0;

    if (initialized)
        gnutls_pubkey_deinit(key);
    gnutls_free(der.data);
    return good;
}

static bool is_absent_or_equal(const json_t *jwk, const char *name, struct bytes wanted)
{
    return !json_object_get(jwk, name) || bytes_equal(string_member(jwk, name), wanted);
}

static bool is_candidate_key(const json_t *jwk, const struct algorithm *a, struct bytes id)
{
    return bytes_equal_str(string_member(jwk, "kty"), a->kind) &&
           (!a->curve_name || bytes_equal_str(string_member(jwk, "crv"), a->curve_name)) &&
           is_absent_or_equal(jwk, "use", bytes_str("sig")) &&
           is_absent_or_equal(jwk, "alg", bytes_str(a->name)) &&
           (!id.len || is_absent_or_equal(jwk, "kid", id));
}

/* Returns NULL if the signature is valid, otherwise the reason. */
static const char *check_signature(const json_t *header, struct bytes keys, struct bytes body,
                                   struct bytes signature)
{
    const struct algorithm *a = algorithms, *end = a + sizeof(algorithms) / sizeof(algorithms[0]);
    const char *why = unknown_key;
    json_t *jwk;
    size_t i;

    while (a < end && !bytes_equal_str(string_member(header, "alg"), a->name))
        a++;
    if (a == end || json_object_get(header, "crit"))
        return "its signature algorithm is not supported: use RS256, RS384, RS512, PS256, ES256, "
               "ES384 or EdDSA";
    json_t *set =
        keys.len ? json_loadb((const char *)keys.data, keys.len, 0, /* error= */ NULL) : NULL;

    json_array_foreach(json_object_get(set, "keys"), i, jwk)
    {
        if (why && is_candidate_key(jwk, a, string_member(header, "kid")))
            why = signature.len && is_signed_by(jwk, a, body, signature) ? NULL : wrong_signature;
    }
    json_decref(set);
    return why;
}

/* ---- claims ---- */

static bool has_audience(const json_t *claims, struct bytes client)
{
    const json_t *audience = json_object_get(claims, "aud"), *one;
    size_t i;

    json_array_foreach(audience, i, one)
    {
        if (bytes_equal(text_of(one), client))
            return json_array_size(audience) == 1 || is_absent_or_equal(claims, "azp", client);
    }
    return bytes_equal(text_of(audience), client);
}

static const char *check_claims(const json_t *claims, const struct login_row *issuer,
                                kith_time wall_us)
{
    const json_t *until = json_object_get(claims, "exp");
    double now = (double)wall_us / KITH_SEC;

    if (!issuer->issuer.len || !bytes_equal(string_member(claims, "iss"), issuer->issuer))
        return "it is from another issuer";
    if (!issuer->client_id.len || !has_audience(claims, issuer->client_id))
        return "it is meant for another client";
    if (!json_is_number(until) || json_number_value(until) + JWT_LEEWAY_S <= now)
        return "it has expired, or has no expiry time";
    if (json_number_value(json_object_get(claims, "nbf")) > now + JWT_LEEWAY_S)
        return "it is not valid yet: check the clocks";
    return NULL;
}

/* ---- tokens ---- */

/* Returns NULL unless the range is a JSON object in base64url. */
static json_t *read_part(const uint8_t *from, const uint8_t *to)
{
    struct buf text = {0};
    json_t *json = base64_read(&text, bytes_of(from, (size_t)(to - from)), BASE64_URL) && text.len
                       ? json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, NULL)
                       : NULL;

    buf_deinit(&text);
    if (json_is_object(json))
        return json;
    json_decref(json);
    return NULL;
}

json_t *jwt_check(struct bytes text, const struct login_row *issuer, kith_time wall_us,
                  const char **ret_why)
{
    const uint8_t *first = text.len ? memchr(text.data, '.', text.len) : NULL;
    const uint8_t *last = first ? memrchr(text.data, '.', text.len) : NULL;

    *ret_why = "it is not a JSON Web Token";
    if (first == last)
        return NULL;
    struct bytes body = bytes_of(text.data, (size_t)(last - text.data));
    json_t *header = read_part(text.data, first), *claims = read_part(first + 1, last);
    struct buf signature = {0};

    if (header && claims &&
        base64_read(&signature, bytes_of(last + 1, text.len - body.len - 1), BASE64_URL))
        *ret_why = check_signature(header, issuer->keys, body, buf_bytes(&signature));
    if (!*ret_why)
        *ret_why = check_claims(claims, issuer, wall_us);
    buf_deinit(&signature);
    json_decref(header);
    if (!*ret_why)
        return claims;
    json_decref(claims);
    return NULL;
}

bool jwt_needs_other_keys(const char *why)
{
    return why == unknown_key || why == wrong_signature;
}
