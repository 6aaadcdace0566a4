#ifndef KITH_CONTROL_EXPIRING_TOKENS_H
#define KITH_CONTROL_EXPIRING_TOKENS_H
/* Finds the API tokens that somebody has to replace soon. Those of a sign-in are meant to expire, and so are those that
 * were made for a day or less. */
#include "core/state/state.h"
#include "core/wire/gen/access.h"

#define TOKEN_WARNING_MS     (14 * INT64_C(86400000))
#define TOKEN_SHORT_LIVED_MS (25 * INT64_C(3600000))
#define EXPIRING_TOKENS_MAX  32u

struct expiring_tokens {
    struct token_row items[EXPIRING_TOKENS_MAX]; /* those that expire first, in that order */
    uint32_t count;
    uint32_t omitted;
};

/* Lists the tokens that are valid now, but not after TOKEN_WARNING_MS, and that were made for more than `lifetime_ms`.
 * Allocates in `mem`. */
void expiring_tokens_list(struct expiring_tokens *ret, const struct state *state, int64_t now_ms,
                          int64_t lifetime_ms, struct arena *mem);

#endif
