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

/* shared: contents of rows held in common with other peers of this process and cluster (state.h), borrowed until
 * peer_free(); NULL: its own. */
struct peer *peer_new(struct contents *shared);
void peer_free(struct peer *p);

/* Appends to *ret, which the caller resets between steps. 0, or negative: an unexpected failure that is
 * only handed on. The first event must be EVENT_START, and no other may be. */
int peer_step(struct peer *p, const struct event *event, struct effects *ret);

/* When EVENT_TIME is wanted: monotonic, KITH_NEVER for not at all. It may lie in the past. */
kith_time peer_deadline(const struct peer *p);

/* For checkers and `kith-sim`: what this peer holds. Borrowed until the next step. */
const struct state *peer_state(const struct peer *p);
const struct members *peer_members(const struct peer *p);
const struct loads *peer_loads(const struct peer *p);
const struct journal *peer_journal(const struct peer *p);

#endif
