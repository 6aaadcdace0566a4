#ifndef KITH_CMD_KITHD_GIVEN_H
#define KITH_CMD_KITHD_GIVEN_H
/* Shared by the files that parse kithd's flags: the definition of a flag, and which flags were given. */
#include "formats/spec/config.h"

/* What has been given, before defaults; a flag and a key of the file fill the same fields. */
struct given {
    struct config config;
    const char *file, *restore;
    bool help, version, sample, manual, markdown;
    uint64_t flags;    /* a bit for each flag that has been given, by flags_at() */
    const char *twice; /* see struct flags */
};

struct flag {
    const char *name, *value; /* value: NULL for a switch */
    const char *help;
};

/* All flags, in the order of the help (kithd_flags.c). */
size_t flags_count(void);
const struct flag *flags_at(size_t i);

#endif
