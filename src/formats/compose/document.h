#ifndef KITH_COMPOSE_DOCUMENT_H
#define KITH_COMPOSE_DOCUMENT_H
/*
 * The tree that Compose files are read into, and the state that all stages of loading share.
 *
 * Unlike the tree of src/formats/spec it is mutable, its scalars have types, and each node records its file, because
 * several files are merged into one model. Everything lives in one arena. Map lookups take constant time.
 *
 * Functions that read a node accept NULL, so that a path of optional keys needs no checks in between.
 */
#include "formats/spec/errors.h"

#define COMPOSE_FILE_MAX_BYTES (4u << 20)
#define COMPOSE_MAX_DEPTH      64u
#define COMPOSE_MAX_NODES      500000u     /* in all files, with aliases and `extends` expanded */
#define COMPOSE_MAX_TEXT_BYTES (64u << 20) /* likewise, with variables substituted */

struct compose_source {
    const char *path;
    struct bytes text; /* empty: errors must not quote it, because it may hold passwords */
};

/* A position in a source file. */
struct compose_at {
    const struct compose_source *source; /* NULL: not from a file */
    struct spec_at at;
};

enum tree_kind { TREE_NULL, TREE_BOOL, TREE_INT, TREE_FLOAT, TREE_TEXT, TREE_LIST, TREE_MAP };
/* How a node combines with earlier files: merged by default, or as its YAML tag !reset or !override says. */
enum tree_tag { TREE_MERGE, TREE_RESET, TREE_OVERRIDE };
/* What a path was relative to, before it was made absolute. */
enum tree_base { TREE_ABSOLUTE, TREE_PROJECT, TREE_HOME };

struct tree {
    enum tree_kind kind;
    enum tree_tag tag;
    enum tree_base base; /* of the source of a bind mount */
    const char *text;    /* of a scalar, never NULL; numbers are decimal */
    const char *key;     /* in a map */
    /* an unquoted number or boolean as written; otherwise NULL */
    const char *literal, *key_literal;
    struct compose_at at, key_at;
    struct tree **items;
    uint32_t count, capacity;
    /* A large map's hash index: 2 * capacity slots, each with a 1-based item number or 0. */
    uint32_t *index;
};

struct compose_context {
    struct arena *mem;
    struct buf errors, warnings; /* lines */
    uint32_t errors_n;
    size_t nodes, text_bytes;         /* used so far */
    size_t max_nodes, max_text_bytes; /* 0: COMPOSE_MAX_NODES and COMPOSE_MAX_TEXT_BYTES */
    bool exhausted;                   /* a limit was exceeded, and reported */
};

void compose_context_deinit(struct compose_context *c);
/* Appends FILE:LINE:COLUMN: MESSAGE. Errors after the first SPEC_MAX_ERRORS are only counted. */
void compose_error(struct compose_context *c, struct compose_at at, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));
void compose_warn(struct compose_context *c, struct compose_at at, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));
/* Counts text against the limit. Returns false if any limit is exceeded; the caller must then stop expanding. */
bool compose_charge_text(struct compose_context *c, struct compose_at at, size_t text_bytes);

struct tree *tree_new(struct compose_context *c, enum tree_kind kind, struct compose_at at);
/* `text` is borrowed. */
struct tree *tree_scalar(struct compose_context *c, enum tree_kind kind, const char *text,
                         struct compose_at at);
/* A deep copy. It is incomplete once the context is exhausted. */
struct tree *tree_copy(struct compose_context *c, const struct tree *node);

void tree_append(struct compose_context *c, struct tree *list, struct tree *item);
/* Replaces the value of an existing key in place. Returns `value`. */
struct tree *tree_set(struct compose_context *c, struct tree *map, const char *key,
                      struct tree *value);
/* Sets a scalar, which gets the map's source position. */
void tree_put(struct compose_context *c, struct tree *map, const char *key, enum tree_kind kind,
              const char *text);
/* Like tree_put(), but keeps an existing scalar. */
void tree_put_default(struct compose_context *c, struct tree *map, const char *key,
                      enum tree_kind kind, const char *text);
/* The list or map under `key`, created if it is absent or null. */
struct tree *tree_ensure(struct compose_context *c, struct tree *map, const char *key,
                         enum tree_kind kind);
/* Removes all items that have the tag TREE_RESET, at any depth. */
void tree_remove_resets(struct tree *node);
/* Returns the removed value, or NULL. */
struct tree *tree_remove(struct tree *map, const char *key);

struct tree *tree_get(const struct tree *map, const char *key);
/* The number of the item with this key; tree_count() if there is none. */
uint32_t tree_position(const struct tree *map, const char *key);
/* Follows a path of keys such as "deploy.resources". */
struct tree *tree_find(const struct tree *map, const char *path);
/* These return the scalar at a path. If it is absent, they return "", false and `otherwise` respectively. */
const char *tree_text(const struct tree *map, const char *path);
bool tree_is_true(const struct tree *map, const char *path);
int64_t tree_int(const struct tree *map, const char *path, int64_t otherwise);
/* Whether the scalar at the path equals `text`. */
bool tree_is(const struct tree *map, const char *path, const char *text);
uint32_t tree_count(const struct tree *node);
bool tree_is_scalar(const struct tree *node); /* false for TREE_NULL */

/* Item number i, or NULL past the end. */
struct tree *tree_item(const struct tree *node, uint32_t i);
#define TREE_EACH(item, node)                                                                      \
    for (uint32_t item##_i = 0; ((item) = tree_item((node), item##_i)) != NULL; item##_i++)

#endif
