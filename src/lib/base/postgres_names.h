#ifndef KITH_BASE_POSTGRES_NAMES_H
#define KITH_BASE_POSTGRES_NAMES_H
/* The settings by which Kith recognizes a server of Docker's official image `postgres`, and finds its data. */
#include "lib/base/buf.h"

#define POSTGRES_DATA_VARIABLE  "PGDATA"
#define POSTGRES_MAJOR_VARIABLE "PG_MAJOR"
/* With any value, the data are left to the image. */
#define POSTGRES_OVERRIDE_VARIABLE "KITH_IGNORE_PG_VERSION"
/* Of a command line: the entrypoint, and `postgres` or an option. */
#define POSTGRES_LEADING_WORDS 2u

static inline bool postgres_variable_is_examined(struct bytes name)
{
    return bytes_equal_str(name, POSTGRES_DATA_VARIABLE) ||
           bytes_equal_str(name, POSTGRES_MAJOR_VARIABLE) ||
           bytes_equal_str(name, POSTGRES_OVERRIDE_VARIABLE);
}

#endif
