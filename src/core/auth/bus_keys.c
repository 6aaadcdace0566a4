#include "core/auth/bus_keys.h"

#include "core/pki/armor.h"
#include "core/pki/x509.h"

#include <arpa/inet.h>
#include <string.h>

#define DOMAIN "messages.kith"

/* The nkey type prefixes. In base32 they read S for a seed and U for a user. */
#define PREFIX_SEED (18 << 3)
#define PREFIX_USER (20 << 3)
#define SEED_DIGITS 58 /* 36 bytes in base32 */

void bus_keys_derive(struct key32 *ret, const struct key32 *ring_secret)
{
    keys_mac(ret, bytes_of(ring_secret->b, sizeof(ring_secret->b)), "kith messages",
             (struct bytes){0});
}

static void derive_pair(struct sign_pair *ret, struct key32 *seed, const struct key32 *bus,
                        const char *context, struct bytes what)
{
    keys_mac(seed, bytes_of(bus->b, sizeof(bus->b)), context, what);
    keys_make_sign_pair(ret, seed);
}

/* ---- nkeys ---- */

/* CRC-16/XMODEM */
static uint16_t compute_crc16(const uint8_t *data, size_t len)
{
    uint32_t crc = 0;

    for (size_t k = 0; k < len; k++) {
        crc ^= (uint32_t)data[k] << 8;
        for (int bit = 0; bit < 8; bit++)
            crc = crc & 0x8000 ? crc << 1 ^ 0x1021 : crc << 1;
        crc &= 0xffff;
    }
    return (uint16_t)crc;
}

/* Base32 of RFC 4648 without padding. */
static void print_base32(struct buf *out, const uint8_t *data, size_t len)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    uint32_t bits = 0;
    int bits_n = 0;

    for (size_t k = 0; k < len; k++) {
        bits = (bits << 8 | data[k]) & 0xffff;
        for (bits_n += 8; bits_n >= 5; bits_n -= 5)
            buf_byte(out, (uint8_t)digits[bits >> (bits_n - 5) & 31]);
    }
    if (bits_n)
        buf_byte(out, (uint8_t)digits[bits << (5 - bits_n) & 31]);
}

void bus_keys_print(struct buf *out, const struct key32 *key, bool is_seed)
{
    uint8_t raw[2 + sizeof(key->b) + 2];
    size_t len = 0;

    raw[len++] = is_seed ? PREFIX_SEED | PREFIX_USER >> 5 : PREFIX_USER;
    if (is_seed)
        raw[len++] = (uint8_t)(PREFIX_USER << 3);
    memcpy(raw + len, key->b, sizeof(key->b));
    len += sizeof(key->b);
    uint16_t crc = compute_crc16(raw, len);

    raw[len++] = (uint8_t)crc;
    raw[len++] = (uint8_t)(crc >> 8);
    print_base32(out, raw, len);
    keys_wipe(raw, sizeof(raw));
}

/* An invalid digit decodes as 0, and is left to the CRC check. */
static uint32_t decode_base32_digit(uint8_t c)
{
    return (uint32_t)(c >= 'A' && c <= 'Z' ? c - 'A' : c >= '2' && c <= '7' ? c - '2' + 26 : 0);
}

bool bus_keys_read_seed(struct key32 *ret, struct bytes text)
{
    uint8_t raw[2 + sizeof(ret->b) + 2];
    uint32_t bits = 0;
    int bits_n = 0;
    size_t len = 0;

    if (text.len != SEED_DIGITS)
        return false;
    for (size_t k = 0; k < text.len; k++) {
        bits = (bits << 5 | decode_base32_digit(text.data[k])) & 0xffff;
        bits_n += 5;
        if (bits_n >= 8 && len < sizeof(raw)) {
            bits_n -= 8;
            raw[len++] = (uint8_t)(bits >> bits_n);
        }
    }
    uint16_t crc = compute_crc16(raw, sizeof(raw) - 2);
    bool ok = raw[0] == (PREFIX_SEED | PREFIX_USER >> 5) && raw[1] == (uint8_t)(PREFIX_USER << 3) &&
              raw[sizeof(raw) - 2] == (uint8_t)crc && raw[sizeof(raw) - 1] == (uint8_t)(crc >> 8);

    if (ok)
        memcpy(ret->b, raw + 2, sizeof(ret->b));
    keys_wipe(raw, sizeof(raw));
    return ok;
}

static void print_user(struct buf *out, const struct key32 *bus, struct bytes name, bool is_seed)
{
    struct sign_pair pair;
    struct key32 seed;

    derive_pair(&pair, &seed, bus, "kith messages user", name);
    bus_keys_print(out, is_seed ? &seed : &pair.public_key, is_seed);
    keys_wipe(&pair, sizeof(pair));
    keys_wipe(&seed, sizeof(seed));
}

void bus_keys_print_user(struct buf *out, const struct key32 *bus, struct bytes name)
{
    print_user(out, bus, name, /* is_seed= */ false);
}

void bus_keys_print_seed(struct buf *out, const struct key32 *bus, struct bytes name)
{
    print_user(out, bus, name, /* is_seed= */ true);
}

void bus_keys_print_password(struct buf *out, const struct key32 *bus, struct bytes name)
{
    struct key32 secret;

    keys_mac(&secret, bytes_of(bus->b, sizeof(bus->b)), "kith messages password", name);
    print_base32(out, secret.b, sizeof(secret.b));
    keys_wipe(&secret, sizeof(secret));
}

/* ---- certificates ---- */

static void write_certificate(struct buf *out, const struct x509 *c, const struct sign_pair *signer)
{
    uint8_t signature[KEYS_SIGNATURE_BYTES];
    struct buf body = {0}, der = {0};

    x509_write_body(&body, c);
    keys_sign_plain(signature, buf_bytes(&body), signer);
    x509_write_certificate(&der, buf_bytes(&body), signature);
    armor_write(out, X509_LABEL, buf_bytes(&der));
    buf_deinit(&body);
    buf_deinit(&der);
}

void bus_keys_print_ca(struct buf *out, const struct key32 *bus)
{
    struct sign_pair ca;
    struct key32 seed;

    derive_pair(&ca, &seed, bus, "kith messages authority", (struct bytes){0});
    write_certificate(out,
                      &(struct x509){.issuer = bytes_str(DOMAIN),
                                     .subject = bytes_str(DOMAIN),
                                     .issuer_key = &ca.public_key,
                                     .key = &ca.public_key,
                                     .until_s = X509_NO_EXPIRY,
                                     .domain = bytes_str(DOMAIN),
                                     .unconstrained = true},
                      &ca);
    keys_wipe(&ca, sizeof(ca));
    keys_wipe(&seed, sizeof(seed));
}

static size_t read_address(uint8_t ret[16], struct bytes text)
{
    char buf[INET6_ADDRSTRLEN];

    if (text.len >= sizeof(buf))
        return 0;
    memcpy(buf, text.data, text.len);
    buf[text.len] = 0;
    if (inet_pton(AF_INET, buf, ret) == 1)
        return 4;
    return inet_pton(AF_INET6, buf, ret) == 1 ? 16 : 0;
}

void bus_keys_print_cert(struct buf *out, const struct key32 *bus, struct bytes address)
{
    /* The first name is the one in DNS. Some clients, such as Node's, expect "localhost" when they connect by
     * address. */
    const struct bytes names[] = {bytes_str("kith-nats.service.kith"), bytes_str("localhost")};
    uint8_t raw[16];
    size_t len = address.len ? read_address(raw, address) : 0;
    struct sign_pair ca, server;
    struct key32 seed;
    struct buf secret = {0};

    if (!len)
        return;
    derive_pair(&ca, &seed, bus, "kith messages authority", (struct bytes){0});
    derive_pair(&server, &seed, bus, "kith messages server", address);
    x509_write_private_key(&secret, &seed);
    armor_write(out, X509_KEY_LABEL, buf_bytes(&secret));
    write_certificate(out,
                      &(struct x509){.issuer = bytes_str(DOMAIN),
                                     .subject = address,
                                     .issuer_key = &ca.public_key,
                                     .key = &server.public_key,
                                     .until_s = X509_NO_EXPIRY,
                                     .dns = bytes_str(DOMAIN),
                                     .uri = bytes_str("spiffe://" DOMAIN "/"),
                                     .names = names,
                                     .names_n = 2,
                                     .address = bytes_of(raw, len)},
                      &ca);
    keys_wipe(secret.data, secret.len);
    buf_deinit(&secret);
    keys_wipe(&ca, sizeof(ca));
    keys_wipe(&server, sizeof(server));
    keys_wipe(&seed, sizeof(seed));
}
