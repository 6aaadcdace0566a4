#ifndef KITH_FLAGS_FLAG_CHECK_H
#define KITH_FLAGS_FLAG_CHECK_H
/* Validates a feature flag, beyond the limits in its wire schema. Used for files, on the command line and in the
 * daemon. */
#include "core/wire/gen/flag.h"

#define FLAG_BYTES_MAX 65536u /* encoded size of one flag, with its lists and values */
#define FLAG_NAME_RULE                                                                             \
    "a flag name must have 1 to 63 letters, digits, dots, hyphens and underscores"

bool flag_is_name(struct bytes text);
bool flag_rule_has_condition(const struct flag_rule *r);

/* Returns an error message, or NULL if the flag is valid. */
const char *flag_check(const struct flag_spec *spec);

#endif
