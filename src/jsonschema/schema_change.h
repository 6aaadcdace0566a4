#ifndef KITH_CALLS_SCHEMA_CHANGE_H
#define KITH_CALLS_SCHEMA_CHANGE_H
/*
 * Whether a new version of a schema takes all that the old one took: who calls a function by its old version may be
 * answered by the new one then.
 *
 * SCHEMA_TAKES is proved, rule by rule, and SCHEMA_REFUSES has an example that was tried on both. Between them lies
 * what schemas can say and nobody can decide in little time: SCHEMA_UNSURE.
 */
#include "jsonschema/json_schema.h"

enum schema_change { SCHEMA_TAKES, SCHEMA_REFUSES, SCHEMA_UNSURE };

/* *why: the example, and which rule refuses it; or the rule that could not be proved. */
enum schema_change schema_change(const struct json_schema *old, const struct json_schema *next,
                                 struct buf *why);

#endif
