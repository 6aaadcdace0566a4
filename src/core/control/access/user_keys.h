#ifndef KITH_CONTROL_USER_KEYS_H
#define KITH_CONTROL_USER_KEYS_H
/*
 * Lists and revokes the keys of people and applications. Every host marks the admissions and API tokens that a
 * revocation covers (core/state/revoked_keys.h), so authentication reads only these marks, as earlier versions do.
 *
 * A recovery covers all earlier keys and API tokens: the holder of the lost directory could have created any of them.
 */
#include "core/control/access/access_requests.h"

/* Request handlers. `request` is the decoded message. */
void user_keys_get(struct access_call *a, const void *request);
void user_keys_revoke(struct access_call *a, const void *request);

/* The creator of a token that this request creates. It borrows from the request. */
struct token_creator user_keys_identify_creator(const struct access_call *a);
/* Call it after a change of admissions, tokens, revocations or rotations. Returns a number that changes with each
 * revocation and recovery, and is 0 before the first. */
uint32_t user_keys_enforce(struct context *c, struct turn *t);

#endif
