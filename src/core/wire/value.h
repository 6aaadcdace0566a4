#ifndef KITH_WIRE_VALUE_H
#define KITH_WIRE_VALUE_H
/*
 * Reflection tables for structs, so that one piece of code encodes, decodes, validates, copies and prints all of them.
 * scripts/wiregen.py generates the tables of the messages in proto/, and scripts/machinegen.py the tables of events and
 * effects.
 */
#include "lib/base/arena.h"
#include "lib/base/ulid.h"

/* A public key, or a hash of that size. */
struct key32 {
    uint8_t b[32];
};

int key32_compare(const struct key32 *a, const struct key32 *b); /* as memcmp */
bool key32_is_zero(const struct key32 *k);

/* A validation error: the field, such as "probe.seq", and a short reason. Both strings are static. */
struct wire_error {
    const char *field;
    const char *why;
};

enum { WIRE_BAD = 1 };

struct wire_enum_value {
    uint32_t id;
    const char *name;
};

struct wire_enum {
    const char *name;
    const struct wire_enum_value *values;
    uint32_t values_n;
};

enum __attribute__((packed)) wire_type {
    WIRE_T_BOOL,
    WIRE_T_U8,
    WIRE_T_U16,
    WIRE_T_U32,
    WIRE_T_U64,
    WIRE_T_I64,
    WIRE_T_ULID,
    WIRE_T_KEY32,
    WIRE_T_STR,
    WIRE_T_BYTES,
    WIRE_T_ENUM,
    WIRE_T_STRUCT,
};

/*
 * What a field of a service specification means for the cluster. proto/service.toml declares it for every field, and
 * core/control/catalog/spec_fields.h walks it. "Conditional" means that other fields decide: the code that evaluates
 * the rule has a case for that field.
 */
struct wire_rule {
    /* Whether a change restarts the instance. For a struct marked RESTART, the rules of its own fields decide. */
    enum __attribute__((packed)) wire_change {
        WIRE_CHANGE_LIVE,
        WIRE_CHANGE_RESTART,
        WIRE_CHANGE_CONDITIONAL
    } change;
    /* The permission that is needed to set the field, in addition to `run` on the service. */
    enum __attribute__((packed)) wire_needs {
        WIRE_NEEDS_NONE,
        WIRE_NEEDS_HOST,            /* `run` on node:* */
        WIRE_NEEDS_HOST_USER,       /* the same, unless it is a user of a container, or `auto` */
        WIRE_NEEDS_HOST_IMAGE,      /* the same for an image layout on the host */
        WIRE_NEEDS_HOST_CAPABILITY, /* the same for a capability that reaches the host */
        WIRE_NEEDS_HOST_SCORE,      /* the same for a negative number */
        WIRE_NEEDS_HOST_WEIGHT,     /* the same for more than the default CPU shares */
        WIRE_NEEDS_HOST_LIMIT,      /* the same for a ulimit that raises the scheduling priority */
        WIRE_NEEDS_HOST_URL,        /* the same, unless it is HTTP to another machine */
        WIRE_NEEDS_HOST_ADDRESS,    /* the same, unless it is the address of another machine */
        WIRE_NEEDS_SECRET,          /* `read` on the secret that it names */
        WIRE_NEEDS_PUBLISH,         /* `write` on the topics that it matches */
        WIRE_NEEDS_SUBSCRIBE,       /* `read` on the topics that it matches */
        WIRE_NEEDS_STREAM,          /* `read` on the stream that it names */
        WIRE_NEEDS_FUNCTION,        /* `write` on the topic that it names */
        WIRE_NEEDS_VOLUME,          /* `run` on the owner of the volume that it names */
        WIRE_NEEDS_NETWORK,         /* `run` on the owners of the networks that it joins */
        WIRE_NEEDS_STACK,           /* `run` on the stack that it names */
        WIRE_NEEDS_SEE,             /* `see` on the service that it names */
        WIRE_NEEDS_SERVICE,         /* `run` on the service that it names */
        WIRE_NEEDS_SHARE,           /* the same if there is such a service */
        WIRE_NEEDS_ALL_SERVICES,    /* `run` on service:* */
        WIRE_NEEDS_INGRESS,         /* `run` on the service that has the name */
        WIRE_NEEDS_PORT,            /* `run` on the services that have the port */
    } needs;
    /* The kind of object that the field's text refers to. For a pair, this describes the value. */
    enum __attribute__((packed)) wire_names {
        WIRE_NAMES_NOTHING,
        WIRE_NAMES_SERVICE,
        WIRE_NAMES_SERVICE_OR_TAG,
        WIRE_NAMES_VARIABLES, /* ${...} is expanded in it, which can name services */
        WIRE_NAMES_HOST,      /* a path, user or device of the host */
        WIRE_NAMES_SECRET,
        WIRE_NAMES_BLOB,
        WIRE_NAMES_RESOURCE, /* a volume or a network */
    } names;
    /* The feature level that all hosts need before the field may be set; 0 if the field has no rule. */
    uint8_t level;
    uint8_t names_within; /* bit set of the `names` of this field and all nested fields */
};

/* One field, as its schema file defines it. Each process has a private, relocated copy of thousands of these, so the
 * members are narrow and leave no padding. */
struct wire_field {
    const char *name;
    const char *path; /* STRUCT.NAME */
    const struct wire_struct *sub;
    const struct wire_enum *names;
    int64_t min;        /* lower bound of an integer, if it is present */
    uint64_t max_value; /* upper bound of an integer, if it is present */
    uint32_t offset;    /* in the C struct */
    uint32_t offset_n;  /* of a list's length */
    uint32_t item_size; /* of a list's items */
    uint32_t max;       /* maximum length of a str or bytes value */
    uint32_t max_items; /* of a list */
    uint8_t id;         /* key in a map, or 1-based position in an array */
    enum wire_type type;
    bool list;
    bool required; /* always written, refused when missing */
    bool optional; /* a pointer, NULL when absent */
    bool secret;   /* never printed */
    bool open;     /* an enum that accepts unknown values */
    struct wire_rule rule;
};

/* Describes a struct or message. For every type, a zeroed struct is a valid, empty value. */
struct wire_struct {
    const char *name;
    size_t size;
    const struct wire_field *fields; /* by ascending id */
    uint32_t fields_n;
    bool array; /* encoded as an array by position instead of a map by id */
};

/* Returns the name of an enum value, or "?" if it is unknown. */
const char *wire_enum_name(const struct wire_enum *e, uint32_t id);

/* Checks the bounds of all fields. Returns 0, or WIRE_BAD with the offending field in *err. */
int wire_check(const struct wire_struct *type, const void *v, struct wire_error *err);

/* Like wire_check(), for the single value at `p` (one item, if `f` is a list). Not for structs. */
int wire_check_value(const struct wire_field *f, const void *p, struct wire_error *err);

/*
 * Deep-copies the struct `v` to *ret: bytes, lists and optional structs are copied into `mem`. `ret` may equal `v`.
 */
void wire_copy(struct arena *mem, const struct wire_struct *type, void *ret, const void *v);

/* Whether two structs of this type, or one field of them, have the same value. */
bool wire_equal(const struct wire_struct *type, const void *a, const void *b);
bool wire_field_equal(const struct wire_field *f, const void *a, const void *b);

/* Access the values of a field of the struct `v`. A list has one per item, an absent struct none, and any other
 * field one. */
uint32_t wire_field_count(const struct wire_field *f, const void *v);
const void *wire_field_item(const struct wire_field *f, const void *v, uint32_t index);

/* Whether every field has its zero value. Zero fields are not encoded unless they are required. */
bool wire_is_zero(const struct wire_struct *type, const void *v);
bool wire_field_is_zero(const struct wire_field *f, const void *v); /* v: the struct */

/* Low-level access for table-driven code such as codecs, printing and views. `v` is the struct, `p` a value in it. */
struct wire_list {
    const uint8_t *items; /* item_size apart */
    uint32_t n;
};

struct wire_list wire_load_list(const struct wire_field *f, const void *v);
/* NULL if optional and absent. */
const void *wire_field_at(const struct wire_field *f, const void *v);
uint64_t wire_load(const struct wire_field *f, const void *p);    /* unsigned integers and enums */
void wire_store(const struct wire_field *f, void *p, uint64_t v); /* unsigned integers and enums */
int64_t wire_load_i64(const void *p);
struct bytes wire_load_bytes(const void *p);

#endif
