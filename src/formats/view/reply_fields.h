#ifndef KITH_VIEW_REPLY_FIELDS_H
#define KITH_VIEW_REPLY_FIELDS_H
/*
 * Maps each kind of daemon response to its table columns and JSON fields (column.h). JSON names are a stable interface
 * for scripts (docs/architecture.md and `kith --help` list the guaranteed ones): fields may be added, but are never
 * renamed.
 */
#include "core/wire/gen/kinds.h"
#include "formats/view/column.h"

struct reply_fields {
    enum wire_kind kind; /* of the response */
    /* the field that holds the items; NULL: the response is the only item */
    const char *list_field;
    const struct columns *columns;
    const char *text_field; /* if not NULL, table output prints only this field */
};

/* Returns NULL for a kind that has no output. */
const struct reply_fields *reply_fields_of(enum wire_kind kind);

/* The whole table, for tests. */
extern const struct reply_fields reply_fields_all[];
extern const size_t reply_fields_n;

#endif
