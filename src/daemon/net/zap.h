#ifndef KITH_SHELL_ZAP_H
#define KITH_SHELL_ZAP_H
/*
 * Answers libzmq's authentication requests (ZAP, RFC 27 of rfc.zeromq.org) in the peer's thread, the only one that
 * knows which keys are admitted.
 *
 * Domain ZAP_ROUTER accepts any key, which becomes the User-Id of its frames. Each frame is then authorized separately.
 * Domain ZAP_PUB accepts only admitted keys, because a PUB receives no frames to authorize. A newcomer connects to all
 * peers as soon as one has admitted it, often before the others learn of that. So the response for a key that is not
 * admitted is delayed briefly, which saves both sides a second handshake.
 *
 * libzmq keeps the pipes of a request, about 30 KiB, until its connection or the handler's socket closes. So the socket
 * is replaced after ZAP_QUIET_US without a request. The previous socket still answers for ZAP_DRAIN_US: libzmq does not
 * repeat a request, and a handshake without a response hangs for SOCKETS_HANDSHAKE_MS.
 */
#include "core/wire/codec.h"
#include "daemon/pollset.h"
#include "lib/base/time.h"

#define ZAP_ROUTER "router"
#define ZAP_PUB    "pub"

#define ZAP_TIMEOUT_US  KITH_SEC /* libzmq itself gives up after SOCKETS_HANDSHAKE_MS */
#define ZAP_WAITING_MAX 64       /* delayed requests; further ones are refused immediately */
#define ZAP_QUIET_US    (2 * KITH_SEC)
#define ZAP_DRAIN_US    (250 * KITH_MS)

struct zap;

/* Called for each connection that is refused. */
typedef void zap_refused_fn(void *arg, const char *address, const char *why);

/* The handler adds its sockets to `set`, which has to outlive it. */
struct zap *zap_new(void *ctx, struct pollset *set, zap_refused_fn *refused, void *arg);
void zap_free(struct zap *z);

/* Call it after each wait on the set. It answers new requests, and refuses those that waited for ZAP_TIMEOUT_US. */
void zap_process(struct zap *z, kith_time now_us);
kith_time zap_deadline(const struct zap *z);

/* Admits or revokes a key, and accepts the delayed requests of a newly admitted key. Returns true if the key's
 * status changed. */
bool zap_admit(struct zap *z, const struct key32 *key, bool on);

/* The key in a User-Id, zero when there is none. */
struct key32 zap_parse_user_id(const char *user_id);

#endif
