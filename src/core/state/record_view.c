#include "core/state/record_view.h"

#include "core/wire/skim.h"

#include <assert.h>
#include <string.h>

/* Fields of struct record and struct version in proto/state.toml. */
enum { VERSION = 6, ORIGIN = 9, FLAGS = 10, EXPIRES = 11, MAJOR = 1, MINOR = 2 };

/* A cursor over MessagePack that has already been validated. */
struct reader {
    const uint8_t *at, *end;
};

static uint64_t read_big_endian(struct reader *r, unsigned len)
{
    uint64_t value = 0;

    assert((size_t)(r->end - r->at) >= len);
    for (unsigned i = 0; i < len; i++)
        value = value << 8 | *r->at++;
    return value;
}

/* Reads a non-negative integer in any MessagePack encoding. */
static uint64_t read_uint(struct reader *r)
{
    uint8_t head = (uint8_t)read_big_endian(r, 1);

    if (head < 0x80) /* positive fixint */
        return head;
    assert(head >= 0xcc && head <= 0xd3);
    return read_big_endian(r, 1u << ((head - 0xcc) & 3)); /* uint 8 to 64, int 8 to 64 */
}

/* Returns the number of entries in the map. */
static uint64_t read_map_header(struct reader *r)
{
    uint8_t head = (uint8_t)read_big_endian(r, 1);

    if ((head & 0xf0) == 0x80)
        return head & 0x0f;
    assert(head == 0xde || head == 0xdf);
    return read_big_endian(r, head == 0xde ? 2 : 4);
}

static void skip_value(struct reader *r)
{
    const char *why;
    size_t len;
    int bad = skim(bytes_of(r->at, (size_t)(r->end - r->at)), &len, &why);

    assert(!bad);
    (void)bad;
    r->at += len;
}

static struct version read_version(struct reader *r)
{
    struct version v = {0};

    for (uint64_t n = read_map_header(r); n > 0; n--) {
        uint64_t key = read_uint(r);

        if (key == MAJOR)
            v.major = read_uint(r);
        else if (key == MINOR)
            v.minor = read_uint(r);
        else
            skip_value(r);
    }
    return v;
}

static void read_origin(struct reader *r, struct ulid *ret)
{
    skip_value(r);
    /* The last bytes of the skipped value. */
    memcpy(ret->b, r->at - sizeof(ret->b), sizeof(ret->b));
}

void record_view_parse(struct row *ret)
{
    struct reader r = {ret->record.data, ret->record.data + ret->record.len};

    for (uint64_t n = read_map_header(&r); n > 0; n--) {
        switch (read_uint(&r)) {
        case VERSION:
            ret->version = read_version(&r);
            break;
        case ORIGIN:
            read_origin(&r, &ret->origin);
            break;
        case FLAGS:
            ret->flags = (uint32_t)read_uint(&r);
            break;
        case EXPIRES:
            ret->expires_ms = (int64_t)read_uint(&r);
            break;
        default:
            skip_value(&r);
        }
    }
}
