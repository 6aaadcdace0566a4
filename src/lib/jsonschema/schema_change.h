#ifndef KITH_CALLS_SCHEMA_CHANGE_H
#define KITH_CALLS_SCHEMA_CHANGE_H
/*
 * Checks whether a new version of a schema accepts every value that the old version accepted. If so, an RPC function
 * with the new schema may serve callers that use the old one.
 *
 * SCHEMA_COMPATIBLE is proved rule by rule. SCHEMA_INCOMPATIBLE has a counterexample that was tested against both
 * versions. SCHEMA_UNDECIDED is for the remaining cases, which cannot be decided quickly.
 */
#include "lib/jsonschema/json_schema.h"

enum schema_change { SCHEMA_COMPATIBLE, SCHEMA_INCOMPATIBLE, SCHEMA_UNDECIDED };

/* Appends to *why the counterexample and the rule that rejects it, or the rule that could not be proved. */
enum schema_change schema_change(const struct json_schema *old, const struct json_schema *next,
                                 struct buf *why);

#endif
