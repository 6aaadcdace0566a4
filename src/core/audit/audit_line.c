#include "core/audit/audit_line.h"

#include "core/wire/text.h"
#include "lib/base/ascii.h"
#include "lib/base/json_writer.h"
#include "lib/calendar/civil.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

#define TEXT_MAX   448u /* bytes per string, before escaping */
#define HEX_BYTES  (2 * sizeof(struct key32))
#define TIME_BYTES (sizeof(struct audit_time) - 1)
#define LAST_MS    INT64_C(253402300799999) /* end of the year 9999 */

static void put_digits(char *at, size_t width, int64_t number)
{
    for (; width > 0; number /= 10)
        at[--width] = (char)('0' + number % 10);
}

struct audit_time audit_time_of(int64_t wall_ms)
{
    int64_t ms = wall_ms < 0 ? 0 : wall_ms > LAST_MS ? LAST_MS : wall_ms, s = ms / 1000;
    struct civil date = civil_from_days(s / CIVIL_DAY);
    struct audit_time ret = {"0000-00-00T00:00:00.000Z"};

    put_digits(ret.s, 4, date.year);
    put_digits(ret.s + 5, 2, date.month);
    put_digits(ret.s + 8, 2, date.day);
    put_digits(ret.s + 11, 2, s / 3600 % 24);
    put_digits(ret.s + 14, 2, s / 60 % 60);
    put_digits(ret.s + 17, 2, s % 60);
    put_digits(ret.s + 20, 3, ms % 1000);
    return ret;
}

static struct key32 hash_of(struct bytes text)
{
    struct key32 ret;

    crypto_generichash(ret.b, sizeof(ret.b), text.data, text.len, /* key= */ NULL, 0);
    return ret;
}

/* ---- writing ---- */

static void put_escaped(struct buf *out, struct bytes raw)
{
    struct arena mem = {0};
    struct bytes text =
        wire_text_ok(raw) ? wire_text_clip(raw, TEXT_MAX) : wire_text_sanitize(&mem, raw, TEXT_MAX);

    json_escape(out, text, JSON_STYLE_AUDIT);
    arena_deinit(&mem);
}

static void put_name(struct buf *out, const char *name)
{
    buf_str(out, ",\"");
    buf_str(out, name);
    buf_str(out, "\":");
}

static void put_quoted(struct buf *out, struct bytes text)
{
    buf_byte(out, '"');
    put_escaped(out, text);
    buf_byte(out, '"');
}

static void put_text(struct buf *out, const char *name, struct bytes text)
{
    put_name(out, name);
    put_quoted(out, text);
}

static void put_optional_text(struct buf *out, const char *name, struct bytes text)
{
    if (text.len)
        put_text(out, name, text);
}

static void put_optional_number(struct buf *out, const char *name, uint64_t number)
{
    if (number)
        buf_printf(out, ",\"%s\":%llu", name, (unsigned long long)number);
}

static void put_objects(struct buf *out, const struct audit_entry *e)
{
    put_text(out, "object", e->objects_n ? e->objects[0] : (struct bytes){0});
    for (uint32_t i = 1; i < e->objects_n; i++) {
        buf_str(out, i == 1 ? ",\"others\":[" : ",");
        put_quoted(out, e->objects[i]);
    }
    if (e->objects_n > 1)
        buf_byte(out, ']');
}

static void put_entry_fields(struct buf *out, const struct audit_entry *e)
{
    put_text(out, "verb", e->verb);
    put_text(out, "host", e->host);
    buf_str(out, ",\"trace\":\"");
    if (!ulid_is_zero(&e->trace))
        ascii_print_hex(out, ulid_bytes(&e->trace));
    buf_byte(out, '"');
    put_text(out, "who", e->who);
    put_optional_text(out, "accessor", e->accessor);
    put_text(out, "from", e->from);
    put_objects(out, e);
    put_optional_text(out, "right", e->permission);
    put_text(out, "rule", e->rule);
    put_text(out, "result", e->result);
    put_optional_text(out, "why", e->why);
    put_optional_text(out, "detail", e->detail);
    if (!ulid_is_zero(&e->command))
        put_text(out, "command", bytes_str(ulid_text(&e->command).s));
    put_optional_text(out, "place", e->place);
    put_optional_number(out, "count", e->count);
    put_optional_number(out, "bytes", e->bytes);
    put_optional_number(out, "kept_from", e->kept_from);
    put_optional_text(out, "note", e->note);
}

void audit_line_write(struct buf *out, struct audit_chain *chain, const struct audit_entry *e)
{
    size_t begin = out->len;

    assert(e->objects_n <= AUDIT_LINE_OBJECTS && e->note.len <= TEXT_MAX);
    buf_printf(out, "{\"n\":%llu,\"prev\":\"", (unsigned long long)++chain->number);
    ascii_print_hex(out, bytes_of(chain->hash.b, sizeof(chain->hash.b)));
    buf_str(out, "\",\"time\":\"");
    buf_str(out, audit_time_of(e->wall_ms).s);
    buf_str(out, "\",\"node\":\"");
    buf_str(out, ulid_text(&e->node).s);
    buf_byte(out, '"');
    put_entry_fields(out, e);
    buf_str(out, "}\n");
    assert(out->len - begin <= AUDIT_LINE_MAX);
    chain->prev = chain->hash;
    chain->hash = hash_of(bytes_of(out->data + begin, out->len - begin));
}

/* ---- reading ---- */

static struct bytes consume_bytes(struct bytes *rest, size_t len)
{
    struct bytes ret = bytes_of(rest->data, len < rest->len ? len : rest->len);

    if (rest->data)
        *rest = bytes_of(rest->data + ret.len, rest->len - ret.len);
    return ret;
}

static bool skip_literal(struct bytes *rest, const char *text)
{
    struct bytes wanted = bytes_str(text);

    return bytes_starts(*rest, wanted) && consume_bytes(rest, wanted.len).len;
}

static struct bytes consume_digits(struct bytes *rest)
{
    size_t len = 0;

    while (len < rest->len && ascii_is_digit(rest->data[len]))
        len++;
    return consume_bytes(rest, len);
}

/* Consumes a JSON string and its closing quote. Returns the content, still escaped. */
static struct bytes consume_string(struct bytes *rest)
{
    size_t len = 0;

    while (len < rest->len && rest->data[len] != '"')
        len += rest->data[len] == '\\' ? 2 : 1;
    struct bytes ret = consume_bytes(rest, len);

    (void)consume_bytes(rest, 1);
    return ret;
}

bool audit_line_read_number(uint64_t *ret, struct bytes text)
{
    *ret = 0;
    return text.len <= 18 && ascii_read_number(text, UINT64_MAX, ret);
}

static bool read_hex(struct key32 *ret, struct bytes text)
{
    static const uint8_t value_plus_one[256] = {['0'] = 1, 2,  3,          4,  5,  6,  7,  8,
                                                9,         10, ['a'] = 11, 12, 13, 14, 15, 16};

    if (text.len != HEX_BYTES)
        return false;
    for (size_t i = 0; i < sizeof(ret->b); i++) {
        unsigned high = value_plus_one[text.data[2 * i]],
                 low = value_plus_one[text.data[2 * i + 1]];

        if (!high || !low)
            return false;
        ret->b[i] = (uint8_t)((high - 1) << 4 | (low - 1));
    }
    return true;
}

bool audit_line_next(struct bytes *rest, struct bytes *ret)
{
    const uint8_t *end = rest->len ? memchr(rest->data, '\n', rest->len) : NULL;

    *ret = consume_bytes(rest, end ? (size_t)(end + 1 - rest->data) : rest->len);
    return ret->len > 0;
}

bool audit_line_read(struct audit_line *ret, struct bytes text)
{
    struct bytes rest = text;

    ret->text = text;
    if (text.len > AUDIT_LINE_MAX || !skip_literal(&rest, "{\"n\":") ||
        !audit_line_read_number(&ret->number, consume_digits(&rest)) || !ret->number ||
        !skip_literal(&rest, ",\"prev\":\"") ||
        !read_hex(&ret->prev, consume_bytes(&rest, HEX_BYTES)) ||
        !skip_literal(&rest, "\",\"time\":\""))
        return false;
    ret->time = consume_bytes(&rest, TIME_BYTES);
    if (!skip_literal(&rest, "\",\"node\":\""))
        return false;
    ret->node = consume_bytes(&rest, ULID_TEXT_LEN);
    if (!skip_literal(&rest, "\",\"verb\":\""))
        return false;
    ret->verb = consume_string(&rest);
    return rest.len >= 2 && memcmp(rest.data + rest.len - 2, "}\n", 2) == 0;
}

struct audit_chain audit_line_chain(const struct audit_line *line)
{
    return (struct audit_chain){line->number, hash_of(line->text), line->prev};
}

struct key32 audit_line_rehash(const struct audit_line *line, const struct key32 *prev)
{
    struct bytes rest = line->text;
    size_t before =
        (size_t)(line->time.data - rest.data) - (sizeof("\",\"time\":\"") - 1) - HEX_BYTES;
    struct buf other = {0};

    buf_append(&other, consume_bytes(&rest, before + HEX_BYTES).data, before);
    ascii_print_hex(&other, bytes_of(prev->b, sizeof(prev->b)));
    buf_append(&other, rest.data, rest.len);
    struct key32 ret = hash_of(buf_bytes(&other));

    buf_deinit(&other);
    return ret;
}

/* Returns the text after ,"NAME": in the line. A string value cannot contain that sequence, because its quotes are
 * escaped. */
static struct bytes find_field(const struct audit_line *line, const char *name)
{
    struct bytes rest = line->text;

    for (const uint8_t *comma; (comma = memchr(rest.data, ',', rest.len)) != NULL;) {
        (void)consume_bytes(&rest, (size_t)(comma + 1 - rest.data));
        struct bytes at = rest;

        if (skip_literal(&at, "\"") && skip_literal(&at, name) && skip_literal(&at, "\":"))
            return at;
    }
    return (struct bytes){0};
}

struct bytes audit_line_get_text(const struct audit_line *line, const char *name)
{
    struct bytes rest = find_field(line, name);

    return skip_literal(&rest, "\"") ? consume_string(&rest) : (struct bytes){0};
}

uint64_t audit_line_get_number(const struct audit_line *line, const char *name)
{
    struct bytes rest = find_field(line, name);
    uint64_t number;

    return audit_line_read_number(&number, consume_digits(&rest)) ? number : 0;
}

void audit_line_get_note(struct buf *out, const struct audit_line *line)
{
    for (struct bytes rest = audit_line_get_text(line, "note"); rest.len;)
        buf_byte(out, skip_literal(&rest, "\\n") ? '\n' : consume_bytes(&rest, 1).data[0]);
}

/* ---- filtering ---- */

void audit_filter_init(struct audit_filter *ret, const struct get_audit *query)
{
    *ret = (struct audit_filter){.part = query->part, .since = audit_time_of(query->since_ms)};
    put_escaped(&ret->who, query->caller);
    put_escaped(&ret->object, query->object);
}

void audit_filter_deinit(struct audit_filter *f)
{
    buf_deinit(&f->who);
    buf_deinit(&f->object);
}

static bool strip_star(struct bytes *text)
{
    bool has = text->len && text->data[text->len - 1] == '*';

    text->len -= has;
    return has;
}

/* A line whose object is `*` (everything) does not match a query for a specific object. */
static bool object_matches(struct bytes wanted, struct bytes object)
{
    const uint8_t *colon = object.len ? memchr(object.data, ':', object.len) : NULL;
    bool wanted_is_prefix = strip_star(&wanted), object_is_prefix = strip_star(&object) && colon;

    if (colon && !memchr(wanted.data, ':', wanted.len)) {
        (void)consume_bytes(&object, (size_t)(colon + 1 - object.data));
        object_is_prefix = object_is_prefix && object.len;
    }
    return bytes_equal(wanted, object) || (wanted_is_prefix && bytes_starts(object, wanted)) ||
           (object_is_prefix && bytes_starts(wanted, object));
}

static bool has_matching_object(const struct audit_line *line, struct bytes wanted)
{
    bool found = object_matches(wanted, audit_line_get_text(line, "object"));
    struct bytes rest = find_field(line, "others");

    while (!found && (skip_literal(&rest, "[\"") || skip_literal(&rest, ",\"")))
        found = object_matches(wanted, consume_string(&rest));
    return found;
}

bool audit_filter_matches(const struct audit_filter *f, struct bytes text)
{
    struct bytes who = buf_bytes(&f->who);
    struct audit_line line;

    if (f->part == AUDIT_PART_ALL)
        return true;
    if (!audit_line_read(&line, text) || bytes_compare(line.time, bytes_str(f->since.s)) < 0 ||
        bytes_equal_str(line.verb, AUDIT_VERB_HEAD) ||
        bytes_equal_str(line.verb, AUDIT_VERB_CROSS) != (f->part == AUDIT_PART_RESIDENCY))
        return false;
    if (who.len && !bytes_equal(audit_line_get_text(&line, "who"), who) &&
        !bytes_equal(audit_line_get_text(&line, "accessor"), who))
        return false;
    return !f->object.len || has_matching_object(&line, buf_bytes(&f->object));
}
