#ifndef KITH_GOSSIP_INTEREST_H
#define KITH_GOSSIP_INTEREST_H
/*
 * Tracks which nodes subscribe to which pub/sub topics. The replicated table `interest` has one row per node, with the
 * topic patterns of that node's subscribers. From this table each peer computes locally where a message has to go, so a
 * message need not involve peers without subscribers.
 *
 * A pattern that many nodes have is stored and matched once. The result for a topic is cached until a row or a member's
 * liveness changes. This peer's row follows its local subscribers. The first change is written immediately, and further
 * ones at most once a second. An unused pattern stays for INTEREST_LINGER, so that a returning subscriber causes no
 * change.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "lib/base/pattern.h"

#define INTEREST_PATTERNS_MAX   INTEREST_ROW_PATTERNS_MAX_ITEMS
#define INTEREST_WRITE_INTERVAL KITH_SEC       /* between writes of this peer's row */
#define INTEREST_LINGER         (5 * KITH_SEC) /* for a pattern without subscribers */
#define INTEREST_TOPICS_MAX     128            /* size of the LRU cache of results */

struct interest;

struct interest *interest_new(struct gossip_ctx *core);
void interest_free(struct interest *in);

/* Updates the index from a row of the table, which may be a tombstone. */
void interest_apply_row(struct interest *in, const struct row *row);
/* Call it when a member has died, left or returned. */
void interest_on_members_changed(struct interest *in);

/* Returns the other live peers that have a subscriber of the topic, sorted by id. *ret is valid until the next call
 * into this module. `topic` is the parsed form of `text`. */
size_t interest_find_peers(struct interest *in, struct bytes text, const struct topic *topic,
                           const struct ulid **ret);

/* Replaces the set of local patterns. Order and duplicates do not matter. More than INTEREST_PATTERNS_MAX are
 * advertised as `#`: this peer then receives all messages, and filters them for its subscribers. */
void interest_set_patterns(struct interest *in, struct turn *t, const struct bytes *patterns,
                           size_t n);

void interest_on_time(struct interest *in, struct turn *t);
kith_time interest_deadline(const struct interest *in);

#endif
