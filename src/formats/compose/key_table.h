#ifndef KITH_COMPOSE_KEY_TABLE_H
#define KITH_COMPOSE_KEY_TABLE_H
/*
 * Every key of the Compose specification: its type, and what `kith deploy` does with it. This one table drives
 * validation, merging, `kith compose config`, the refusals of a deploy, and the reference page
 * docs/reference/compose-keys.md.
 */
#include "lib/base/buf.h"

enum compose_type {
    COMPOSE_TEXT,
    COMPOSE_PATH, /* relative to the project directory */
    COMPOSE_BOOL,
    COMPOSE_INT,
    COMPOSE_FLOAT,
    COMPOSE_BYTES,
    COMPOSE_DURATION,
    COMPOSE_MODE,        /* of a file, in octal */
    COMPOSE_TEXTS,       /* a string or a list of strings; merging adds to it */
    COMPOSE_PATHS,       /* like COMPOSE_TEXTS, for paths */
    COMPOSE_COMMAND,     /* a command line or a list of words; merging replaces it */
    COMPOSE_ENVIRONMENT, /* a map, or a list of NAME=VALUE; a value may be null */
    COMPOSE_LABELS,      /* the same, but null is the empty string */
    COMPOSE_ANY,
    COMPOSE_OBJECT,  /* a map with the keys of `keys` */
    COMPOSE_OBJECTS, /* a list of objects */
    COMPOSE_NAMED,   /* a map from names to objects */
};

/* The short syntax of a key or of its items: formats/compose/short_syntax.h. */
enum compose_syntax {
    SYNTAX_NONE,
    SYNTAX_FIRST_KEY, /* a scalar is the value of the first of `keys` */
    SYNTAX_DEPENDS_ON,
    SYNTAX_DEVICE,
    SYNTAX_EXTERNAL,
    SYNTAX_GPUS,
    SYNTAX_CONTEXTS,
    SYNTAX_COUNT,
    SYNTAX_HOSTS,
    SYNTAX_NAMES,
    SYNTAX_PORT,
    SYNTAX_TEST,
    SYNTAX_ULIMIT,
    SYNTAX_VOLUME,
};

enum compose_support {
    COMPOSE_HONOURED,
    COMPOSE_NO_EFFECT, /* accepted, because the application behaves the same without it */
    COMPOSE_REFUSED,   /* stops a deploy, unless --ignore names it */
};

struct compose_key {
    const char *name; /* NULL ends a table */
    enum compose_type type;
    enum compose_syntax syntax;
    const struct compose_key *keys;
    const char *choices; /* COMPOSE_TEXT: the valid values, separated by ", " */
    const char *note;    /* why it is refused or has no effect, or how it is honoured */
    enum compose_support support;
    bool required;
    bool keep_zero; /* false or 0 differs from an absent key */
};

/* The root key, which describes a whole file. */
extern const struct compose_key compose_file_key;

/* The key of this name below `parent`; NULL: there is none. */
const struct compose_key *compose_key_find(const struct compose_key *parent, const char *name);
/* x-NAME, which the specification leaves to tools. */
bool compose_key_is_extension(const char *name);
/* Whether a path as the reference page lists it, such as "deploy.mode" or "volumes.driver", is a key. */
bool compose_key_exists(const char *path);
/* The reference page, in Markdown. */
void compose_keys_print(struct buf *out);

#endif
