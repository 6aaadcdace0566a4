#include "core/wire/text.h"

#include "lib/base/buf.h"

#include <string.h>

#define REPLACEMENT     "\xef\xbf\xbd" /* U+FFFD */
#define REPLACEMENT_LEN 3

static bool is_continuation(uint8_t c)
{
    return (c & 0xc0) == 0x80;
}

/* Returns the length of the character at `p` (1 to 4), or 0 if it is invalid or NUL. */
static size_t char_length(const uint8_t *p, size_t len)
{
    uint8_t c = p[0];

    if (c < 0x80)
        return c != 0;
    if (c < 0xc2 || c > 0xf4)
        return 0;
    if (len < 2 || !is_continuation(p[1]))
        return 0;
    if (c < 0xe0)
        return 2;
    if (len < 3 || !is_continuation(p[2]))
        return 0;
    if (c < 0xf0) {
        bool overlong = c == 0xe0 && p[1] < 0xa0;
        bool surrogate = c == 0xed && p[1] >= 0xa0;
        return overlong || surrogate ? 0 : 3;
    }
    if (len < 4 || !is_continuation(p[3]))
        return 0;
    bool overlong = c == 0xf0 && p[1] < 0x90;
    bool too_high = c == 0xf4 && p[1] >= 0x90;
    return overlong || too_high ? 0 : 4;
}

#define EACH_BYTE(b) (UINT64_MAX / 0xff * (b))

/* Whether eight bytes are all in 1 to 0x7f: none has its top bit set, either before or after subtracting 1 from
 * each. */
static bool is_ascii_word(const uint8_t *p)
{
    uint64_t word;

    memcpy(&word, p, sizeof(word));
    return ((word | (word - EACH_BYTE(1))) & EACH_BYTE(0x80)) == 0;
}

/* Returns the length of the prefix that is ASCII without NUL, testing eight bytes at a time. This fast path covers
 * nearly all strings. */
static size_t ascii_prefix_length(struct bytes text)
{
    size_t i = 0;

    while (i + sizeof(uint64_t) <= text.len && is_ascii_word(text.data + i))
        i += sizeof(uint64_t);
    while (i < text.len && text.data[i] - 1u < 0x7f)
        i++;
    return i;
}

bool wire_text_ok(struct bytes text)
{
    size_t n;

    for (size_t i = ascii_prefix_length(text); i < text.len; i += n) {
        n = char_length(text.data + i, text.len - i);
        if (n == 0)
            return false;
    }
    return true;
}

struct bytes wire_text_clip(struct bytes text, size_t max)
{
    if (text.len <= max)
        return text;
    while (max > 0 && is_continuation(text.data[max]))
        max--;
    return bytes_of(text.data, max);
}

struct bytes wire_text_sanitize(struct arena *mem, struct bytes raw, size_t max)
{
    if (wire_text_ok(raw))
        return arena_bytes(mem, wire_text_clip(raw, max));

    uint8_t *out = arena_alloc(mem, max + 1);
    size_t used = 0;
    for (size_t i = 0; i < raw.len;) {
        size_t n = char_length(raw.data + i, raw.len - i);
        const void *from = n > 0 ? (const void *)(raw.data + i) : REPLACEMENT;
        size_t len = n > 0 ? n : REPLACEMENT_LEN;

        if (used + len > max)
            break;
        memcpy(out + used, from, len);
        used += len;
        i += n > 0 ? n : 1;
    }
    return bytes_of(out, used);
}

struct bytes wire_text_format(struct arena *mem, size_t max, const char *format, va_list args)
{
    struct buf raw = {0};
    buf_vprintf(&raw, format, args);
    struct bytes text = wire_text_sanitize(mem, buf_bytes(&raw), max);
    buf_deinit(&raw);
    return text;
}
