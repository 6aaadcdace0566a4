#ifndef KITH_CONTROL_AUTHORIZE_H
#define KITH_CONTROL_AUTHORIZE_H
/*
 * Authorizes every client request, whether it arrives by the daemon's socket, CURVE or HTTP. It identifies the caller
 * (a key, the socket's owner, or a bearer token), finds the required permissions (required_permissions.h), checks them
 * (core/auth/authority.h), and enforces the quotas of its roles (quotas.h). Forwarded requests are not checked again:
 * hosts trust each other.
 *
 * A token arrives in a `bearer_request` message, which wraps the actual request. After the check, its holder counts as
 * an operator with the token's name.
 *
 * record_decision() is called for every permitted change, before it is made and in the same step, and for every
 * refusal, including those of the HTTP server. It writes to the audit log (audit_recorder.h).
 */
#include "core/control/access/audit_recorder.h"
#include "core/control/access/bus_tokens.h"
#include "core/control/access/subscriptions.h"
#include "core/state/turn.h"

#define AUTHORIZER_LOG_INTERVAL KITH_MIN /* minimum time between log lines about invalid tokens */

struct control;
struct row;

#define AUTHORIZER_EXEC_SESSIONS 64u

struct authorizer { /* zero-initialize before use */
    /* Caller of the current request; owned, allocated on first use. */
    struct authority_subject *caller;
    struct envelope envelope; /* of the request unwrapped from a `bearer_request` */
    struct subscriptions subscriptions;
    struct bus_tokens bus_tokens;
    bool has_suspended_tokens; /* some instance tokens are suspended (orphan_tokens.h) */
    struct buf user_name;      /* of the current request, if the socket's owner gave one */
    bool revocations_applied;  /* no key, token or revocation has changed since */
    uint32_t rotations_seen;
    struct audit_recorder recorder;
    kith_time next_log_us;   /* invalid tokens are not logged before this time */
    uint64_t unlogged_count; /* invalid tokens since the last log line */
    /* Hashes of the session, token and target of recently permitted exec requests. */
    uint64_t exec_sessions[AUTHORIZER_EXEC_SESSIONS];
};

void authorizer_deinit(struct authorizer *auth);
/* Loads the stored rows into the in-memory index of roles, tokens and logins (struct rolebook). */
void authorizer_start(struct control *c, const struct turn *t);
/* Applies a changed row of one of the rolebook's tables. */
void authorizer_on_row(struct control *c, const struct turn *t, const struct row *row);

/* Authorizes and audits a request that this host makes itself, as if a token with this role had sent it. */
bool authorizer_check_as(struct control *c, struct turn *t, struct incoming *in, struct bytes role);
/* The same for a request that follows from the current one, with the permissions of its caller. */
bool authorizer_check_follow_up(struct control *c, struct turn *t, struct incoming *in);
/* Call it for a changed row of the tables admission and rotation. */
void authorizer_on_key_row(struct control *c, const struct row *row);
/* Applies revocations, and updates the keys of the message bus. It is cheap if nothing has changed. */
void authorizer_reconcile_keys(struct control *c, struct turn *t);

#endif
