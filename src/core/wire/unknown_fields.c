#include "core/wire/unknown_fields.h"

#include "core/wire/skim.h"

#include <msgpack.h>

/* Parses the map header at the start of `in` into the number of entries and the offset of the first. Returns false
 * if there is no map. */
static bool read_map_header(struct bytes in, uint32_t *ret_n, size_t *ret_at)
{
    if (in.len > 0 && (in.data[0] & 0xf0) == 0x80) {
        *ret_n = in.data[0] & 0x0f;
        *ret_at = 1;
        return true;
    }
    if (in.len < 3 || in.data[0] != 0xde) /* no struct has enough fields to need map 32 (0xdf) */
        return false;
    *ret_n = (uint32_t)in.data[1] << 8 | in.data[2];
    *ret_at = 3;
    return true;
}

/* Whether the map key `number`, an integer in any MessagePack encoding, is a field id of the type. */
static bool has_field(const struct wire_struct *type, struct bytes number)
{
    uint64_t key = number.data[0];

    for (size_t i = 1; i < number.len; i++)
        key = (i == 1 ? 0 : key << 8) | number.data[i];
    for (uint32_t i = 0; i < type->fields_n; i++) {
        if (type->fields[i].id == key)
            return true;
    }
    return false;
}

static size_t value_length(struct bytes in, size_t at)
{
    const char *why;
    size_t len;

    return skim(bytes_of(in.data + at, in.len - at), &len, &why) == 0 ? len : 0;
}

/* Appends the unknown fields to *out and returns how many there are. */
static uint32_t collect_unknown(struct buf *out, const struct wire_struct *type,
                                struct bytes previous)
{
    uint32_t n, kept = 0;
    size_t at;

    if (!read_map_header(previous, &n, &at))
        return 0;
    for (; n > 0; n--) {
        size_t key = value_length(previous, at), value = key ? value_length(previous, at + key) : 0;

        if (!value)
            return kept;
        if (!has_field(type, bytes_of(previous.data + at, key))) {
            buf_append(out, previous.data + at, key + value);
            kept++;
        }
        at += key + value;
    }
    return kept;
}

static int append_to_buf(void *out, const char *data, size_t len)
{
    buf_append(out, data, len);
    return 0;
}

void wire_keep_unknown_fields(struct buf *value, const struct wire_struct *type,
                              struct bytes previous)
{
    struct buf unknown = {0}, merged = {0};
    uint32_t kept = collect_unknown(&unknown, type, previous), n;
    msgpack_packer pk;
    size_t at;

    if (kept && read_map_header(buf_bytes(value), &n, &at)) {
        msgpack_packer_init(&pk, &merged, append_to_buf);
        msgpack_pack_map(&pk, n + kept);
        buf_append(&merged, value->data + at, value->len - at);
        buf_append(&merged, unknown.data, unknown.len);
        buf_reset(value);
        buf_append(value, merged.data, merged.len);
    }
    buf_deinit(&unknown);
    buf_deinit(&merged);
}
