#ifndef KITH_CONTROL_DOOR_H
#define KITH_CONTROL_DOOR_H
/*
 * Every request of a client passes here before any part sees it, whether it came by the daemon's socket, by CURVE or
 * by HTTP: who is it (a key, the socket's owner, or the token of a `bearing`), what does it need
 * (required_permissions.h), may it (auth/authority.h), and is it within the limits of its roles (quotas.h)? What a peer
 * hands on to another one is not asked about again: members trust each other.
 *
 * To the parts behind the door the holder of a token is an operator of the token's name.
 *
 * door_decided() hears of every change that is let through, before it is done and in the same step, and of every
 * refusal, also of those that HTTP has decided by itself. It tells the audit log (recording.h).
 */
#include "control/access/bus_holders.h"
#include "control/access/recording.h"
#include "control/access/subscriptions.h"
#include "state/turn.h"

#define DOOR_QUIET KITH_MIN /* between two lines of the log about tokens that are not good */

struct control;
struct row;

struct door { /* a zeroed one is valid */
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

void door_deinit(struct door *d);
/* Takes in the rows that were stored. */
void door_start(struct control *c, const struct turn *t);
/* A row of the rolebook has changed. */
void door_row(struct control *c, const struct turn *t, const struct row *row);

#endif
