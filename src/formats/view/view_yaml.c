#include "formats/view/view_yaml.h"

#include "core/wire/text.h"
#include "formats/view/term_escape.h"
#include "lib/jsonschema/json_exact.h"

#include <string.h>

void view_json_write(struct buf *out, const json_t *value, size_t flags)
{
    struct buf raw = {0};

    json_exact_write(&raw, value, flags | JSON_REAL_PRECISION(10));
    term_escape_json(out, buf_bytes(&raw));
    buf_deinit(&raw);
}

/* Words that YAML 1.1 parsers read as a bool or null. */
static bool is_yaml_keyword(const char *key)
{
    static const char *const words[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strcmp(key, words[i]) == 0)
            return true;
    }
    return false;
}

static void write_key(struct buf *out, const char *key)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz_";

    if (key[0] != '\0' && strspn(key, plain) == strlen(key) && !is_yaml_keyword(key)) {
        buf_str(out, key);
        return;
    }
    json_t *text = json_string_nocheck(key);
    view_json_write(out, text, 0);
    json_decref(text);
}

static void write_spaces(struct buf *out, size_t n)
{
    while (n-- > 0)
        buf_byte(out, ' ');
}

static bool is_block(const json_t *value)
{
    return json_array_size(value) > 0 || json_object_size(value) > 0;
}

/* `first_placed`: the caller has already indented the first key, after a list item's dash. */
static void write_object(struct buf *out, const json_t *object, size_t indent, bool first_placed)
{
    const char *key;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)object, key, value)
    {
        write_spaces(out, first_placed ? 0 : indent);
        first_placed = false;
        write_key(out, key);
        buf_byte(out, ':');
        if (is_block(value)) {
            buf_byte(out, '\n');
            view_yaml_write(out, value, indent + 2);
        } else {
            buf_byte(out, ' ');
            view_json_write(out, value, 0);
            buf_byte(out, '\n');
        }
    }
}

static void write_array(struct buf *out, const json_t *array, size_t indent)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *value = json_array_get(array, i);
        write_spaces(out, indent);
        buf_str(out, "- ");
        if (json_object_size(value) > 0) {
            write_object(out, value, indent + 2, /* first_placed */ true);
        } else { /* no output has nested arrays, so inline JSON (valid YAML) is enough */
            view_json_write(out, value, JSON_COMPACT);
            buf_byte(out, '\n');
        }
    }
}

void view_yaml_write(struct buf *out, const json_t *value, size_t indent)
{
    if (!is_block(value)) {
        write_spaces(out, indent);
        view_json_write(out, value, 0);
        buf_byte(out, '\n');
    } else if (json_is_object(value)) {
        write_object(out, value, indent, /* first_placed */ false);
    } else {
        write_array(out, value, indent);
    }
}

json_t *view_json_text(struct bytes text)
{
    struct arena mem = {0};
    struct bytes valid = wire_text_sanitize(&mem, text, 3 * text.len); /* U+FFFD has three bytes */
    json_t *value = valid.len ? json_stringn((const char *)valid.data, valid.len) : json_string("");

    arena_deinit(&mem);
    return value;
}
