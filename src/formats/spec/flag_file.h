#ifndef KITH_SPEC_FLAG_FILE_H
#define KITH_SPEC_FLAG_FILE_H
/* A file of feature flags, in YAML or JSON: docs/guides/deploy/feature-flags.md. */
#include "core/wire/gen/flag.h"
#include "formats/spec/errors.h"

/* A spec_reader: `ret` is a struct put_flags. */
int flag_file_read(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors);

/* Writes a file that flag_file_read() parses into the same flags. */
void flag_file_write(struct buf *out, const struct flag_list *list);

#endif
