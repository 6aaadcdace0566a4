#ifndef KITH_BUS_HOLDER_H
#define KITH_BUS_HOLDER_H
/*
 * Authorizes message bus commands for clients with a token. Before a command acts, it notifies the peer, which either
 * refuses it with the deciding rule, or makes the servers allow it (core/control/access/bus_holders.h). Without a token
 * these functions do nothing.
 */
#include "core/auth/authority.h"
#include "core/wire/gen/audit.h"
#include "core/wire/gen/client.h"

#include <jansson.h>

struct bus_link;
struct connection;

struct bus_holder { /* zeroed: it has no token */
    bool is;
    struct access_rule
        need; /* the last one that was allowed; its name is `name`. Right 0: none yet */
    uint8_t name[ACCESS_OBJECT_NAME_MAX];
    char edition[BUS_EDITION_MAX + 1]; /* of its rights, that the server was last found to have */
};

struct bus_purpose {             /* zeroed: it needs `run` on everything */
    bool limited;                /* it names its subjects and streams later */
    const char *stream;          /* the stream or queue that it is going to change, or NULL */
    enum bus_change_kind change; /* of that */
};

/* The key for the first connection. NULL: the error has been reported, and *ret_status is the exit status. */
const struct bus *bus_holder_first_key(struct connection *conn, const struct bus_purpose *purpose,
                                       int *ret_status);
/* Its key, for what it needed last. NULL: there is none now; *ret_refused: nor later, which has been said. */
const struct bus *bus_holder_key(struct connection *conn, const struct bus_holder *h,
                                 bool *ret_refused);

/* Before it publishes to a subject, also one of JetStream. An exit status; KITH_FAILED has been said. It may wait, and
 * drops messages that come meanwhile. */
int bus_need_subject(struct bus_link *b, struct bytes subject);
/* The same for all functions of a request of `kith call many`. */
int bus_need_calls(struct bus_link *b, const json_t *request);
/* For what one can do without: whether it would be allowed. It says nothing but that the peer cannot be asked. */
bool bus_may(struct bus_link *b, enum access_right right, struct access_object on);

#endif
