#ifndef KITH_VIEW_COMPLETION_H
#define KITH_VIEW_COMPLETION_H
/* Writes the shell completion scripts of `kith`. They complete a command's name one word at a time. */
#include "lib/base/buf.h"

enum completion_arguments {
    COMPLETION_NOTHING,
    COMPLETION_FILES,
    COMPLETION_HOSTS,
    COMPLETION_SERVICES,
};

struct completion_command {
    const char *name; /* words, separated by spaces */
    const char *summary;
    const char *flags; /* each with a space before it */
    enum completion_arguments arguments;
    bool hidden; /* offered only after a first word that is not offered itself */
    bool alias;  /* its first word is not offered */
};

struct completion_flag {
    const char *name; /* without -- */
    const char *help;
    bool has_value;
};

struct completion {
    const struct completion_command *commands; /* in alphabetical order */
    size_t commands_n;
    const struct completion_flag *flags;
    size_t flags_n;
    const char *global_flags;
};

/* Returns false unless `shell` is bash, zsh or fish. */
bool completion_write(struct buf *out, const char *shell, const struct completion *c);

#endif
