#ifndef KITH_PEER_PEER_H
#define KITH_PEER_PEER_H
/*
 * The state machine: layers 1 to 4 composed into one deterministic peer. Events go in, and effects come out.
 *
 * It makes no decisions. It checks a frame's envelope and sender, and passes each event to the part that owns it. It
 * lets the parts react to changed rows until nothing changes, collects the step's writes into one store batch, and
 * holds effects back until their batch is on disk (outbox.h).
 *
 * The same events give the same effects, bit for bit.
 *
 * It stores these local rows by name: `node/incarnation`, `ring/public`, `ring/secret`, `ring/issuer`,
 * `ring/certificate`, `cluster/id`. Those of control start with `host/`.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"

struct contents;
struct journal;
struct loads;
struct peer;

/* `shared` is a pool of row contents for the peers of one cluster in this process (state.h), borrowed until
 * peer_free(). With NULL the peer has its own. */
struct peer *peer_new(struct contents *shared);
void peer_free(struct peer *p);

/* Handles one event and appends its effects to *ret, which the caller resets between steps. Returns 0; negative
 * values are reserved for unexpected failures. The first event, and only the first, must be EVENT_START. */
int peer_step(struct peer *p, const struct event *event, struct effects *ret);

/* The monotonic time at which the next EVENT_TIME is due, or KITH_NEVER. It may be in the past. */
kith_time peer_deadline(const struct peer *p);

/* Read access for invariant checkers and `kith-sim`. The results are valid until the next step. */
const struct state *peer_state(const struct peer *p);
const struct members *peer_members(const struct peer *p);
const struct loads *peer_loads(const struct peer *p);
const struct journal *peer_journal(const struct peer *p);

#endif
