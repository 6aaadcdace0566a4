#ifndef KITH_TRUST_ROLEBOOK_H
#define KITH_TRUST_ROLEBOOK_H
/*
 * The roles of each principal: the decoded rows of the tables role, token, app_token and login, so that a request is
 * authorized in memory. Each thread that authorizes requests has its own copy. It also knows which stack a service
 * belongs to.
 *
 * Built-in roles are not rows, and cannot be changed: viewer sees everything, operator runs everything, admin grants
 * everything, and client has the permissions of a client's key. app:NAME may write the service NAME and see all
 * services and hosts. host:NAME may write that host and see all services. A row with such a name adds its rules. A row
 * named anonymous defines what local processes without a token may do over HTTP. By default they may read everything
 * that is not secret.
 *
 * Another cluster has the role bridge:NAME. Until a row of that name exists it may write everything, but sees only what
 * is exported to it (core/control/federation/egress_policy.h).
 *
 * A role that does not exist grants nothing.
 */
#include "core/auth/authority.h"
#include "core/auth/bearer.h"
#include "core/wire/gen/stack.h"
#include "core/wire/gen/state.h"
#include "lib/base/tree.h"

#define ROLEBOOK_ADMIN     "admin"
#define ROLEBOOK_CLIENT    "client"
#define ROLEBOOK_ANONYMOUS "anonymous"
#define ROLEBOOK_APP       "app:"
#define ROLEBOOK_HOST      "host:"
#define ROLEBOOK_DEPLOY    "deploy:"
#define ROLEBOOK_BRIDGE    "bridge:"

#define ROLEBOOK_STACK_SERVICE 's' /* first byte of the key of a service's row in the stack table */

#define ROLEBOOK_BUILTIN_ROLES 4u
#define ROLEBOOK_TOKEN_MS      (12 * 3600 * 1000) /* default lifetime of a user's token */

struct rolebook_entry {
    TREE_ENTRY(rolebook_entry) by_key;
    enum table_id table;
    struct bytes key; /* a name, or the hash of a secret */
    struct token_bucket rate_bucket;
    union {
        struct role_row role;
        struct token_row token;
        struct login_row login;
        struct stack_row stack;
    };
    struct arena mem;
};

TREE_HEAD(rolebook_entries, rolebook_entry);

struct rolebook { /* zero-initialize before use */
    struct rolebook_entries entries;
    uint32_t roles_n, tokens_n, logins_n, app_tokens_n, stack_services_n;
    bool has_anonymous; /* a role named "anonymous" exists */
};

void rolebook_deinit(struct rolebook *r);

bool rolebook_has_table(enum table_id table);
/* Copies a row of one of the rolebook's tables. An empty or undecodable value removes the entry. */
void rolebook_apply_row(struct rolebook *r, enum table_id table, struct bytes key,
                        struct bytes value);

/* These return NULL if there is no such entry. Entries are valid until the next rolebook_apply_row(). */
const struct rolebook_entry *rolebook_find(const struct rolebook *r, enum table_id table,
                                           struct bytes key);
const struct rolebook_entry *rolebook_first(const struct rolebook *r, enum table_id table);
const struct rolebook_entry *rolebook_next(const struct rolebook_entry *e);
/* Finds a user's or an instance's token by its accessor (its public identifier), in linear time. */
const struct rolebook_entry *rolebook_find_accessor(const struct rolebook *r,
                                                    struct bytes accessor);

/* Returns the stack that a service belongs to; empty if none. */
struct bytes rolebook_stack_of(const struct rolebook *r, struct bytes service);

/* Returns the token's hash. `token` must point into a rolebook entry. */
struct bytes rolebook_hash_of(const struct token_row *token);

/* Return a built-in role by index or by name, or NULL if there is none. */
const struct role_row *rolebook_builtin(uint32_t i);
const struct role_row *rolebook_find_builtin(struct bytes name);
/* Returns whether the role is built in, has a row, or is implied by its name (app:NAME, host:NAME). */
bool rolebook_has_role(const struct rolebook *r, struct bytes name);

/* BEARER_GOOD, BEARER_EXPIRED or BEARER_REVOKED. */
enum bearer_problem rolebook_token_state(const struct token_row *token, kith_time wall_us);

/* Builds a principal with this name and these roles. Returns false, and assigns no roles, if they and their included
 * roles exceed AUTHORITY_ROLES_MAX. Each limit is the largest among the roles. */
bool rolebook_make_subject(const struct rolebook *r, struct bytes name, const struct bytes *roles,
                           uint32_t roles_n, struct authority_subject *ret);
/* Builds the principal for the token with this hash. Unless the result is BEARER_GOOD, the principal has no roles,
 * but has its name if the token is known. */
enum bearer_problem rolebook_token_subject(struct rolebook *r, const struct key32 *hash,
                                           kith_time wall_us, struct authority_subject *ret);
/* Builds the principal for a client without a token, from the role "anonymous". */
void rolebook_anon_subject(struct rolebook *r, struct authority_subject *ret);
/* Builds the principal for the remote cluster named `bridge`. Returns false if it has no role row, and so gets the
 * default role. */
bool rolebook_bridge_subject(const struct rolebook *r, struct bytes bridge,
                             struct authority_subject *ret);

#endif
