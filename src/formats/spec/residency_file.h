#ifndef KITH_SPEC_RESIDENCY_FILE_H
#define KITH_SPEC_RESIDENCY_FILE_H
/*
 * A file of residency rules, a YAML document each:
 *
 *     residency: customers                 a name: lower case letters, digits and inner hyphens
 *     match: {services: [crm, billing-*]}  names, or prefixes followed by a *
 *     stay: [EU]                           locations: EU includes EU/DE
 *
 * Keys, topics and logs do not cross bridges yet, so rules about them are refused here.
 */
#include "core/wire/gen/bridge.h"
#include "formats/spec/errors.h"

/* The result, and all that it points to, lives in `mem`; an empty file has no rules. 0, or SPEC_BAD with the reasons in
 * `errors`, or negative when the parser could not be made. */
int residency_file_read(struct put_residency *ret, struct bytes text, struct arena *mem,
                        struct spec_errors *errors);

#endif
