#ifndef KITH_CONTROL_KEY_STORE_H
#define KITH_CONTROL_KEY_STORE_H
/* The state of the cluster's Consul-style key-value store on this host: keys, locks, sessions and Paxos. The parts
 * depend on each other, so their functions take the whole struct. Start reading at kv_server.h. */
#include "core/control/kv/control_keys.h"
#include "core/control/kv/forwarding.h"
#include "core/control/kv/keyfeed.h"
#include "core/control/kv/paxos/acceptor.h"
#include "core/control/kv/paxos/proposer.h"
#include "core/control/kv/paxos/voting.h"
#include "core/control/kv/renewals.h"
#include "core/control/kv/sessions.h"

struct key_store { /* valid and empty when zeroed */
    struct control_keys keys;
    struct keyfeed keyfeed;
    struct proposer proposer;
    struct voting voting; /* changes of the voter set */
    struct acceptor acceptor;
    struct sessions sessions;
    struct renewals renewals;
    struct forwardings forwardings; /* requests forwarded to other hosts */
};

#endif
