#ifndef KITH_CMD_NATS_INBOX_H
#define KITH_CMD_NATS_INBOX_H
/*
 * The subjects that answers to one connection come to: _INBOX.USER.RANDOM.TOKEN.
 *
 * A server lets a service answer what it was asked, but forgets those permissions whenever it reads its accounts again.
 * So the answer to a call comes to _INBOX.USER.RANDOM.TOKEN.SEAL.FUNCTION, where its workers may always publish
 * (BUS_ANSWER). The seal, a keyed hash of token and function, keeps a worker from answering other requests that way.
 */
#include "base/bytes.h"

struct nats_inbox {
    char name[96], chunks[128], reply[320];
    uint8_t key[16];
};

void nats_inbox_init(struct nats_inbox *in, struct bytes user);
/* `function`: empty for what is no call. Valid until the next one is asked for. */
struct bytes nats_inbox_reply(struct nats_inbox *in, uint64_t token, struct bytes function);
/* False: it is no subject that nats_inbox_reply() gave. */
bool nats_inbox_token(const struct nats_inbox *in, struct bytes subject, uint64_t *ret);

#endif
