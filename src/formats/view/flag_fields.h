#ifndef KITH_VIEW_FLAG_FIELDS_H
#define KITH_VIEW_FLAG_FIELDS_H
/* The output fields of feature flags. */
#include "core/flags/flag_words.h"
#include "core/wire/gen/flag.h"
#include "formats/view/column.h"

extern const struct columns flag_columns;

/* Why a user gets a value, as OpenFeature says it: key, value, reason and variant. A new reference. */
json_t *flag_fields_choice(struct bytes name, const struct flag_choice *choice, struct bytes text);

/* One flag in full, for people. */
void flag_fields_show(struct buf *out, const struct flag_info *info);

#endif
