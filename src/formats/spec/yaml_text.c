#include "formats/spec/yaml_text.h"

#include "formats/spec/yaml.h"

struct cursor {
    struct bytes text;
    size_t at;
    struct spec_at where;
};

static size_t len_from_lead_byte(uint8_t first)
{
    if (first < 0x80)
        return 1;
    if (first < 0xc2 || first > 0xf4)
        return 0;
    return first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
}

/* Returns the length in bytes of the character at the cursor, or 0 if it is not valid UTF-8. */
static size_t utf8_len(const struct cursor *c)
{
    const uint8_t *p = c->text.data + c->at;
    size_t len = len_from_lead_byte(p[0]);

    if (!len || len > c->text.len - c->at)
        return 0;
    for (size_t i = 1; i < len; i++) {
        if ((p[i] & 0xc0) != 0x80)
            return 0;
    }
    /* overlong, surrogates, over U+10FFFF */
    if ((p[0] == 0xe0 && p[1] < 0xa0) || (p[0] == 0xed && p[1] > 0x9f) ||
        (p[0] == 0xf0 && p[1] < 0x90) || (p[0] == 0xf4 && p[1] > 0x8f))
        return 0;
    return len;
}

/* libfyaml silently treats input with a UTF-16 byte-order mark as empty, so the bytes are validated here. */
int yaml_text_check(struct bytes text, struct spec_errors *errors)
{
    struct cursor c = {.text = text, .where = {1, 1}};

    if (text.len > YAML_MAX_BYTES) {
        spec_error(errors, (struct spec_at){0}, "larger than %d KiB", YAML_MAX_BYTES / 1024);
        return SPEC_BAD;
    }
    while (c.at < text.len) {
        size_t len = utf8_len(&c);
        uint8_t byte = text.data[c.at];

        if (!len) {
            spec_error(errors, c.where, "this is not UTF-8: save the file as UTF-8");
            return SPEC_BAD;
        }
        if ((byte < 0x20 && byte != '\t' && byte != '\n' && byte != '\r') || byte == 0x7f) {
            spec_error(errors, c.where, "control character 0x%02x: remove it", byte);
            return SPEC_BAD;
        }
        c.at += len;
        c.where.column++;
        if (byte == '\n')
            c.where = (struct spec_at){c.where.line + 1, 1};
    }
    return 0;
}
