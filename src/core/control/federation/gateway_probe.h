#ifndef KITH_CONTROL_GATEWAY_PROBE_H
#define KITH_CONTROL_GATEWAY_PROBE_H
/*
 * Handles `kith host probe @eu`, a connectivity test between the gateway hosts of two peered (bridged) clusters. This
 * host opens a TCP connection to each remote gateway, and requests the reverse test from the remote cluster. While the
 * bridge is down, only the outbound results are reported.
 */
#include "core/control/federation/remote_request.h"

#define GATEWAY_PROBE_MAX             16u /* Concurrent probes. */
#define GATEWAY_PROBE_CONNECT_TIMEOUT (1000 * KITH_MS)
#define GATEWAY_PROBE_TIMEOUT         (3 * KITH_SEC) /* For the whole probe. */

struct gateway_probe_task;

struct gateway_probes { /* A zeroed struct is valid and empty. */
    struct gateway_probe_task *tasks;
    uint32_t count;
    uint64_t last_check_offset;
};

void gateway_probe_deinit(struct gateway_probes *p);

/* Handles a probe_bridge request. */
void gateway_probe_start(struct bridges *b, struct key_store *store, struct context *c,
                         struct turn *t, const struct incoming *in, bool forwarded);
/* Handle the remote cluster's request for a probe, and its response to this host's request. */
void gateway_probe_on_request(struct bridges *b, struct context *c, struct turn *t,
                              const struct bridge_link *from, struct bytes payload);
void gateway_probe_on_response(struct bridges *b, struct turn *t, const struct bridge_link *from,
                               struct bytes payload);
/* Handles a check result. Returns false if it belongs to another module. */
bool gateway_probe_on_check_result(struct gateway_probes *p, const struct event_checked *e);
/* Responds to the probes that completed or timed out. Returns the next deadline. */
kith_time gateway_probe_reconcile(struct bridges *b, struct turn *t);

#endif
