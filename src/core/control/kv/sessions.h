#ifndef KITH_CONTROL_SESSIONS_H
#define KITH_CONTROL_SESSIONS_H
/*
 * Sessions, whose locks are released when they end. Source: Consul's sessions, 1.15. Each has one row (table session),
 * owned by the host where it was opened. That host counts its TTL, and renews or ends it on request; other hosts
 * forward such requests. While that host is down, another one handles the session: orphan_sessions.h.
 *
 * A session ends on request, when its TTL expires, and, unless it is `survives_host`, when its node is considered dead
 * and is not restarting. In that case every host treats it as ended, and the node ends it permanently when it learns of
 * that. Its TTL starts again after its daemon restarts. The voters confirm each renewal (renewals.h).
 *
 * A host has at most SESSIONS_MAX sessions.
 */
#include "core/control/kv/session_index.h"
#include "core/state/turn.h"

#define SESSIONS_MAX         4096u
#define SESSION_TTL_MIN_MS   1000u /* Consul's minimum of 10 s is too slow for a small cluster */
#define SESSION_TTL_MAX_MS   86400000u /* a day, as in Consul */
#define SESSION_DELAY_MAX_MS 60000u    /* a minute, as in Consul */
/* A lock whose session's row has not arrived is kept this long. */
#define SESSION_UNKNOWN_GRACE (10 * KITH_SEC)

struct context;
struct key_store;
struct row;

struct session_timer { /* the expiry of a session that this host owns */
    struct ulid id;
    kith_time at_us; /* KITH_NEVER: without a TTL */
};

struct sessions {                 /* valid and empty when zeroed */
    struct session_timer *timers; /* owned */
    uint32_t timers_n, timers_cap;
    struct session_entries index;
    bool dirty; /* rows or members have changed, so orphan_sessions.h must rescan */
    kith_time orphan_deadline_us; /* when the next orphaned session expires */
};

void sessions_deinit(struct sessions *s);
/* Resumes the stored sessions after a daemon start. */
void sessions_start(struct key_store *store, struct context *c, struct turn *t);
/* A row of table session has changed. */
void sessions_on_row(struct key_store *store, struct context *c, struct turn *t,
                     const struct row *row);
/* Ends this host's expired sessions and, if the host is considered dead, those that depend on its health. Returns
 * when to call again. */
kith_time sessions_reconcile(struct key_store *store, struct context *c, struct turn *t);

/* Requests of clients: open_session, renew_session, end_session. */
void sessions_open(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in);
void sessions_renew(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded);
void sessions_end(struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded);

/* Returns the session's winning row, or NULL if the session is unknown here. */
const struct row *sessions_find(struct key_store *store, struct context *c, struct turn *t,
                                const struct ulid *id);
/* Decodes the winning row, using mem. Returns false if the session is unknown. */
bool sessions_read(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, struct ulid *ret_node, struct session_row *ret,
                   struct arena *mem);
/* Whether the session is known and session_is_alive(). *ret has no name. */
bool sessions_read_live(struct key_store *store, struct context *c, struct turn *t,
                        const struct ulid *id, struct ulid *ret_node, struct session_row *ret);
/* Whether the session has not ended, and is `survives_host` or its node is alive or restarting. */
bool session_is_alive(const struct context *c, const struct ulid *node,
                      const struct session_row *row);

/* Answers a request with the session. */
void sessions_reply(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded, const struct ulid *id,
                    const struct session_row *row);

/* ---- this host's own row of a session, for orphan_sessions.h ---- */

/* Writes the row, and restarts the TTL unless the session has ended. Returns the result of state_put(). */
int sessions_write(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, const struct session_row *row);
void sessions_delete_row(struct key_store *store, struct context *c, struct turn *t,
                         const struct ulid *id);

#endif
