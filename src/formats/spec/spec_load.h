#ifndef KITH_SPEC_LOAD_H
#define KITH_SPEC_LOAD_H
/* Reads the whole of a file that a user wrote. */
#include "formats/spec/errors.h"

/*
 * Reads the file, or standard input for "-", into `out` as UTF-8 (encoding.h), and prepares `errors` for what is
 * read from it; path, `out` and `mem` are borrowed by `errors`. 0, or SPEC_BAD: it cannot be read, is
 * no file or larger than any spec may be; `errors` says which.
 */
int spec_load(const char *path, struct buf *out, struct arena *mem, struct spec_errors *errors);

#endif
