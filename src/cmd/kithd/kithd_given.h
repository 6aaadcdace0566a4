#ifndef KITH_CMD_KITHD_GIVEN_H
#define KITH_CMD_KITHD_GIVEN_H
/* Shared by the files that parse kithd's flags: the definition of a flag, and which flags were given. */
#include "formats/spec/config.h"

/* The explicit settings, before defaults are applied. A flag and its key in the file fill the same field. */
struct given_flags {
    struct config config;
    const char *file, *restore;
    bool help, version, sample, manual, markdown;
    uint64_t flags;       /* bit i is set if flags_at(i) was given */
    const char *repeated; /* see struct flags */
};

struct flag {
    const char *name, *value; /* value: NULL for a switch */
    const char *help;
};

/* All flags, in the order of the help (kithd_flags.c). */
size_t flags_count(void);
const struct flag *flags_at(size_t i);

#endif
