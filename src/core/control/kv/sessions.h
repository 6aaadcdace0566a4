#ifndef KITH_CONTROL_SESSIONS_H
#define KITH_CONTROL_SESSIONS_H
/*
 * Sessions, whose locks are released when they end. Source: Consul's sessions, 1.15. Each has one row (table session),
 * owned by the host where it was opened. That host counts its TTL, and renews or ends it on request; other hosts
 * forward such requests. While that host is down, another one handles the session: orphans.h.
 *
 * A session ends on request, when its TTL expires, and, unless it is `unwatched`, when its node is considered dead and
 * is not restarting. In that case every host treats it as ended, and the node ends it permanently when it learns of
 * that. Its TTL starts again after its daemon restarts. The voters confirm each renewal (renewals.h).
 *
 * A host has at most SESSIONS_MAX sessions.
 */
#include "core/control/kv/session_places.h"
#include "core/state/turn.h"

#define SESSIONS_MAX 4096u
#define SESSION_TTL_MIN_MS                                                                         \
    1000u /* Consul's 10 s would be too long to wait for in a small cluster */
#define SESSION_TTL_MAX_MS   86400000u /* a day, as Consul */
#define SESSION_DELAY_MAX_MS 60000u    /* a minute, as Consul */
/* A lock whose session's row has not come yet is let be for so long. */
#define SESSION_UNKNOWN (10 * KITH_SEC)

struct context;
struct key_store;
struct row;

struct session_due { /* an own one */
    struct ulid id;
    kith_time at_us; /* KITH_NEVER: without a TTL */
};

struct sessions {            /* a zeroed one is valid and empty */
    struct session_due *own; /* owned */
    uint32_t own_n, own_cap;
    struct session_places places;
    bool look;            /* rows or members have changed: orphans.h */
    kith_time orphans_us; /* when the next of these ends */
};

void sessions_deinit(struct sessions *s);
/* Those of the last run go on. */
void sessions_start(struct key_store *store, struct context *c, struct turn *t);
/* A row of table session has changed. */
void sessions_row(struct key_store *store, struct context *c, struct turn *t,
                  const struct row *row);
/* Ends those whose TTL has passed, and all when this peer is considered dead. */
kith_time sessions_settle(struct key_store *store, struct context *c, struct turn *t);

/* Requests of clients: open_session, renew_session, end_session. */
void sessions_open(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in);
void sessions_renew(struct key_store *store, struct context *c, struct turn *t,
                    const struct incoming *in, bool forwarded);
void sessions_end(struct key_store *store, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded);

/* The session's row that counts; NULL: it is not known here. */
const struct row *sessions_find(struct key_store *store, struct context *c, struct turn *t,
                                const struct ulid *id);
/* What that says; its name in mem. False: it is not known. */
bool sessions_read(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, struct ulid *ret_node, struct session_row *ret,
                   struct arena *mem);
/* It is there, has not ended, and its node lives, is restarting, or does not matter. */
bool sessions_valid(struct key_store *store, struct context *c, struct turn *t,
                    const struct ulid *id, struct ulid *ret_node, struct session_row *ret);
/* Of one whose row is there. */
bool session_lives(const struct context *c, const struct ulid *node, const struct session_row *row);

/* Answers a request with the session. */
void sessions_tell(struct key_store *store, struct context *c, struct turn *t,
                   const struct incoming *in, bool forwarded, const struct ulid *id,
                   const struct session_row *row);

/* -- for orphans.h: this peer's own row of it -- */

/* As state_put(). Its TTL begins, or it has ended. */
int sessions_write(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id, const struct session_row *row);
void sessions_drop(struct key_store *store, struct context *c, struct turn *t,
                   const struct ulid *id);

#endif
