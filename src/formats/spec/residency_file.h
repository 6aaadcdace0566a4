#ifndef KITH_SPEC_RESIDENCY_FILE_H
#define KITH_SPEC_RESIDENCY_FILE_H
/*
 * A file of data residency rules, one per YAML document:
 *
 *     residency: customers                 lower case letters, digits and inner hyphens
 *     match: {services: [crm, billing-*]}  names, or prefixes followed by a *
 *     stay: [EU]                           allowed locations: EU includes EU/DE
 *
 * `match` also accepts keys, topics, streams and queues. `logs` is refused as not available yet.
 */
#include "core/wire/gen/bridge.h"
#include "formats/spec/errors.h"

/* The result is allocated in `mem`. An empty file has no rules. Returns 0, SPEC_BAD with the reasons in `errors`, or
 * a negative value if the parser could not be created. */
int residency_file_read(struct put_residency *ret, struct bytes text, struct arena *mem,
                        struct spec_errors *errors);

#endif
