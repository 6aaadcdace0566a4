#include "lib/base/base64.h"

/* All ones if low <= c <= high, otherwise zero. The arguments are below 256. */
static uint32_t mask_between(uint32_t c, uint32_t low, uint32_t high)
{
    return (((c - low) | (high - c)) >> 31) - 1;
}

static uint8_t encode_digit(uint32_t v, bool url)
{
    return (uint8_t)((mask_between(v, 0, 25) & (v + 'A')) |
                     (mask_between(v, 26, 51) & (v - 26 + 'a')) |
                     (mask_between(v, 52, 61) & (v - 52 + '0')) |
                     (mask_between(v, 62, 62) & (url ? '-' : '+')) |
                     (mask_between(v, 63, 63) & (url ? '_' : '/')));
}

/* Returns -1 if c is not a base64 digit. */
static int decode_digit(uint32_t c, bool url)
{
    uint32_t plus = url ? '-' : '+', slash = url ? '_' : '/';
    uint32_t value_plus_one =
        (mask_between(c, 'A', 'Z') & (c - 'A' + 1)) | (mask_between(c, 'a', 'z') & (c - 'a' + 27)) |
        (mask_between(c, '0', '9') & (c - '0' + 53)) | (mask_between(c, plus, plus) & 63) |
        (mask_between(c, slash, slash) & 64);

    return (int)value_plus_one - 1;
}

static size_t encoded_max(size_t len)
{
    return (len + 2) / 3 * 4;
}

static size_t decoded_max(size_t len)
{
    return len - len / 4;
}

/* Returns the length. */
static size_t encode_bytes(uint8_t *out, struct bytes data, bool url)
{
    size_t len = 0;

    for (size_t at = 0; at < data.len; at += 3) {
        size_t n = data.len - at < 3 ? data.len - at : 3;
        uint32_t group = 0;

        for (size_t i = 0; i < n; i++)
            group |= (uint32_t)data.data[at + i] << (16 - 8 * i);
        for (size_t i = 0; i <= n; i++)
            out[len++] = encode_digit(group >> (18 - 6 * i) & 63, url);
    }
    while (!url && len % 4)
        out[len++] = '=';
    return len;
}

static bool decode_text(uint8_t *out, size_t capacity, size_t *ret_len, struct bytes text,
                        unsigned flags)
{
    bool url = flags & BASE64_URL;
    uint32_t pending = 0, pending_bits = 0;
    size_t padding = 0;

    *ret_len = 0;
    for (size_t at = 0; at < text.len; at++) {
        uint8_t c = text.data[at];
        int value = decode_digit(c, url);

        if (value < 0) {
            bool space = c == ' ' || c == '\t' || c == '\r' || c == '\n';

            if (c == '=')
                padding++;
            else if (!space || !(flags & BASE64_SKIP_SPACE))
                return false;
            continue;
        }
        if (padding)
            return false;
        pending = pending << 6 | (uint32_t)value;
        pending_bits += 6;
        if (pending_bits < 8)
            continue;
        if (*ret_len == capacity)
            return false;
        pending_bits -= 8;
        out[(*ret_len)++] = (uint8_t)(pending >> pending_bits);
        pending &= (1u << pending_bits) - 1;
    }
    return pending_bits < 6 && padding == (url ? 0 : pending_bits / 2) &&
           (pending == 0 || flags & BASE64_ANY_LAST_BITS);
}

void base64_print(struct buf *out, struct bytes data, unsigned flags)
{
    buf_reserve(out, encoded_max(data.len) + 1);
    out->len += encode_bytes(out->data + out->len, data, flags & BASE64_URL);
}

char *base64_text(struct arena *mem, struct bytes data)
{
    char *text = arena_alloc(mem, encoded_max(data.len) + 1);

    encode_bytes((uint8_t *)text, data, /* url= */ false);
    return text;
}

bool base64_read(struct buf *out, struct bytes text, unsigned flags)
{
    size_t len;

    buf_reserve(out, decoded_max(text.len) + 1);
    if (!decode_text(out->data + out->len, decoded_max(text.len), &len, text, flags))
        return false;
    out->len += len;
    return true;
}

bool base64_read_copy(struct bytes *ret, struct bytes text, unsigned flags, struct arena *mem)
{
    uint8_t *data = arena_alloc(mem, decoded_max(text.len) + 1);
    size_t len;
    bool valid = decode_text(data, decoded_max(text.len), &len, text, flags);

    *ret = valid ? bytes_of(data, len) : (struct bytes){0};
    return valid;
}

bool base64_read_exact(void *ret, size_t len, struct bytes text, unsigned flags)
{
    size_t got;

    return decode_text(ret, len, &got, text, flags) && got == len;
}
