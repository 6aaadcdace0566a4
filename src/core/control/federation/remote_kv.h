#ifndef KITH_CONTROL_REMOTE_KV_H
#define KITH_CONTROL_REMOTE_KV_H
/*
 * Reads keys from the KV store of a remote cluster (`?dc=` in Consul's API). Each read is sent over the bridge (cluster
 * peering) and served from the remote gateway's local state. A key is returned only if the bridge exports it, no data
 * residency rule withholds it, and the requesting cluster's role may read it. The response does not reveal whether
 * other keys exist.
 */
#include "core/control/federation/remote_request.h"

#define REMOTE_KV_MAX     256u /* Concurrent reads. */
#define REMOTE_KV_TIMEOUT (3 * KITH_SEC)

struct remote_kv_task;

struct remote_kv { /* A zeroed struct is valid and empty. */
    struct remote_kv_task *tasks;
    uint32_t count;
    uint64_t last_request_id;
};

void remote_kv_deinit(struct remote_kv *r);

/* Handles a client's `read_remote_keys` request, for keys of a remote cluster. */
void remote_kv_start_read(struct bridges *b, struct key_store *store, struct context *c,
                          struct turn *t, const struct incoming *in, bool forwarded);
/* Handle a read request and a read response from the remote cluster. */
void remote_kv_on_request(const struct context *c, struct turn *t, const struct bridge_link *from,
                          struct bytes payload);
void remote_kv_on_response(struct bridges *b, struct turn *t, const struct bridge_link *from,
                           struct bytes payload);
/* Fails the reads that timed out. Returns the next deadline. */
kith_time remote_kv_reconcile(struct bridges *b, struct turn *t);

#endif
