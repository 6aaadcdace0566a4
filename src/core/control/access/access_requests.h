#ifndef KITH_CONTROL_ACCESS_REQUESTS_H
#define KITH_CONTROL_ACCESS_REQUESTS_H
/*
 * Handles requests about roles (role_requests.c), tokens (token_requests.c), logins and permissions. They are already
 * authorized. A removal or revocation is written with a higher major version than the row that it ends, so it wins over
 * every concurrent change, regardless of clocks.
 */
#include "core/control/common/context.h"

#define ROLES_MAX 4096u
#define TOKENS_MAX                                                                                 \
    32768u /* with those that are revoked or have expired, as long as they are kept */
#define LOGINS_MAX LOGIN_LIST_LOGINS_MAX_ITEMS

/* A token is known for so long after it has expired, so that its holder is told why it is refused. */
#define TOKEN_KEPT_MS (24 * 3600 * 1000)

/* False: it is none of these. */
bool access_receive(struct context *c, struct turn *t, const struct incoming *in);

/* -- between the three files -- */

struct access_ask {
    struct context *context;
    struct turn *turn;
    const struct incoming *in;
    struct arena mem;
};

/* Answers with `done` once what was written in this step is where `ack` wants it. */
void access_done(struct access_ask *a, const struct ack *ack, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same with another answer, which is taken over. */
void access_answer(struct access_ask *a, const struct ack *ack, enum wire_kind kind,
                   struct buf *payload);
/* Writes a role or a login; without a value it is removed. As state_put(). */
int access_write(struct turn *t, enum table_id table, struct bytes name, struct bytes value);

/* `request` is the decoded message of each. */
void roles_put(struct access_ask *a, const void *request);
void roles_drop(struct access_ask *a, const void *request);
void roles_answer(struct access_ask *a, const void *request);
void tokens_put(struct access_ask *a, const void *request);
void tokens_revoke(struct access_ask *a, const void *request);
void tokens_answer(struct access_ask *a, const void *request);
/* Whether the holder of this token may grant now, by the roles of `roles`. */
bool token_grants(const struct token_row *token, const struct rolebook *roles, kith_time wall_us);
/* Returns how many it has revoked. */
uint32_t tokens_revoke_login(struct access_ask *a, struct bytes login);
/* Returns how many good tokens had it. */
uint32_t tokens_take_role(struct access_ask *a, struct bytes role);

#endif
