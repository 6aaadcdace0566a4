#ifndef KITH_GOSSIP_ADMIT_H
#define KITH_GOSSIP_ADMIT_H
/*
 * Authenticates the sender of a frame, and admits new keys. Connections use CURVE, ZeroMQ's public-key encryption. All
 * members listen with one shared key pair, the ring key. A new host or client asks for admission with a `hello` message
 * that carries its certificate.
 *
 * Replicated admission rows map each CURVE key to a node, operator or client. A frame's sender is the id for which its
 * key was admitted. From a key that is not admitted, only `hello` and `rotation_notice` (a key rotation) are read, at a
 * limited rate, as well as requests with a bearer token. Frames on this peer's outgoing connections carry no key. The
 * other end has proved that it holds the ring's secret, so it is a member; on a SUB socket it must be the member whose
 * PUB was connected to. With `insecure` the sender in the envelope is trusted.
 *
 * The response to a valid hello has an admission row (stored on disk first), the ring's secret key for nodes, and the
 * rows of members, verdicts (declarations that a member is dead) and admissions. Every frame passes
 * authority_may_send() here. core/control/access/authorize.h then checks what a client's roles allow.
 */
#include "core/gossip/common/gossip_ctx.h"
#include "core/gossip/membership/peer_keyring.h"
#include "core/pki/certificate.h"
#include "lib/base/token_bucket.h"

/* Token buckets for hellos, per key and in total: the rate per second, and the burst. A new hello costs 0.15 ms of
 * signature checks, so this is at most 1.5 % of a core. */
#define ADMIT_HELLOS_KEY       1
#define ADMIT_HELLOS_KEY_BURST 5
#define ADMIT_HELLOS_ALL       100
#define ADMIT_HELLOS_ALL_BURST 200

/* Another peer may have just admitted an unknown key, with the admission row still in flight. Frames with such a key
 * are refused immediately, but logged only if the key is still unknown after this delay. */
#define ADMIT_LOG_DELAY   (3 * KITH_SEC)
#define ADMIT_UNKNOWN_MAX 64

struct admit;

/* Both arguments are borrowed. */
struct admit *admit_new(struct gossip_ctx *core, const struct peer_keyring *keyring);
void admit_free(struct admit *a);

/* Sets the cluster id and issuer that certificates are verified against. */
void admit_set_issuer(struct admit *a, const struct ulid *cluster, const struct key32 *issuer);
/* Sets the original ring key: the CURVE key pair that all members share. Its secret is sent to admitted nodes. */
void admit_set_ring(struct admit *a, const struct key32 *ring_public,
                    const struct key32 *ring_secret);

/* Returns the issuer and the ring's keys, for connections to other clusters. `a` owns the result. */
const struct ring_keys *admit_ring_keys(struct admit *a);

/* Writes this peer's own admission row if there is none. */
void admit_self(struct admit *a, struct turn *t, const struct admission_row *row);
/* Updates the key index from an admission row that was loaded at startup or has changed. */
void admit_apply_row(struct admit *a, struct turn *t, const struct row *row);
/* Revokes the keys of a member. */
void admit_revoke(struct admit *a, struct turn *t, const struct ulid *id);

/* Implements gossip_authenticate(). On SOCKET_SUB, `publisher` is the member whose PUB sent the frame, or NULL if
 * unknown. */
bool admit_authenticate(struct admit *a, struct turn *t, const struct event_frame *frame,
                        const struct envelope *envelope, const struct ulid *publisher,
                        struct principal *ret);

void admit_on_time(struct admit *a, struct turn *t);
kith_time admit_deadline(const struct admit *a);

/* Handles a hello, which must be the frame last passed to admit_authenticate(). Returns false for other message
 * kinds. */
bool admit_receive(struct admit *a, struct turn *t, const struct incoming *in);

#endif
