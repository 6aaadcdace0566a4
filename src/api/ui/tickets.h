#ifndef KITH_UI_TICKETS_H
#define KITH_UI_TICKETS_H
/*
 * A ticket stands for an API token in a sign-in link. Browsers record links in their history, so a ticket works only
 * once, and only for TICKET_US. Pure.
 */
#include "core/wire/value.h"
#include "lib/base/time.h"

#define TICKET_US   (2 * KITH_MIN)
#define TICKETS_MAX 32u

struct ticket {
    struct key32 secret, token_hash;
    kith_time until_us;
};

struct tickets { /* valid and empty when zeroed */
    struct ticket items[TICKETS_MAX];
};

/* Replaces the token's earlier ticket, so that one token cannot displace those of others, or else the oldest one. */
void tickets_add(struct tickets *all, const struct key32 *secret, const struct key32 *token_hash,
                 kith_time now_us);
/* Returns false if the ticket is unknown, used or expired. */
bool tickets_redeem(struct tickets *all, struct key32 *ret_token_hash, const struct key32 *secret,
                    kith_time now_us);

#endif
