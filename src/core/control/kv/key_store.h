#ifndef KITH_CONTROL_KEY_STORE_H
#define KITH_CONTROL_KEY_STORE_H
/* The state of the cluster's Consul-style key-value store on this host: keys, locks, sessions and Paxos. The parts
 * depend on each other, so their functions take the whole struct. Start reading at kv_server.h. */
#include "core/control/kv/keyfeed.h"
#include "core/control/kv/kv_forward.h"
#include "core/control/kv/kv_server.h"
#include "core/control/kv/paxos/acceptor.h"
#include "core/control/kv/paxos/proposer.h"
#include "core/control/kv/paxos/voter_reconfig.h"
#include "core/control/kv/renewals.h"
#include "core/control/kv/sessions.h"

struct key_store { /* valid and empty when zeroed */
    struct kv_server server;
    struct keyfeed keyfeed;
    struct proposer proposer;
    struct voter_reconfig reconfig; /* changes of the voter set */
    struct acceptor acceptor;
    struct sessions sessions;
    struct renewals renewals;
    struct kv_forwards forwards; /* requests forwarded to other hosts */
};

#endif
