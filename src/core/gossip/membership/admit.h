#ifndef KITH_GOSSIP_ADMIT_H
#define KITH_GOSSIP_ADMIT_H
/*
 * Authenticates the sender of a frame, and admits new keys.
 *
 * Admission rows map each CURVE key to a node, operator or client. A frame's sender is the id for which its key was
 * admitted. From a key that is not admitted, only `hello` and `ring_news` are read, at a limited rate. Frames on this
 * peer's outgoing connections carry no key. The other end has proved that it holds the ring's secret, so it is a
 * member; on a SUB it must be the member whose PUB was connected to. With `insecure` the sender in the envelope is
 * trusted.
 *
 * The response to a valid hello has an admission row (stored on disk first), the ring's secret key for nodes, and the
 * rows of members, verdicts and admissions. Every frame passes authority_sends() here. core/control/access/authorize.h
 * then checks what a client's roles allow.
 */
#include "core/gossip/common/core.h"
#include "core/gossip/membership/rotated.h"
#include "core/pki/certificate.h"
#include "lib/base/token_bucket.h"

/* Hellos read a second, and at once after a quiet time: of one key, and in all. A hello that is not
 * known costs 0.15 ms of signature checks, so this is at most 1.5 % of a core. */
#define ADMIT_HELLOS_KEY       1
#define ADMIT_HELLOS_KEY_BURST 5
#define ADMIT_HELLOS_ALL       100
#define ADMIT_HELLOS_ALL_BURST 200

/* A key that is not known may be news that has not come yet: its acceptor was let in by another peer just
 * now. It is named when it is still unknown after this time; refused it is at once. */
#define ADMIT_NEWS_TAKES  (3 * KITH_SEC)
#define ADMIT_UNKNOWN_MAX 64

struct admit;

/* Both are borrowed. */
struct admit *admit_new(struct core *core, const struct rotated *rotated);
void admit_free(struct admit *a);

/* What certificates are checked against, and what is handed to those let in. */
void admit_trust(struct admit *a, const struct ulid *cluster, const struct key32 *issuer);
void admit_ring(struct admit *a, const struct key32 *ring_public, const struct key32 *ring_secret);

/* Both, for other clusters to see; borrowed, and kept as they are. */
const struct ring_keys *admit_ring_keys(struct admit *a);

/* Writes its own admission row if there is none. */
void admit_self(struct admit *a, struct turn *t, const struct admission_row *row);
/* An admission row: loaded at start, or changed. */
void admit_row(struct admit *a, struct turn *t, const struct row *row);
/* Revokes the keys of a member. */
void admit_revoke(struct admit *a, struct turn *t, const struct ulid *id);

/* As gossip_identify(). `publisher`: on SOCKET_SUB, whose PUB the frame came from; NULL: unknown. */
bool admit_identify(struct admit *a, struct turn *t, const struct event_frame *frame,
                    const struct envelope *envelope, const struct ulid *publisher,
                    struct principal *ret);

void admit_time(struct admit *a, struct turn *t);
kith_time admit_deadline(const struct admit *a);

/* hello. False: another kind. The frame is the one that was identified last. */
bool admit_receive(struct admit *a, struct turn *t, const struct incoming *in);

#endif
