#include "api/ui/tickets.h"

static bool equal_constant_time(const struct key32 *a, const struct key32 *b)
{
    unsigned differ = 0;

    for (size_t i = 0; i < sizeof(a->b); i++)
        differ |= a->b[i] ^ b->b[i];
    return !differ;
}

static struct ticket *choose_slot(struct tickets *all, const struct key32 *token_hash)
{
    struct ticket *oldest = all->items;

    for (struct ticket *t = all->items; t < all->items + TICKETS_MAX; t++) {
        if (equal_constant_time(&t->token_hash, token_hash))
            return t;
        if (t->until_us < oldest->until_us)
            oldest = t;
    }
    return oldest;
}

void tickets_add(struct tickets *all, const struct key32 *secret, const struct key32 *token_hash,
                 kith_time now_us)
{
    *choose_slot(all, token_hash) = (struct ticket){*secret, *token_hash, now_us + TICKET_US};
}

bool tickets_redeem(struct tickets *all, struct key32 *ret_token_hash, const struct key32 *secret,
                    kith_time now_us)
{
    for (struct ticket *t = all->items; t < all->items + TICKETS_MAX; t++) {
        if (now_us < t->until_us && equal_constant_time(&t->secret, secret)) {
            *ret_token_hash = t->token_hash;
            *t = (struct ticket){0};
            return true;
        }
    }
    return false;
}
