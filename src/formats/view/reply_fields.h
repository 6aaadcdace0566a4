#ifndef KITH_VIEW_REPLY_FIELDS_H
#define KITH_VIEW_REPLY_FIELDS_H
/*
 * The output of each response, as data: its fields, their names and their columns. JSON names are a stable interface
 * for scripts (docs/architecture.md and `kith --help` list the guaranteed ones): fields may be added, but are never
 * renamed.
 */
#include "core/wire/gen/kinds.h"
#include "formats/view/column.h"

struct reply_fields {
    enum wire_kind kind; /* of the answer */
    const char *list;    /* the answer's field that holds the items; NULL: the answer is the item */
    const struct columns *columns;
    const char *text; /* the field that is all there is to say to people, or NULL */
};

/* NULL when there is nothing to show of this kind. */
const struct reply_fields *reply_fields_of(enum wire_kind kind);

/* All of them, for tests. */
extern const struct reply_fields reply_fields_all[];
extern const size_t reply_fields_n;

#endif
