#ifndef KITH_BASE_JSON_WRITER_H
#define KITH_BASE_JSON_WRITER_H
/*
 * Writes JSON sequentially into a buffer: a response with ten endpoints takes 2 us this way, and 13 us by building
 * jansson values first. Commas are inserted automatically. The caller is responsible for opening, closing and names,
 * and tests parse what handlers write. The buffer must be empty at first.
 *
 * Text is UTF-8 already (core/wire/text.h). Numbers beyond 2^53 are written in full.
 */
#include "lib/base/buf.h"
#include "lib/base/ulid.h"

/* Which escapes a string gets. Output that is hashed, stored or compared must keep its style. */
enum json_style {
    JSON_STYLE_SHORT, /* \" \\ \b \t \n \f \r; other controls and DEL as \u00XX. The writer below uses it */
    JSON_STYLE_MINIMAL, /* \" \\; controls as \u00XX; DEL as it is */
    JSON_STYLE_AUDIT,   /* \" \\ \n; other controls and DEL as \u00XX */
    JSON_STYLE_NUMERIC, /* the quote, the backslash, controls and DEL as \u00XX */
};

/* Append a string without and with its quotes, but never a comma. Bytes from 0x80 on are copied. */
void json_escape(struct buf *out, struct bytes text, enum json_style style);
void json_quote(struct buf *out, struct bytes text, enum json_style style);

void json_open(struct buf *out, char bracket);  /* '{' or '[' */
void json_close(struct buf *out, char bracket); /* '}' or ']' */
/* Writes the name of an object member. The name must not need escaping. */
void json_name(struct buf *out, const char *name);

void json_text(struct buf *out, struct bytes text);
void json_number(struct buf *out, int64_t value);

/* The json_put_ functions write one object member: a name and its value. */
void json_put_text(struct buf *out, const char *name, struct bytes text);
void json_put_string(struct buf *out, const char *name, const char *text);
void json_put_unsigned(struct buf *out, const char *name, uint64_t value);
void json_put_bool(struct buf *out, const char *name, bool value);
void json_put_ulid(struct buf *out, const char *name, const struct ulid *id);
/* Writes null for empty input, as Consul's clients expect. */
void json_put_base64(struct buf *out, const char *name, struct bytes in);
/* ["a", "b"] */
void json_put_texts(struct buf *out, const char *name, const struct bytes *texts, uint32_t n);

#endif
