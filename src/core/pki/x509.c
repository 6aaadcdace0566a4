/*
 * DER puts an element's length before its content. The content is written first, and der_end() inserts the length.
 */
#include "core/pki/x509.h"

#include "lib/calendar/civil.h"

#include <assert.h>
#include <string.h>

enum tag {
    INTEGER = 0x02,
    BIT_STRING = 0x03,
    OCTET_STRING = 0x04,
    OID = 0x06,
    UTF8_STRING = 0x0c,
    UTC_TIME = 0x17,
    GENERALIZED_TIME = 0x18,
    SEQUENCE = 0x30,
    SET = 0x31,
    /* context-specific tags */
    CONTEXT_TAG = 0x80,         /* primitive */
    CONTEXT_CONSTRUCTED = 0xa0, /* constructed */
};

/* GeneralName */
enum { NAME_DNS = 2, NAME_URI = 6, NAME_ADDRESS = 7 };

#define KEY_ID_BYTES 20

/* ---- DER ---- */

static size_t der_begin(struct buf *out, int tag)
{
    buf_byte(out, (uint8_t)tag);
    return out->len;
}

static void der_end(struct buf *out, size_t from)
{
    size_t len = out->len - from;
    uint8_t head[3];
    size_t n = 0;

    assert(len <= UINT16_MAX);
    if (len > UINT8_MAX)
        head[n++] = 0x82;
    else if (len > 0x7f)
        head[n++] = 0x81;
    if (len > UINT8_MAX)
        head[n++] = (uint8_t)(len >> 8);
    head[n++] = (uint8_t)len;
    buf_append(out, head, n); /* only grows the buffer */
    memmove(out->data + from + n, out->data + from, len);
    memcpy(out->data + from, head, n);
}

static void der_put(struct buf *out, int tag, const void *data, size_t len)
{
    size_t at = der_begin(out, tag);

    buf_append(out, data, len);
    der_end(out, at);
}

static void put_bits(struct buf *out, const void *data, size_t len)
{
    size_t at = der_begin(out, BIT_STRING);

    buf_byte(out, 0); /* number of unused bits in the last byte */
    buf_append(out, data, len);
    der_end(out, at);
}

static void put_number(struct buf *out, uint8_t number)
{
    assert(number < 0x80);
    der_put(out, INTEGER, &number, 1);
}

/* ---- certificate fields ---- */

static void put_algorithm(struct buf *out)
{
    static const uint8_t ed25519[] = {0x2b, 101, 112}; /* 1.3.101.112 */
    size_t at = der_begin(out, SEQUENCE);

    der_put(out, OID, ed25519, sizeof(ed25519));
    der_end(out, at);
}

static void put_name(struct buf *out, struct bytes common)
{
    static const uint8_t common_name[] = {0x55, 4, 3}; /* 2.5.4.3 */
    size_t outer = der_begin(out, SEQUENCE), set = der_begin(out, SET),
           pair = der_begin(out, SEQUENCE);

    assert(common.len > 0 && common.len <= X509_NAME_MAX);
    der_put(out, OID, common_name, sizeof(common_name));
    der_put(out, UTF8_STRING, common.data, common.len);
    der_end(out, pair);
    der_end(out, set);
    der_end(out, outer);
}

/* UTCTime up to 2049, and GeneralizedTime afterwards, as RFC 5280 requires. */
static void put_time(struct buf *out, int64_t at_s)
{
    int64_t days = civil_floor_div(at_s, CIVIL_DAY);
    struct civil date = civil_from_days(days);
    int second = (int)(at_s - days * CIVIL_DAY);

    if (at_s == X509_NO_EXPIRY) {
        date = (struct civil){.year = 9999, .month = 12, .day = 31};
        second = CIVIL_DAY - 1;
    }
    assert(date.year >= 1950 && date.year <= 9999);
    size_t at = der_begin(out, date.year < 2050 ? UTC_TIME : GENERALIZED_TIME);

    if (date.year < 2050)
        buf_printf(out, "%02d", (int)(date.year % 100));
    else
        buf_printf(out, "%04d", (int)date.year);
    buf_printf(out, "%02u%02u%02d%02d%02dZ", date.month, date.day, second / 3600, second / 60 % 60,
               second % 60);
    der_end(out, at);
}

static void key_id(uint8_t ret[KEY_ID_BYTES], const struct key32 *key)
{
    struct key32 hash;

    keys_mac(&hash, /* secret= */ (struct bytes){0}, "kith x509 key",
             bytes_of(key->b, sizeof(key->b)));
    memcpy(ret, hash.b, KEY_ID_BYTES);
}

/* A key and a start time identify one certificate, so the serial number is derived from them. */
static void put_serial(struct buf *out, const struct x509 *c)
{
    struct key32 hash;

    keys_mac(&hash, bytes_of(c->key->b, sizeof(c->key->b)), "kith x509 serial",
             bytes_of(&c->from_s, sizeof(c->from_s)));
    hash.b[0] = (hash.b[0] & 0x3f) | 0x40; /* positive, and without a leading zero byte */
    der_put(out, INTEGER, hash.b, 16);
}

/* ---- extensions ---- */

struct extension {
    size_t outer, value;
};

/* `which` is the last arc of the OID: 14 subjectKeyIdentifier, 15 keyUsage, 17 subjectAltName, 19 basicConstraints,
 * 30 nameConstraints, 35 authorityKeyIdentifier, 37 extKeyUsage. */
static struct extension begin_extension(struct buf *out, uint8_t which, bool critical)
{
    const uint8_t id[] = {0x55, 29, which}; /* 2.5.29 */
    struct extension e = {.outer = der_begin(out, SEQUENCE)};

    der_put(out, OID, id, sizeof(id));
    if (critical)
        buf_append(out, "\x01\x01\xff", 3); /* BOOLEAN true */
    e.value = der_begin(out, OCTET_STRING);
    return e;
}

static void end_extension(struct buf *out, struct extension e)
{
    der_end(out, e.value);
    der_end(out, e.outer);
}

static void put_key_ids(struct buf *out, const struct x509 *c)
{
    uint8_t id[KEY_ID_BYTES];
    struct extension own = begin_extension(out, 14, /* critical= */ false);

    key_id(id, c->key);
    der_put(out, OCTET_STRING, id, sizeof(id));
    end_extension(out, own);
    if (keys_equal(c->key, c->issuer_key))
        return;

    struct extension issuer = begin_extension(out, 35, /* critical= */ false);
    size_t at = der_begin(out, SEQUENCE);

    key_id(id, c->issuer_key);
    der_put(out, CONTEXT_TAG | 0, id, sizeof(id));
    der_end(out, at);
    end_extension(out, issuer);
}

static void put_key_usage(struct buf *out, uint8_t bit)
{
    struct extension e = begin_extension(out, 15, /* critical= */ true);
    const uint8_t bits[] = {(uint8_t)(7 - bit), (uint8_t)(0x80 >> bit)};

    der_put(out, BIT_STRING, bits, sizeof(bits));
    end_extension(out, e);
}

static void put_subtree(struct buf *out, int kind, const void *data, size_t len)
{
    size_t at = der_begin(out, SEQUENCE);

    der_put(out, CONTEXT_TAG | kind, data, len);
    der_end(out, at);
}

/* Also excludes all IP addresses, because a client that connects by address matches it against the certificate. */
static void put_name_constraints(struct buf *out, struct bytes domain)
{
    static const uint8_t any_address[32]; /* a zero address with a zero mask */
    struct extension e = begin_extension(out, 30, /* critical= */ true);
    size_t outer = der_begin(out, SEQUENCE), permitted = der_begin(out, CONTEXT_CONSTRUCTED | 0);

    put_subtree(out, NAME_DNS, domain.data, domain.len);
    put_subtree(out, NAME_URI, domain.data, domain.len);
    der_end(out, permitted);
    size_t excluded = der_begin(out, CONTEXT_CONSTRUCTED | 1);

    put_subtree(out, NAME_ADDRESS, any_address, 8);
    put_subtree(out, NAME_ADDRESS, any_address, 32);
    der_end(out, excluded);
    der_end(out, outer);
    end_extension(out, e);
}

static void put_ca_extensions(struct buf *out, const struct x509 *c)
{
    struct extension e = begin_extension(out, 19, /* critical= */ true);
    size_t at = der_begin(out, SEQUENCE);

    buf_append(out, "\x01\x01\xff", 3); /* cA = TRUE */
    put_number(out, 0);                 /* pathLenConstraint: no subordinate CA */
    der_end(out, at);
    end_extension(out, e);
    put_key_usage(out, /* keyCertSign */ 5);
    if (!c->unconstrained)
        put_name_constraints(out, c->domain);
}

static void put_leaf_extensions(struct buf *out, const struct x509 *c)
{
    static const uint8_t server[] = {0x2b, 6, 1, 5, 5, 7, 3, 1},
                         client[] = {0x2b, 6, 1, 5, 5, 7, 3, 2};
    struct extension usage, names;

    put_key_usage(out, /* digitalSignature */ 0);
    usage = begin_extension(out, 37, /* critical= */ false);
    size_t at = der_begin(out, SEQUENCE);

    der_put(out, OID, server, sizeof(server));
    der_put(out, OID, client, sizeof(client));
    der_end(out, at);
    end_extension(out, usage);
    names = begin_extension(out, 17, /* critical= */ false);
    at = der_begin(out, SEQUENCE);
    der_put(out, CONTEXT_TAG | NAME_DNS, c->dns.data, c->dns.len);
    size_t wildcard = der_begin(out, CONTEXT_TAG | NAME_DNS);

    buf_printf(out, "*." BYTES_FMT, BYTES_ARG(c->dns));
    der_end(out, wildcard);
    for (uint32_t k = 0; k < c->names_n; k++)
        der_put(out, CONTEXT_TAG | NAME_DNS, c->names[k].data, c->names[k].len);
    der_put(out, CONTEXT_TAG | NAME_URI, c->uri.data, c->uri.len);
    if (c->address.len)
        der_put(out, CONTEXT_TAG | NAME_ADDRESS, c->address.data, c->address.len);
    der_end(out, at);
    end_extension(out, names);
}

/* ---- certificates and keys ---- */

static void put_public_key(struct buf *out, const struct key32 *key)
{
    size_t at = der_begin(out, SEQUENCE);

    put_algorithm(out);
    put_bits(out, key->b, sizeof(key->b));
    der_end(out, at);
}

void x509_write_body(struct buf *out, const struct x509 *c)
{
    size_t outer = der_begin(out, SEQUENCE), version = der_begin(out, CONTEXT_CONSTRUCTED | 0);

    put_number(out, 2); /* version 3 */
    der_end(out, version);
    put_serial(out, c);
    put_algorithm(out);
    put_name(out, c->issuer);
    size_t validity = der_begin(out, SEQUENCE);

    put_time(out, c->from_s);
    put_time(out, c->until_s);
    der_end(out, validity);
    put_name(out, c->subject);
    put_public_key(out, c->key);
    size_t tagged = der_begin(out, CONTEXT_CONSTRUCTED | 3), extensions = der_begin(out, SEQUENCE);

    put_key_ids(out, c);
    if (c->domain.len > 0)
        put_ca_extensions(out, c);
    else
        put_leaf_extensions(out, c);
    der_end(out, extensions);
    der_end(out, tagged);
    der_end(out, outer);
}

void x509_write_certificate(struct buf *out, struct bytes body,
                            const uint8_t signature[KEYS_SIGNATURE_BYTES])
{
    size_t outer = der_begin(out, SEQUENCE);

    buf_append(out, body.data, body.len);
    put_algorithm(out);
    put_bits(out, signature, KEYS_SIGNATURE_BYTES);
    der_end(out, outer);
}

void x509_write_private_key(struct buf *out, const struct key32 *seed)
{
    size_t outer = der_begin(out, SEQUENCE);

    put_number(out, 0); /* version */
    put_algorithm(out);
    size_t inner = der_begin(out, OCTET_STRING);

    der_put(out, OCTET_STRING, seed->b, sizeof(seed->b));
    der_end(out, inner);
    der_end(out, outer);
}
