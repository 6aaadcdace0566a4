#ifndef KITH_SPEC_LOAD_H
#define KITH_SPEC_LOAD_H
/* Loads a user's input file into memory. */
#include "formats/spec/errors.h"

/*
 * Reads the file, or standard input for "-", into `out` as UTF-8 (encoding.h), and initialises `errors` for parsing it.
 * `errors` borrows `path`, `out` and `mem`. Returns 0, or SPEC_BAD with the reason in `errors` if the file is
 * unreadable or exceeds YAML_MAX_BYTES.
 */
int spec_load(const char *path, struct buf *out, struct arena *mem, struct spec_errors *errors);

#endif
