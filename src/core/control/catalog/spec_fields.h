#ifndef KITH_CONTROL_SPEC_FIELDS_H
#define KITH_CONTROL_SPEC_FIELDS_H
/*
 * Walks a service specification by the rules that proto/service.toml declares for its fields (struct wire_rule).
 * Restarts, permissions, feature levels, references and variables are all derived from these walks, so a new field
 * cannot be missing from one of them.
 */
#include "core/wire/gen/service.h"

#define SPEC_NAMES(kind) (1u << WIRE_NAMES_##kind)

struct spec_value {
    const struct wire_field *field;
    const struct wire_field *top; /* the field of service_spec that it is in; may be `field` */
    const void *owner;            /* the struct that has `field` */
    struct bytes *text;           /* of a string, or the value of a pair; else NULL */
};

/* Returns false to stop the walk. */
typedef bool spec_visitor(void *arg, const struct spec_value *value);

/* Visits every field that is not zero, each item of a list separately, a struct before its fields. Returns false if the
 * visitor stopped the walk. The visitor may change `*text` only in a specification that the caller owns entirely. */
bool spec_walk(const struct service_spec *spec, spec_visitor *visit, void *arg);

/* Like spec_walk(), but visits only the strings that refer to certain kinds of object (wire_rule.names). `kinds` is
 * a union of SPEC_NAMES(). */
bool spec_walk_names(const struct service_spec *spec, unsigned kinds, spec_visitor *visit,
                     void *arg);

/* Whether the value belongs to this field, given as "STRUCT.FIELD". */
bool spec_value_is(const struct spec_value *value, const char *path);

#endif
