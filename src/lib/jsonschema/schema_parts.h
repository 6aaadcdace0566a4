#ifndef KITH_CALLS_SCHEMA_PARTS_H
#define KITH_CALLS_SCHEMA_PARTS_H
/*
 * The internals of a schema, only for the .c files of this directory.
 *
 * Each object that is a schema has a node, which is looked up by the object itself. For that, the schema keeps its own
 * copy in which no object occurs twice. true and false need no node. json_schema.c builds and traverses the nodes,
 * schema_names.c resolves names to nodes, and schema_rules.c implements the keywords.
 */
#include "lib/base/arena.h"
#include "lib/base/tree.h"
#include "lib/jsonschema/json_schema.h"
#include "lib/regex/regex.h"

#define SCHEMA_PATTERN_STEPS 100000u /* step limit of one regex search */

struct schema_rule {
    const struct schema_keyword *keyword;
    const json_t *value;
    const json_t *target; /* the resolved target of a reference */
    const char *dynamic;  /* for $dynamicRef: the anchor, which an outer scope may override */
};

struct schema_node {
    const json_t *json;
    const char *base;    /* base URI of the enclosing schema resource */
    const char *pointer; /* its location in the document, as a JSON pointer */
    struct schema_rule *rules;
    size_t rules_n;
    enum {
        SCHEMA_UNVISITED,
        SCHEMA_VISITING,
        SCHEMA_VISITED
    } walk;                   /* state in the cycle detection */
    struct schema_node *next; /* in discovery order */
    TREE_ENTRY(schema_node) by_json;
};

struct schema_name { /* "URI#ANCHOR", or "URI#" for the root of a resource */
    const char *name;
    const struct schema_node *node;
    const json_t *json; /* node is NULL for true and false */
    bool dynamic;
    TREE_ENTRY(schema_name) by_name;
};

struct schema_regex {
    struct bytes text;
    struct regex *pattern;
    TREE_ENTRY(schema_regex) by_text;
};

TREE_HEAD(node_by_json, schema_node);
TREE_HEAD(name_tree, schema_name);
TREE_HEAD(regex_tree, schema_regex);

struct json_schema {
    struct arena mem;
    json_t *root;                        /* a copy of the schema */
    json_t *meta[2];                     /* the drafts' meta-schemas, if referenced */
    const struct json_schema *validator; /* the meta-schema during compilation, or NULL */
    enum json_schema_draft draft;
    bool tracks_evaluated; /* uses unevaluatedItems or unevaluatedProperties */
    size_t nodes_n, dfs_depth;
    struct schema_node *first, **last;
    struct node_by_json nodes;
    struct name_tree names;
    struct regex_tree patterns;
};

/* ---- json_schema.c ---- */

/* Creates nodes for a schema and its subschemas. On error, returns false and appends to *why. */
bool schema_add(struct json_schema *s, const json_t *json, const char *base, const char *pointer,
                struct buf *why);
struct schema_node *schema_node(const struct json_schema *s, const json_t *json); /* or NULL */
const struct regex *schema_find_pattern(const struct json_schema *s, struct bytes text);

/* ---- schema_names.c ---- */

/* Returns the base URI after applying the schema's `$id`. */
const char *schema_base_uri(struct json_schema *s, const json_t *json, const char *base);
/* Registers the node's `$id`, `$anchor` and `$dynamicAnchor`. */
void schema_register_names(struct json_schema *s, const struct schema_node *node);
void schema_register_root(struct json_schema *s, const json_t *json, const char *base);
/* Sets the target of a reference. On error, returns false and appends to *why. */
bool schema_resolve(struct json_schema *s, const struct schema_node *from, struct schema_rule *rule,
                    struct buf *why);
/* Returns the target of a dynamic anchor in the resource `base`, or NULL. */
const json_t *schema_find_dynamic(const struct json_schema *s, const char *base, const char *name);

/* ---- schema_meta.c ---- */

const char *schema_meta_text(enum json_schema_draft draft);
bool schema_meta_draft(enum json_schema_draft *ret, const char *uri); /* false for an unknown URI */

/* ---- validation ---- */

struct schema_path { /* a location in the value */
    const struct schema_path *parent;
    const char *key; /* NULL for an array item */
    size_t index;
};

struct schema_scope { /* the dynamic scope: the resources entered so far */
    const struct schema_scope *parent;
    const char *base;
};

struct schema_run {
    const struct json_schema *schema;
    struct buf *why;
    size_t steps;
    unsigned depth;
    unsigned quiet; /* if not 0, failures are not reported, as inside anyOf */
    bool aborted;   /* a step or depth limit was exceeded */
};

struct schema_cursor {
    struct schema_run *run;
    const struct schema_node *node;
    const json_t *value;
    const struct schema_path *path;
    const struct schema_scope *scope;
    uint8_t *seen; /* per member: whether a rule has evaluated it; NULL if not tracked */
};

/* Validate the current value, or one of its members, against a subschema. A valid member is marked in `seen`. */
bool schema_check_value(struct schema_cursor *cur, const json_t *schema);
bool schema_check_member(struct schema_cursor *cur, const json_t *schema, const json_t *value,
                         const char *key, size_t index);
/* Validates a value against one subschema alone. */
bool schema_part_accepts(const struct json_schema *s, const json_t *part, const json_t *value,
                         struct buf *why);
/* Reports a validation error if it is the first. Always returns false. If `what` is NULL, the message is built from
 * the rule. */
bool schema_report_error(struct schema_cursor *cur, const struct schema_rule *rule,
                         const char *what);

/* ---- schema_rules.c ---- */

/* Flags for the subschemas in a keyword's value. */
enum schema_inside {
    INSIDE_NOTHING,
    INSIDE_ONE = 1,
    INSIDE_LIST = 2,
    INSIDE_MAP = 4,
    INSIDE_PATTERNS = 8,  /* the map's keys are regular expressions */
    INSIDE_IN_PLACE = 16, /* they apply to the same value, so they must not form a cycle */
    INSIDE_REFERENCE = 32,
};

#define SCHEMA_TYPE(type) (1u << (type))

struct schema_keyword {
    const char *name;
    /* NULL if the keyword asserts nothing itself. */
    bool (*check)(struct schema_cursor *cur, const struct schema_rule *rule);
    unsigned types; /* the value types that it applies to */
    /* Flags of enum schema_inside. */
    unsigned contents;
    enum { ANY_DRAFT, ONLY_7, ONLY_2020 } draft;
};

/* In evaluation order, terminated by a NULL name. */
extern const struct schema_keyword schema_keywords[];
/* Converts a `type` keyword to SCHEMA_TYPE bits. JSON_INTEGER stands for whole numbers, and JSON_REAL for all
 * others. */
unsigned schema_type_mask(const json_t *type);

#endif
