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

#define SCHEMA_PATTERN_STEPS 100000u /* of one search for a pattern */

struct schema_rule {
    const struct schema_keyword *keyword;
    const json_t *value;
    const json_t *target; /* of a reference */
    const char
        *dynamic; /* of $dynamicRef: the name that whoever came here may give another meaning */
};

struct schema_node {
    const json_t *json;
    const char *base;  /* the URI of the schema that it is a part of */
    const char *place; /* in the whole, as a JSON pointer */
    struct schema_rule *rules;
    size_t rules_n;
    enum { SCHEMA_NEW, SCHEMA_OPEN, SCHEMA_CLOSED } walk; /* when circles are looked for */
    struct schema_node *next; /* in the order in which they were found */
    TREE_ENTRY(schema_node) by_json;
};

struct schema_name { /* "URI#ANCHOR", or "URI#" for the whole */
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
    json_t *all;     /* a copy of the schema */
    json_t *meta[2]; /* the drafts' own, if it refers to them */
    enum json_schema_draft draft;
    bool tracks; /* it asks what of a value other rules have not looked at */
    size_t nodes_n, open_n;
    struct schema_node *first, **last;
    struct node_by_json nodes;
    struct name_tree names;
    struct regex_tree patterns;
};

/* ---- json_schema.c ---- */

/* Makes nodes of a schema and all in it. False: *why. */
bool schema_add(struct json_schema *s, const json_t *json, const char *base, const char *place,
                struct buf *why);
struct schema_node *schema_node(const struct json_schema *s, const json_t *json); /* or NULL */
const struct regex *schema_pattern(const struct json_schema *s, struct bytes text);

/* ---- schema_names.c ---- */

/* What `$id` makes of the base. */
const char *schema_base(struct json_schema *s, const json_t *json, const char *base);
/* Remembers its `$id`, `$anchor`, `$dynamicAnchor`. */
void schema_name_all(struct json_schema *s, const struct schema_node *node);
void schema_name_whole(struct json_schema *s, const json_t *json, const char *base);
/* Finds what a reference leads to. False: *why. */
bool schema_resolve(struct json_schema *s, const struct schema_node *from, struct schema_rule *rule,
                    struct buf *why);
/* What a dynamic name stands for in that schema; NULL: nothing. */
const json_t *schema_dynamic(const struct json_schema *s, const char *base, const char *name);

/* ---- schema_meta.c ---- */

const char *schema_meta_text(enum json_schema_draft draft);
bool schema_meta_draft(enum json_schema_draft *ret, const char *uri); /* false: it is none's */

/* ---- looking at a value ---- */

struct schema_spot { /* where in the value */
    const struct schema_spot *up;
    const char *key; /* NULL: a place in a list */
    size_t index;
};

struct schema_scope { /* which schemas one came through */
    const struct schema_scope *up;
    const char *base;
};

struct schema_run {
    const struct json_schema *schema;
    struct buf *why;
    size_t steps;
    unsigned depth;
    unsigned quiet; /* what does not fit now is no fault of the whole */
    bool over;      /* it takes too long */
};

struct schema_look {
    struct schema_run *run;
    const struct schema_node *node;
    const json_t *value;
    const struct schema_spot *spot;
    const struct schema_scope *scope;
    uint8_t *seen; /* of a list or object: which members a rule has looked at; NULL: nobody asks */
};

/* What a schema says of the same value; and of a member of it, which thereby is seen. */
bool schema_here(struct schema_look *at, const json_t *schema);
bool schema_below(struct schema_look *at, const json_t *schema, const json_t *value,
                  const char *key, size_t index);
/* What a part of the schema says of a value by itself. */
bool schema_part_takes(const struct json_schema *s, const json_t *part, const json_t *value,
                       struct buf *why);
/* Says what does not fit, if it is the first; always false. NULL: the rule and its value say it all. */
bool schema_fault(struct schema_look *at, const struct schema_rule *rule, const char *what);

/* ---- schema_rules.c ---- */

/* What stands in a keyword's value: schemas of other places, or of the same one, which a circle may not go through. */
enum schema_inside {
    INSIDE_NOTHING,
    INSIDE_ONE = 1,
    INSIDE_LIST = 2,
    INSIDE_MAP = 4,
    INSIDE_PATTERNS = 8, /* the names of the map are regular expressions */
    INSIDE_HERE = 16,    /* of the same place */
    INSIDE_REFERENCE = 32,
};

#define SCHEMA_TYPE(type) (1u << (type))

struct schema_keyword {
    const char *name;
    bool (*fits)(struct schema_look *at,
                 const struct schema_rule *rule); /* NULL: it says nothing */
    unsigned types;                               /* of values that it says something about */
    unsigned inside;
    enum { ANY_DRAFT, ONLY_7, ONLY_2020 } draft;
};

/* In the order in which they are looked at; a name of NULL is the end. */
extern const struct schema_keyword schema_keywords[];
/* What `type` says, as bits of SCHEMA_TYPE: JSON_INTEGER for whole numbers, JSON_REAL for all others. */
unsigned schema_types(const json_t *type);

#endif
