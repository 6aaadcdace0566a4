#ifndef KITH_BUS_NATS_INBOX_H
#define KITH_BUS_NATS_INBOX_H
/*
 * The reply subjects of one connection: _INBOX.USER.RANDOM.TOKEN.SEAL.
 *
 * A server lets a service reply to the requests that it received, but drops those permissions whenever it reloads its
 * accounts. So the reply to a call goes to _INBOX.USER.RANDOM.TOKEN.SEAL.FUNCTION, where the function's workers may
 * always publish (BUS_REPLY). They may also publish anywhere in the inbox of a service or token that can call them. The
 * seal, a keyed hash of token and function, keeps a worker that has seen one subject from replying to other requests.
 */
#include "lib/base/bytes.h"

struct nats_inbox {
    /* The inbox's prefix, a fixed subject for messages that are not replies, and the last reply subject built. */
    char name[96], delivery[128], reply[320];
    uint8_t key[16];
};

void nats_inbox_init(struct nats_inbox *in, struct bytes user);
/* Returns the reply subject for a token, valid until the next call. `function` is empty unless the request is an RPC
 * call. */
struct bytes nats_inbox_reply(struct nats_inbox *in, uint64_t token, struct bytes function);
/* Extracts the token. Returns false if the subject did not come from nats_inbox_reply(). */
bool nats_inbox_parse_token(const struct nats_inbox *in, struct bytes subject, uint64_t *ret);

#endif
