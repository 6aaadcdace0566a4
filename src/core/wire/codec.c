#include "core/wire/codec.h"

#include <assert.h>
#include <msgpack.h>
#include <string.h>

/* ---- writing ---- */

/* The packer's write callback. It runs for every header and body, and rarely has to grow the buffer. */
static int append_to_buf(void *out, const char *data, size_t len)
{
    struct buf *b = out;

    if (len == 0)
        return 0; /* `data` may be NULL then */
    if (b->cap - b->len < len)
        buf_reserve(b, len);
    memcpy(b->data + b->len, data, len);
    b->len += len;
    return 0;
}

static void put_struct(msgpack_packer *pk, const struct wire_struct *type, const void *v);

static void put_value(msgpack_packer *pk, const struct wire_field *f, const void *p)
{
    struct bytes b;

    switch (f->type) {
    case WIRE_T_BOOL:
        if (*(const bool *)p)
            msgpack_pack_true(pk);
        else
            msgpack_pack_false(pk);
        break;
    case WIRE_T_I64:
        msgpack_pack_int64(pk, wire_load_i64(p));
        break;
    case WIRE_T_ULID:
        msgpack_pack_bin_with_body(pk, p, sizeof(struct ulid));
        break;
    case WIRE_T_KEY32:
        msgpack_pack_bin_with_body(pk, p, sizeof(struct key32));
        break;
    case WIRE_T_STR:
        b = wire_load_bytes(p);
        msgpack_pack_str_with_body(pk, b.data, b.len);
        break;
    case WIRE_T_BYTES:
        b = wire_load_bytes(p);
        msgpack_pack_bin_with_body(pk, b.data, b.len);
        break;
    case WIRE_T_STRUCT:
        put_struct(pk, f->sub, p);
        break;
    default:
        msgpack_pack_uint64(pk, wire_load(f, p));
    }
}

static void put_field(msgpack_packer *pk, const struct wire_field *f, const void *v)
{
    if (!f->list) {
        put_value(pk, f, wire_field_at(f, v));
        return;
    }
    struct wire_list list = wire_load_list(f, v);
    msgpack_pack_array(pk, list.n);
    for (uint32_t i = 0; i < list.n; i++)
        put_value(pk, f, list.items + i * f->item_size);
}

static bool is_encoded(const struct wire_field *f, const void *v)
{
    return f->required || !wire_field_is_zero(f, v);
}

static void put_array(msgpack_packer *pk, const struct wire_struct *type, const void *v)
{
    uint32_t n = type->fields_n;

    while (n > 0 && !is_encoded(&type->fields[n - 1], v))
        n--;
    msgpack_pack_array(pk, n);
    for (uint32_t i = 0; i < n; i++) {
        if (is_encoded(&type->fields[i], v))
            put_field(pk, &type->fields[i], v);
        else
            msgpack_pack_nil(pk);
    }
}

static void put_struct(msgpack_packer *pk, const struct wire_struct *type, const void *v)
{
    uint32_t n = 0;

    if (type->array) {
        put_array(pk, type, v);
        return;
    }
    for (uint32_t i = 0; i < type->fields_n; i++)
        n += is_encoded(&type->fields[i], v);
    msgpack_pack_map(pk, n);
    for (uint32_t i = 0; i < type->fields_n; i++) {
        if (!is_encoded(&type->fields[i], v))
            continue;
        msgpack_pack_uint8(pk, type->fields[i].id);
        put_field(pk, &type->fields[i], v);
    }
}

void wire_encode_unchecked(struct buf *out, const struct wire_struct *type, const void *v)
{
    msgpack_packer pk;

    msgpack_packer_init(&pk, out, append_to_buf);
    put_struct(&pk, type, v);
}

void wire_encode(struct buf *out, const struct wire_struct *type, const void *v)
{
    struct wire_error err = {0};

    assert(wire_check(type, v, &err) == 0);
    wire_encode_unchecked(out, type, v);
}

/* ---- reading ---- */

struct reader {
    struct arena *mem;
    struct wire_error *err;
    bool trusted; /* the input was validated before */
    bool lenient; /* accept unknown enum values */
};

static int get_struct(struct reader *r, const struct wire_struct *type, void *ret,
                      const msgpack_object *o);

static int set_error(struct wire_error *err, const char *field, const char *why)
{
    *err = (struct wire_error){.field = field, .why = why};
    return WIRE_BAD;
}

static int fail_wrong_type(struct reader *r, const struct wire_field *f)
{
    return set_error(r->err, f->path, "of the wrong type");
}

static int check_value(struct reader *r, const struct wire_field *f, const void *p)
{
    return r->trusted || (r->lenient && f->type == WIRE_T_ENUM) ? 0
                                                                : wire_check_value(f, p, r->err);
}

static int get_unsigned(struct reader *r, const struct wire_field *f, void *p,
                        const msgpack_object *o)
{
    if (o->type == MSGPACK_OBJECT_NEGATIVE_INTEGER)
        return set_error(r->err, f->path, "out of range");
    if (o->type != MSGPACK_OBJECT_POSITIVE_INTEGER)
        return fail_wrong_type(r, f);
    if (o->via.u64 > (f->type == WIRE_T_ENUM ? UINT32_MAX : f->max_value))
        return set_error(r->err, f->path, "out of range");
    wire_store(f, p, o->via.u64);
    return check_value(r, f, p);
}

static int get_signed(struct reader *r, const struct wire_field *f, void *p,
                      const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_POSITIVE_INTEGER && o->type != MSGPACK_OBJECT_NEGATIVE_INTEGER)
        return fail_wrong_type(r, f);
    if (o->type == MSGPACK_OBJECT_POSITIVE_INTEGER && o->via.u64 > INT64_MAX)
        return set_error(r->err, f->path, "out of range");
    *(int64_t *)p = o->via.i64;
    return check_value(r, f, p);
}

static int get_fixed(struct reader *r, const struct wire_field *f, void *p, size_t size,
                     const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_BIN)
        return fail_wrong_type(r, f);
    if (o->via.bin.size != size)
        return set_error(r->err, f->path, "of the wrong length");
    memcpy(p, o->via.bin.ptr, size);
    return 0;
}

static int get_bytes(struct reader *r, const struct wire_field *f, void *p, const msgpack_object *o)
{
    bool text = f->type == WIRE_T_STR;

    if (o->type != (text ? MSGPACK_OBJECT_STR : MSGPACK_OBJECT_BIN))
        return fail_wrong_type(r, f);
    struct bytes b = text ? bytes_of(o->via.str.ptr, o->via.str.size)
                          : bytes_of(o->via.bin.ptr, o->via.bin.size);
    *(struct bytes *)p = b;
    return check_value(r, f, p);
}

static int get_value(struct reader *r, const struct wire_field *f, void *p, const msgpack_object *o)
{
    switch (f->type) {
    case WIRE_T_BOOL:
        if (o->type != MSGPACK_OBJECT_BOOLEAN)
            return fail_wrong_type(r, f);
        *(bool *)p = o->via.boolean;
        return 0;
    case WIRE_T_I64:
        return get_signed(r, f, p, o);
    case WIRE_T_ULID:
        return get_fixed(r, f, p, sizeof(struct ulid), o);
    case WIRE_T_KEY32:
        return get_fixed(r, f, p, sizeof(struct key32), o);
    case WIRE_T_STR:
    case WIRE_T_BYTES:
        return get_bytes(r, f, p, o);
    case WIRE_T_STRUCT:
        return get_struct(r, f->sub, p, o);
    default:
        return get_unsigned(r, f, p, o);
    }
}

static int get_list(struct reader *r, const struct wire_field *f, void *ret,
                    const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY)
        return fail_wrong_type(r, f);
    uint32_t n = o->via.array.size;
    if (n > f->max_items)
        return set_error(r->err, f->path, "more items than allowed");
    if (n == 0)
        return 0;

    uint8_t *items = arena_array(r->mem, n, f->item_size);
    for (uint32_t i = 0; i < n; i++) {
        if (get_value(r, f, items + i * f->item_size, &o->via.array.ptr[i]) != 0)
            return WIRE_BAD;
    }
    memcpy((uint8_t *)ret + f->offset, &items, sizeof(items));
    memcpy((uint8_t *)ret + f->offset_n, &n, sizeof(n));
    return 0;
}

static int get_field(struct reader *r, const struct wire_field *f, void *ret,
                     const msgpack_object *o)
{
    uint8_t *p = (uint8_t *)ret + f->offset;

    if (f->list)
        return get_list(r, f, ret, o);
    if (!f->optional)
        return get_value(r, f, p, o);
    void *sub = arena_alloc(r->mem, f->sub->size);
    memcpy(p, &sub, sizeof(sub));
    return get_value(r, f, sub, o);
}

static int get_array(struct reader *r, const struct wire_struct *type, void *ret,
                     const msgpack_object *o)
{
    if (o->type != MSGPACK_OBJECT_ARRAY)
        return set_error(r->err, type->name, "not an array");
    for (uint32_t i = 0; i < type->fields_n; i++) {
        const struct wire_field *f = &type->fields[i];
        bool absent = i >= o->via.array.size || o->via.array.ptr[i].type == MSGPACK_OBJECT_NIL;
        if (absent && f->required)
            return set_error(r->err, f->path, "missing");
        if (!absent && get_field(r, f, ret, &o->via.array.ptr[i]) != 0)
            return WIRE_BAD;
    }
    return 0;
}

/* *highest tracks the largest key so far. Ascending keys, which the encoder produces, need no search. */
static bool is_duplicate_key(const msgpack_object_map *map, uint32_t at, uint64_t *highest)
{
    uint64_t key = map->ptr[at].key.via.u64;

    if (at == 0 || key > *highest) {
        *highest = key;
        return false;
    }
    for (uint32_t i = 0; i < at; i++) {
        if (map->ptr[i].key.via.u64 == key)
            return true;
    }
    return false;
}

static const struct wire_field *field_by_id(const struct wire_struct *type, uint64_t id)
{
    for (uint32_t i = 0; i < type->fields_n && type->fields[i].id <= id; i++) {
        if (type->fields[i].id == id)
            return &type->fields[i];
    }
    return NULL;
}

static int get_map(struct reader *r, const struct wire_struct *type, void *ret,
                   const msgpack_object_map *map)
{
    uint64_t seen = 0; /* bit id - 1; the generator allows ids up to 64 */
    uint64_t highest = 0;

    for (uint32_t i = 0; i < map->size; i++) {
        const msgpack_object *key = &map->ptr[i].key;
        if (key->type != MSGPACK_OBJECT_POSITIVE_INTEGER)
            return set_error(r->err, type->name, "has a key that is not a number");
        if (is_duplicate_key(map, i, &highest))
            return set_error(r->err, type->name, "has a key twice");
        const struct wire_field *f = field_by_id(type, key->via.u64);
        if (f == NULL)
            continue;
        if (get_field(r, f, ret, &map->ptr[i].val) != 0)
            return WIRE_BAD;
        seen |= UINT64_C(1) << (f->id - 1);
    }
    for (uint32_t i = 0; i < type->fields_n; i++) {
        const struct wire_field *f = &type->fields[i];
        if (f->required && (seen & UINT64_C(1) << (f->id - 1)) == 0)
            return set_error(r->err, f->path, "missing");
    }
    return 0;
}

static int get_struct(struct reader *r, const struct wire_struct *type, void *ret,
                      const msgpack_object *o)
{
    if (type->array)
        return get_array(r, type, ret, o);
    if (o->type != MSGPACK_OBJECT_MAP)
        return set_error(r->err, type->name, "not a map");
    if (o->via.map.size > WIRE_MAX_KEYS)
        return set_error(r->err, type->name, "has too many keys");
    return get_map(r, type, ret, &o->via.map);
}

/* Large enough for most messages. The default of msgpack-c is 8 KiB, for which malloc() is slower. */
#define ZONE_BYTES 768

/* Decodes the value at the start of `in`, which must have passed skim(). */
static int unpack_struct(struct reader *r, const struct wire_struct *type, void *ret,
                         struct bytes in)
{
    msgpack_object read;
    msgpack_zone zone;
    size_t used = 0;
    bool ready = msgpack_zone_init(&zone, ZONE_BYTES);

    assert(ready); /* out of memory is fatal, as in mem_alloc() */
    (void)ready;
    msgpack_unpack_return got = msgpack_unpack((const char *)in.data, in.len, &used, &zone, &read);
    int result = got == MSGPACK_UNPACK_SUCCESS || got == MSGPACK_UNPACK_EXTRA_BYTES
                     ? get_struct(r, type, ret, &read)
                     : set_error(r->err, type->name, "not MessagePack");
    msgpack_zone_destroy(&zone);
    return result;
}

static int decode_prefix(struct reader *r, void *ret, const struct wire_struct *type,
                         struct bytes in, size_t *ret_len)
{
    const char *why;

    memset(ret, 0, type->size);
    if (skim(in, ret_len, &why) != 0)
        return set_error(r->err, type->name, why);
    if (unpack_struct(r, type, ret, bytes_of(in.data, *ret_len)) == 0)
        return 0;
    memset(ret, 0, type->size);
    return WIRE_BAD;
}

static int decode_exact(struct reader *r, void *ret, const struct wire_struct *type,
                        struct bytes in)
{
    size_t len;

    if (decode_prefix(r, ret, type, in, &len) != 0)
        return WIRE_BAD;
    if (len == in.len)
        return 0;
    memset(ret, 0, type->size);
    return set_error(r->err, type->name, "followed by more bytes");
}

int wire_decode_first(void *ret, const struct wire_struct *type, struct bytes in, size_t *ret_len,
                      struct arena *mem, struct wire_error *err)
{
    return decode_prefix(&(struct reader){.mem = mem, .err = err}, ret, type, in, ret_len);
}

int wire_decode(void *ret, const struct wire_struct *type, struct bytes in, struct arena *mem,
                struct wire_error *err)
{
    return decode_exact(&(struct reader){.mem = mem, .err = err}, ret, type, in);
}

int wire_decode_lenient(void *ret, const struct wire_struct *type, struct bytes in,
                        struct arena *mem, struct wire_error *err)
{
    return decode_exact(&(struct reader){.mem = mem, .err = err, .lenient = true}, ret, type, in);
}

void wire_decode_trusted(void *ret, const struct wire_struct *type, struct bytes in,
                         struct arena *mem)
{
    struct wire_error err;
    struct reader r = {.mem = mem, .err = &err, .trusted = true};

    memset(ret, 0, type->size);
    int bad = unpack_struct(&r, type, ret, in);

    assert(!bad);
    (void)bad;
}
