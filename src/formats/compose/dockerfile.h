#ifndef KITH_COMPOSE_DOCKERFILE_H
#define KITH_COMPOSE_DOCKERFILE_H
/*
 * Reads the steps and stages of a Dockerfile, by Docker's "Dockerfile reference". It validates nothing: every text has
 * a result, and errors are left to the builder. Everything is allocated in `mem`, and borrows the text.
 */
#include "lib/base/name_index.h"

#define DOCKERFILE_MAX_BYTES (16 << 20)

struct dockerfile_words {
    const char **items;
    uint32_t count;
};

struct dockerfile_step {
    const char *keyword; /* in upper case */
    unsigned line;
    struct dockerfile_words flags; /* --NAME or --NAME=VALUE, as written */
    const char *arguments;         /* what follows the flags, on one line */
    struct dockerfile_words
        words;              /* the arguments without their quotes, or the items of the JSON form */
    struct bytes text;      /* its lines in the file, without the here-documents */
    struct bytes documents; /* its here-documents with their delimiters, which follow `text` */
    bool has_unquoted_document;           /* variables are expanded in it */
    const struct dockerfile_stage *stage; /* NULL before the first FROM */
    struct dockerfile_step *next;
};

struct dockerfile_stage {
    uint32_t index;
    const char *name; /* as written, or "" */
    const char
        *base; /* with its variables expanded; NULL if they have a form that is not known here */
    const struct dockerfile_stage *parent; /* the stage that `base` names, or NULL */
    const struct dockerfile_step *from;
    bool is_used;     /* the target needs it */
    bool is_in_image; /* it is the target, or one of its ancestors */
};

struct dockerfile {
    struct bytes text;
    struct dockerfile_step *steps;
    struct dockerfile_stage *stages;
    uint32_t stages_n;
    const struct dockerfile_stage *target; /* NULL if there is no such stage */
};

struct dockerfile_options {
    const char *target;          /* NULL: the last stage */
    struct name_index arguments; /* the value of each build argument, as a string */
    struct name_index platform;  /* likewise for TARGETARCH and the others that need no ARG */
};

const struct dockerfile *
dockerfile_parse(struct bytes text, const struct dockerfile_options *options, struct arena *mem);

bool dockerfile_step_is(const struct dockerfile_step *step, const char *keyword);
/* Whether the step is COPY or ADD. */
bool dockerfile_step_copies(const struct dockerfile_step *step);

/* If `flag` is --NAME or --NAME=VALUE, returns VALUE without its quotes, or "". Otherwise returns NULL. */
const char *dockerfile_flag_value(const char *flag, const char *name, struct arena *mem);
/* The same for the step's first flag of that name. */
const char *dockerfile_find_flag(const struct dockerfile_step *step, const char *name,
                                 struct arena *mem);

/* The options of `RUN --mount`. Those that are absent are NULL. */
struct dockerfile_mount {
    const char *type, *source, *target, *from, *env, *sharing;
    const char *required; /* "" if it has no value */
    bool is_writable;
};

/* Returns false if `flag` is not --mount. */
bool dockerfile_read_mount(struct dockerfile_mount *ret, const char *flag, struct arena *mem);
/* The default type is `bind`. */
bool dockerfile_mount_is(const struct dockerfile_mount *mount, const char *type);

#endif
