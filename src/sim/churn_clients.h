#ifndef KITH_SIM_CHURN_CLIENTS_H
#define KITH_SIM_CHURN_CLIENTS_H
/*
 * One client for each host. Clients outlive their host's daemon, and check every response.
 *
 * Counter: each client increments one key by compare-and-set. No number may be acknowledged twice, or after a higher
 * one.
 *
 * Lock: no client may get the lock while another can rely on it, which is until one TTL after the holder sent its last
 * successful renewal. A renewal that was sent after the lock changed hands must fail.
 *
 * Plain writes: clients write and delete a few keys, at intervals above the clock skew. After every step, no host may
 * show a value older than a write or delete that it acknowledged. At the end, no value may be older than any that was
 * acknowledged by a host that kept its data.
 */
#include "sim/site.h"

struct churn_clients;

struct churn_clients *churn_clients_new(struct site_world *w, kith_time from_us);
void churn_clients_free(struct churn_clients *all);

/* Handles SIM_CLIENT: runs the next action of the host's client. */
void churn_clients_act(struct churn_clients *all, uint32_t host, kith_time now_us);
void churn_clients_on_reply(struct churn_clients *all, uint64_t route, struct bytes frame,
                            kith_time now_us);
/* Sends a request whose response is ignored. It is dropped if the host's daemon is not working. */
void churn_clients_send(struct churn_clients *all, uint32_t host, enum wire_kind kind,
                        const void *request, kith_time now_us);

void churn_clients_on_step(struct churn_clients *all, uint32_t host, const struct effects *effects,
                           kith_time now_us);
void churn_clients_on_data_lost(struct churn_clients *all, uint32_t host);

/* From now on, each client increments the counter once more and then stops. */
void churn_clients_heal(struct churn_clients *all);
bool churn_clients_have_recovered(const struct churn_clients *all, struct buf *why);
void churn_clients_check_final(struct churn_clients *all, kith_time now_us);

#endif
