#ifndef KITH_SPEC_SCHEMA_H
#define KITH_SPEC_SCHEMA_H
/*
 * Converts nodes to a C struct by a table of keys. A table gives each key's type, its field and bounds, and an example
 * for error messages. Further validation is a function in the table, or a check after the table was read.
 *
 * All errors of a map are reported, not only the first. A map with errors leaves its struct partly filled, so the
 * caller must discard everything when errors->count is not 0.
 */
#include "formats/spec/yaml.h"

enum schema_type {
    SCHEMA_TEXT,         /* struct bytes, at most max bytes; not empty if min is set */
    SCHEMA_NAME,         /* struct bytes, validated by schema_is_name() */
    SCHEMA_BOOL,         /* bool: true or false, yes or no, on or off */
    SCHEMA_U32,          /* uint32_t, min to max */
    SCHEMA_U64,          /* uint64_t, min to max */
    SCHEMA_DURATION_MS,  /* uint32_t, min to max */
    SCHEMA_DURATION_US,  /* kith_time, min to max */
    SCHEMA_SIZE,         /* uint64_t bytes */
    SCHEMA_MILLIS,       /* uint64_t: 0.5 is 500, and so is 500m */
    SCHEMA_CHOICE,       /* an enum, from `choices` */
    SCHEMA_TEXTS,        /* const struct bytes * and a count: a list of SCHEMA_TEXT */
    SCHEMA_NAMES,        /* likewise a list of SCHEMA_NAME, without duplicates */
    SCHEMA_DURATIONS_MS, /* const uint32_t * and a count */
    SCHEMA_PAIRS,        /* const struct pair * and a count: a map with arbitrary keys */
    SCHEMA_MAP,          /* a nested struct, described by `sub` */
    SCHEMA_CUSTOM,       /* parsed by the `read` callback */
    SCHEMA_UNSUPPORTED,  /* known, and refused as not available yet */
};

struct schema_context {
    struct arena *mem; /* owns the results, including the strings from yaml_parse() */
    struct spec_errors *errors;
    const char *prefix; /* key prefix of the current map, set by schema_read() */
    const char *hint;   /* the form that errors suggest; NULL: the key's example */
};

struct schema_choice {
    const char *name;
    uint32_t value;
    bool unsupported; /* known, and refused as not available yet */
};

struct schema_key {
    const char *name;
    const char *example; /* suggested in errors, including the key: "count: 3" */
    enum schema_type type;
    uint32_t max_items;                  /* limit for lists and pairs */
    size_t offset;                       /* offset of the field */
    size_t offset_n;                     /* offset of a list's uint32_t count */
    uint64_t min;                        /* minimum of a number */
    uint64_t max;                        /* maximum number or string length; 0: no limit */
    const struct schema_choice *choices; /* ends with a NULL name */
    /* For SCHEMA_MAP: the nested schema. For SCHEMA_CUSTOM: the schema of the maps that `read` accepts, used by
     * service_schema.h. */
    const struct schema *sub;
    /* Reads `node` into `field`, and reports any errors. */
    void (*read)(struct schema_context *c, const struct schema_key *key,
                 const struct yaml_node *node, void *field);
    bool required;
    bool named; /* SCHEMA_CUSTOM: maps arbitrary names to values of schema `sub` */
};

struct schema {
    const char *noun;   /* name in error messages: "a service" */
    const char *prefix; /* key prefix in error messages: "check.", or "" */
    const struct schema_key *keys;
    size_t count;
};

#define SCHEMA_COUNT(keys) (sizeof(keys) / sizeof(*(keys)))

/* Reads the map into the struct at `ret`. The fields of absent keys keep their values. */
void schema_read(struct schema_context *c, const struct schema *schema, const struct yaml_node *map,
                 void *ret);

/* For `read` callbacks: reports "KEY: MESSAGE; write EXAMPLE". */
void schema_refuse(struct schema_context *c, const struct schema_key *key, struct spec_at at,
                   const char *format, ...) __attribute__((format(printf, 4, 5), nonnull(4)));

/* For `read` callbacks: reports an error and returns false unless the node has this kind. */
bool schema_expect(struct schema_context *c, const struct schema_key *key,
                   const struct yaml_node *node, enum yaml_kind kind);

/* For `read` callbacks: reads `node` as the value of `key` into the struct at `ret`. */
void schema_read_value(struct schema_context *c, const struct schema_key *key,
                       const struct yaml_node *node, void *ret);

/* True for the YAML spellings of false: false, no, off. */
bool schema_is_false(struct bytes text);

/* Lower case letters, digits and inner hyphens, 1 to 63 of them: a DNS label (RFC 1123), so that
 * every name works in NAME.service.DOMAIN. */
bool schema_is_name(struct bytes text);

#endif
