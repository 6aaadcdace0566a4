#ifndef KITH_CONSUL_KEYS_H
#define KITH_CONSUL_KEYS_H
/*
 * Shared by /v1/kv, /v1/session and /v1/txn: the JSON of keys, and the requests about them to the peer (the daemon's
 * state machine). A session's ID is its ULID written as a UUID. Source: Consul's API documentation, 1.15.
 */
#include "api/http/exchange.h"

/* Rejects unsupported scope parameters, overlong keys, and requests that arrive before the key cache is ready.
 * Returns 0, or 1 after setting an error response. */
int consul_validate_kv_request(struct exchange *x);

/* Parses "01234567-89ab-cdef-0123-456789abcdef". Returns 1 on error. */
int consul_read_uuid(struct bytes text, struct ulid *ret);

/* Writes a key as JSON. Value is base64, or null if it is empty or `with_value` is false. */
void consul_write_key(struct buf *out, const struct key_info *k, bool with_value);

/* Sends the operations to the peer. */
void consul_keys_send(struct exchange *x, const struct key_op *ops, uint32_t n,
                      exchange_reply_fn *on_reply);
/* Decodes the peer's reply into the exchange's arena. Returns 0, or 1 after setting an error response. */
int consul_keys_decode_reply(struct exchange *x, enum wire_kind kind, struct bytes payload,
                             struct keys_changed *ret);

#endif
