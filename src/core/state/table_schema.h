#ifndef KITH_STATE_TABLE_SCHEMA_H
#define KITH_STATE_TABLE_SCHEMA_H
/*
 * The properties of each replicated table: its keys and values, how its rows are merged, how long they live, and what
 * depends on them. To add a table, give it a number in proto/state.toml and a row in table_schema.c.
 *
 * A table of a later release has no row there. Its number determines its properties (TABLE_OWN_FROM), so that every
 * release stores, merges and replicates it in the same way.
 */
#include "core/wire/gen/state.h"

/* New tables from this number on are owned by a host. New ones before it are shared, and ordered by version. */
#define TABLE_OWN_FROM 48u

/* How versions are made and compared: see merge.h. */
enum table_rule {
    RULE_OWN,       /* (incarnation, sequence); only the node whose id starts the key writes */
    RULE_STAMP,     /* (0, stamp) */
    RULE_MAJOR,     /* (a number that the writer chooses, stamp) */
    RULE_IMMUTABLE, /* (generation, stamp), the first wins */
    RULE_NAME,      /* (generation, stamp), the lowest ULID wins */
};

/* What happens to the loser of two concurrent writes. */
enum table_conflicts {
    CONFLICTS_DROPPED,  /* for decisions that the hosts make again anyway, such as placements */
    CONFLICTS_KEPT,     /* for users' writes; `kith change conflicts` lists the loser */
    CONFLICTS_UNDOABLE, /* kept, and a user can restore the loser */
};

enum table_lifetime {
    LIFETIME_DURABLE, /* it is restored from a backup (restore.h) */
    LIFETIME_RUNTIME, /* it describes the running cluster, so it is not restored */
    LIFETIME_HOST,    /* it is not restored, and is dropped when its host is forgotten */
};

/* What is derived from the rows of several tables, and must be updated when one of them changes. */
enum table_feeds {
    FEEDS_NOTHING = 0,
    FEEDS_MEMBERSHIP = 1 << 0, /* who is a member; such rows are flooded to all neighbours */
    FEEDS_CATALOG = 1 << 1,    /* placement, and what runs on this host */
    FEEDS_NETWORK = 1 << 2,    /* the plan of the private networks */
    FEEDS_HTTPS = 1 << 3,      /* the ingress certificates and their orders */
    FEEDS_BRIDGES = 1 << 4,    /* what is exported to other clusters */
    FEEDS_REALMS = 1 << 5,     /* what is replicated to a standby cluster */
};

struct table_schema {
    /* NULL: the key determines the struct, or this release does not know the table. */
    const struct wire_struct *value;
    enum table_rule rule;
    uint16_t key_min, key_max; /* bytes */
    enum table_conflicts conflicts;
    enum table_lifetime lifetime;
    unsigned feeds; /* a set of enum table_feeds */
};

/* Accepts any number, because the table numbers in a backup have not been validated. */
const struct table_schema *table_schema(enum table_id table);
bool table_feeds(enum table_id table, enum table_feeds what);

/* Whether the number is zero or out of range for every release. */
bool table_is_invalid(enum table_id table);
/* These two require a valid table number. */
enum table_rule table_rule(enum table_id table);
const struct wire_struct *table_value(enum table_id table);

#endif
