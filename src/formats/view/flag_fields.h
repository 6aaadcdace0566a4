#ifndef KITH_VIEW_FLAG_FIELDS_H
#define KITH_VIEW_FLAG_FIELDS_H
/* The output fields of feature flags. */
#include "core/flags/flag_words.h"
#include "core/wire/gen/flag.h"
#include "formats/view/column.h"

extern const struct columns flag_columns;

/* Returns a new reference to an evaluation result in OpenFeature's form: key, value, reason and variant. */
json_t *flag_choice_to_json(struct bytes name, const struct flag_choice *choice, struct bytes text);

/* Prints all details of one flag as text. */
void flag_fields_show(struct buf *out, const struct flag_info *info);

#endif
