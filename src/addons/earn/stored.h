#ifndef KITH_EARN_STORED_H
#define KITH_EARN_STORED_H
/*
 * What kith-earn stores in the key-value store: structs as JSON objects, described by a table of their fields. Money is
 * a string of minor units. A missing field is 0 and an unknown one is ignored, so fields can be added. A field that is
 * out of bounds makes the whole object unreadable, so code that uses it needs no further checks.
 */
#include "addons/earn/money.h"

enum stored_kind { STORED_NUMBER, STORED_MONEY, STORED_TEXT, STORED_ONE, STORED_LIST };

struct stored_field { /* A table is terminated by a NULL name. */
    const char *name;
    enum stored_kind kind;
    size_t offset;
    size_t size;   /* Size of a string buffer, or of a list item. */
    int64_t limit; /* Maximum of a number (a non-negative int64_t), or of a list's length. */
    size_t count_offset;
    const struct stored_field *fields;
};

#define STORED_SIZE(type, field) sizeof(((struct type *)0)->field)
#define STORED(type, field, as, ...)                                                               \
    {                                                                                              \
        .name = #field, .kind = as, .offset = offsetof(struct type, field), __VA_ARGS__            \
    }
#define STORED_NUMBER_OF(type, field, max) STORED(type, field, STORED_NUMBER, .limit = (max))
#define STORED_MONEY_OF(type, field)       STORED(type, field, STORED_MONEY, .limit = 0)
#define STORED_TEXT_OF(type, field)                                                                \
    STORED(type, field, STORED_TEXT, .size = STORED_SIZE(type, field))
#define STORED_ONE_OF(type, field, table) STORED(type, field, STORED_ONE, .fields = (table))
/* An array whose length is in the size_t member FIELD_n. */
#define STORED_LIST_OF(type, field, max, table)                                                    \
    STORED(type, field, STORED_LIST, .size = STORED_SIZE(type, field[0]), .limit = (max),          \
           .count_offset = offsetof(struct type, field##_n), .fields = (table))

void stored_write(struct buf *out, const struct stored_field *fields, const void *value);
/* Returns false, with *ret zeroed, if the text is invalid. */
bool stored_read(void *ret, size_t size, const struct stored_field *fields, struct bytes text);

#endif
