#ifndef KITH_FLAGS_FLAG_CHECK_H
#define KITH_FLAGS_FLAG_CHECK_H
/* Validates a feature flag, beyond the bounds of its table. Files, the command line and the peer all use this. */
#include "core/wire/gen/flag.h"

#define FLAG_BYTES_MAX 65536u /* of one flag on the wire, with its lists and values */
#define FLAG_NAME_RULE                                                                             \
    "a flag name must have 1 to 63 letters, digits, dots, hyphens and underscores"

bool flag_is_name(struct bytes text);
bool flag_rule_has_condition(const struct flag_rule *r);

/* NULL, or what is wrong with it. */
const char *flag_check(const struct flag_spec *spec);

#endif
