#ifndef KITH_CONTROL_REQUEST_NEEDS_H
#define KITH_CONTROL_REQUEST_NEEDS_H
/*
 * Which rights on which objects a request needs. A new kind of request gets a line in the table of
 * required_permissions.c; until it has one it needs everything, so that only admins can send it.
 *
 * A list needs nothing where its answer is sifted (auth/response_filter.h).
 */
#include "auth/authority.h"
#include "state/turn.h"

struct control;

struct needs {
    struct control *control;
    struct turn *turn;
    const struct authority_subject *who;
    struct access_rule *items; /* in mem; their names there, or in the request */
    uint32_t count, room;
    struct arena mem;
};

enum needs_result { NEEDS_FOUND, NEEDS_UNTAUGHT, NEEDS_UNREADABLE };

enum needs_result needs_find(struct needs *n, const struct incoming *in, struct wire_error *err);

/* -- between required_permissions.c and the files needs_*.c -- */

/* For a `struct needs *n`. */
#define NEED(right, kind, name)                                                                    \
    needs_add(n, ACCESS_RIGHT_##right, authority_one(OBJECT_KIND_##kind, name))
#define NEED_ALL(right, kind) needs_add(n, ACCESS_RIGHT_##right, authority_all(OBJECT_KIND_##kind))

void needs_add(struct needs *n, enum access_right right, struct access_object object);
/* On this peer's own host, as a node, an agent or the place of sessions. */
void needs_here(struct needs *n, enum access_right right, enum object_kind kind);

/* What its network settings need beyond that of the service itself. */
void needs_network(struct needs *n, const struct service_spec *spec);

/* `request` is the decoded message of each. */
void needs_register(struct needs *n, const void *request);
void needs_register_all(struct needs *n, const void *request);
void needs_deregister(struct needs *n, const void *request);
void needs_report(struct needs *n, const void *request);
void needs_check(struct needs *n, const void *request);
void needs_maintain(struct needs *n, const void *request);
void needs_put_query(struct needs *n, const void *request);
void needs_drop_query(struct needs *n, const void *request);
void needs_keys(struct needs *n, const void *request);
void needs_keys_abroad(struct needs *n, const void *request);
void needs_renew_session(struct needs *n, const void *request);
void needs_end_session(struct needs *n, const void *request);
void needs_publish(struct needs *n, const void *request);
void needs_subscribe(struct needs *n, const void *request);

#endif
