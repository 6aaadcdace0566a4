#include "daemon/telemetry/protobuf.h"
#include "core/wire/text.h"
#include <string.h>

#define VARINT_MAX        10
#define REPLACEMENT_BYTES 3 /* U+FFFD in UTF-8 */

enum { TYPE_VARINT = 0, TYPE_FIXED64 = 1, TYPE_LENGTH = 2, TYPE_FIXED32 = 5 };

/* ---- writing ---- */

static size_t encode_varint(uint8_t out[VARINT_MAX], uint64_t value)
{
    size_t n = 0;
    for (; value >= 0x80; value >>= 7)
        out[n++] = (uint8_t)(value | 0x80);
    out[n++] = (uint8_t)value;
    return n;
}

static void append_varint(struct buf *out, uint64_t value)
{
    uint8_t bytes[VARINT_MAX];
    buf_append(out, bytes, encode_varint(bytes, value));
}

static void append_tag(struct buf *out, uint32_t field, unsigned type)
{
    append_varint(out, (uint64_t)field << 3 | type);
}

void protobuf_packed_fixed64(struct buf *out, uint64_t value)
{
    uint8_t bytes[sizeof value];
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)(value >> 8 * i);
    buf_append(out, bytes, sizeof bytes);
}

void protobuf_packed_double(struct buf *out, double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    protobuf_packed_fixed64(out, bits);
}

void protobuf_varint(struct buf *out, uint32_t field, uint64_t value)
{
    append_tag(out, field, TYPE_VARINT);
    append_varint(out, value);
}

void protobuf_fixed64(struct buf *out, uint32_t field, uint64_t value)
{
    append_tag(out, field, TYPE_FIXED64);
    protobuf_packed_fixed64(out, value);
}

void protobuf_double(struct buf *out, uint32_t field, double value)
{
    append_tag(out, field, TYPE_FIXED64);
    protobuf_packed_double(out, value);
}

void protobuf_bytes(struct buf *out, uint32_t field, struct bytes value)
{
    append_tag(out, field, TYPE_LENGTH);
    append_varint(out, value.len);
    buf_append(out, value.data, value.len);
}

void protobuf_string(struct buf *out, uint32_t field, struct bytes value)
{
    struct arena mem = {0};
    if (!wire_text_ok(value))
        value = wire_text_sanitize(&mem, value, REPLACEMENT_BYTES * value.len);
    protobuf_bytes(out, field, value);
    arena_deinit(&mem);
}

/* One byte is reserved for the length. Longer content is moved when its length is known. */
size_t protobuf_begin(struct buf *out, uint32_t field)
{
    append_tag(out, field, TYPE_LENGTH);
    buf_byte(out, 0);
    return out->len;
}

void protobuf_end(struct buf *out, size_t begin)
{
    uint8_t length[VARINT_MAX];
    size_t content = out->len - begin, n = encode_varint(length, content);
    if (n > 1) {
        buf_reserve(out, n - 1);
        memmove(out->data + begin + n - 1, out->data + begin, content);
        out->len += n - 1;
    }
    memcpy(out->data + begin - 1, length, n);
}

/* ---- reading ---- */

static bool take_bytes(struct bytes *in, uint64_t len, struct bytes *ret)
{
    if (len > in->len)
        return false;
    *ret = bytes_of(in->data, (size_t)len);
    *in = bytes_of(in->data + len, in->len - (size_t)len);
    return true;
}

static bool take_varint(struct bytes *in, uint64_t *ret)
{
    struct bytes taken;
    *ret = 0;
    for (size_t i = 0; i < in->len && i < VARINT_MAX; i++) {
        *ret |= (uint64_t)(in->data[i] & 0x7f) << 7 * i;
        if (in->data[i] < 0x80)
            return take_bytes(in, i + 1, &taken);
    }
    return false;
}

static bool take_value(struct bytes *in, unsigned type, struct protobuf_field *ret)
{
    struct bytes skipped;
    uint64_t len;
    *ret = (struct protobuf_field){0};
    switch (type) {
    case TYPE_VARINT:
        return take_varint(in, &ret->number);
    case TYPE_LENGTH:
        return take_varint(in, &len) && take_bytes(in, len, &ret->bytes);
    case TYPE_FIXED64:
        return take_bytes(in, sizeof(uint64_t), &skipped);
    case TYPE_FIXED32:
        return take_bytes(in, sizeof(uint32_t), &skipped);
    default:
        return false;
    }
}

struct protobuf_field protobuf_find(struct bytes message, uint32_t field)
{
    struct protobuf_field found = {0}, value;
    uint64_t tag;
    while (take_varint(&message, &tag) && take_value(&message, (unsigned)(tag & 7), &value))
        if (tag >> 3 == field)
            found = value;
    return found;
}
