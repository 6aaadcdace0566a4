#include "lib/base/ulid.h"

#include "lib/base/ascii.h"

#include <string.h>

#define ULID_TIME_BYTES 6
#define ULID_MAX_MS     ((INT64_C(1) << 48) - 1)

#define UUID_TEXT_LEN 36

static const char alphabet[] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/* Big-endian, so that integer order equals byte order. Compilers reduce this to a byte-swapping load. */
static inline __attribute__((always_inline)) uint64_t load_be64(const uint8_t *b)
{
    return (uint64_t)b[0] << 56 | (uint64_t)b[1] << 48 | (uint64_t)b[2] << 40 |
           (uint64_t)b[3] << 32 | (uint64_t)b[4] << 24 | (uint64_t)b[5] << 16 |
           (uint64_t)b[6] << 8 | (uint64_t)b[7];
}

/* Avoids a call to memcmp(), because this comparison dominates searches. */
int ulid_compare(const struct ulid *a, const struct ulid *b)
{
    uint64_t x = load_be64(a->b), y = load_be64(b->b);

    if (x == y) {
        x = load_be64(a->b + 8);
        y = load_be64(b->b + 8);
    }
    return (x > y) - (x < y);
}

bool ulid_equal(const struct ulid *a, const struct ulid *b)
{
    return memcmp(a->b, b->b, sizeof(a->b)) == 0; /* compiles to two inline comparisons */
}

bool ulid_is_zero(const struct ulid *u)
{
    static const struct ulid zero;

    return ulid_equal(u, &zero);
}

int64_t ulid_ms(const struct ulid *u)
{
    int64_t ms = 0;

    for (int i = 0; i < ULID_TIME_BYTES; i++)
        ms = ms << 8 | u->b[i];
    return ms;
}

struct bytes ulid_bytes(const struct ulid *u)
{
    return bytes_of(u->b, sizeof(u->b));
}

/* The 26 characters hold 130 bits, the two highest of them always 0: character i carries the bits
 * from 5 * i - 2 on, counted from the first byte's highest bit. */
struct ulid_text ulid_text(const struct ulid *u)
{
    struct ulid_text text;

    for (int i = 0; i < ULID_TEXT_LEN; i++) {
        unsigned value = 0;

        for (int bit = 5 * i - 2; bit < 5 * i + 3; bit++)
            value = value << 1 | (bit < 0 ? 0 : (unsigned)u->b[bit / 8] >> (7 - bit % 8) & 1);
        text.s[i] = alphabet[value];
    }
    text.s[ULID_TEXT_LEN] = '\0';
    return text;
}

/* The value of a character, or -1. */
static int decode_digit(uint8_t c)
{
    if (c >= 'a' && c <= 'z')
        c = (uint8_t)(c - 'a' + 'A');
    const char *at = c ? strchr(alphabet, c) : NULL;

    return at ? (int)(at - alphabet) : -1;
}

/* 8-4-4-4-12 digits. */
static int parse_uuid(struct ulid *ret, const uint8_t *text)
{
    struct ulid u;

    for (unsigned i = 0; i < sizeof(u.b); i++) {
        if ((i == 4 || i == 6 || i == 8 || i == 10) && *text++ != '-')
            return ULID_BAD;
        int high = ascii_hex_value(text[0]), low = ascii_hex_value(text[1]);

        if (high < 0 || low < 0)
            return ULID_BAD;
        u.b[i] = (uint8_t)(high << 4 | low);
        text += 2;
    }
    *ret = u;
    return 0;
}

int ulid_parse(struct ulid *ret, struct bytes text)
{
    struct ulid u = {0};

    if (text.len == UUID_TEXT_LEN)
        return parse_uuid(ret, text.data);
    if (text.len != ULID_TEXT_LEN || decode_digit(text.data[0]) > 7)
        return ULID_BAD;
    for (int i = 0; i < ULID_TEXT_LEN; i++) {
        int value = decode_digit(text.data[i]);

        if (value < 0)
            return ULID_BAD;
        for (int k = i ? 0 : 2; k < 5; k++) {
            int bit = 5 * i - 2 + k;

            u.b[bit / 8] |= (uint8_t)((value >> (4 - k) & 1) << (7 - bit % 8));
        }
    }
    *ret = u;
    return 0;
}

static int increment_random_part(struct ulid *u)
{
    for (int i = (int)sizeof(u->b) - 1; i >= ULID_TIME_BYTES; i--) {
        if (++u->b[i])
            return 0;
    }
    return ULID_OVERFLOW;
}

static void set_ms(struct ulid *u, int64_t ms)
{
    for (int i = ULID_TIME_BYTES - 1; i >= 0; i--, ms >>= 8)
        u->b[i] = (uint8_t)(ms & 0xff);
}

int ulid_next(struct ulid_source *s, struct ulid *ret, kith_time wall_us, struct rng *rng)
{
    int64_t ms = wall_us / KITH_MS;

    if (wall_us < 0 || ms > ULID_MAX_MS)
        return ULID_OVERFLOW;
    struct ulid next = s->last;

    if (ulid_is_zero(&s->last) || ms > ulid_ms(&s->last)) {
        set_ms(&next, ms);
        rng_bytes(rng, next.b + ULID_TIME_BYTES, sizeof(next.b) - ULID_TIME_BYTES);
    } else if (increment_random_part(&next)) {
        return ULID_OVERFLOW;
    }
    s->last = next;
    *ret = next;
    return 0;
}
