#ifndef KITH_CONTROL_AUTHORIZE_H
#define KITH_CONTROL_AUTHORIZE_H
/*
 * Authorizes every client request, whether it arrives by the daemon's socket, CURVE or HTTP. It identifies the caller
 * (a key, the socket's owner, or the token of a `bearing`), finds the required permissions (required_permissions.h),
 * checks them (core/auth/authority.h), and enforces the quotas of its roles (quotas.h). Forwarded requests are not
 * checked again: hosts trust each other.
 *
 * After this check, the holder of a token counts as an operator with the token's name.
 *
 * door_decided() is called for every permitted change, before it is made and in the same step, and for every refusal,
 * including those that HTTP decided. It writes to the audit log (recording.h).
 */
#include "core/control/access/bus_holders.h"
#include "core/control/access/recording.h"
#include "core/control/access/subscriptions.h"
#include "core/state/turn.h"

#define AUTHORIZER_QUIET KITH_MIN /* between two lines of the log about tokens that are not good */

struct control;
struct row;

struct authorizer { /* a zeroed one is valid */
    struct authority_subject
        *who;                 /* of the request under way; owned, there from the first one on */
    struct envelope envelope; /* of the request in a bearing */
    struct subscriptions subscriptions;
    struct bus_holders bus;
    bool suspends; /* tokens of some instances (lost_tokens.h) */
    struct recording recording;
    kith_time quiet_us; /* until when nothing is logged */
    uint64_t unlogged;  /* bad tokens since the last line */
};

void authorizer_deinit(struct authorizer *d);
/* Takes in the rows that were stored. */
void authorizer_start(struct control *c, const struct turn *t);
/* A row of the rolebook has changed. */
void authorizer_row(struct control *c, const struct turn *t, const struct row *row);

#endif
