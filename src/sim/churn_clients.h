#ifndef KITH_SIM_CHURN_CLIENTS_H
#define KITH_SIM_CHURN_CLIENTS_H
/*
 * One client for each host. They outlive its daemon, and check every answer:
 *
 *     counter   each counts one key up by compare-and-set. No number is acknowledged twice, or after a higher one
 *     lock      no client gets the lock while another may rely on it: until one TTL after that one sent its last
 *               successful renewal. No renewal succeeds that was sent after the lock passed on
 *     plain     they write and delete a few keys, further apart than the clocks differ. After every step, no host shows
 *               a value older than a write or delete that it acknowledged. In the end none shows one older than any
 *               that was acknowledged by a host that kept its data
 */
#include "sim/site.h"

struct churn_clients;

struct churn_clients *churn_clients_new(struct site_world *w, kith_time from_us);
void churn_clients_free(struct churn_clients *all);

/* SIM_CLIENT. */
void churn_clients_act(struct churn_clients *all, uint32_t host, kith_time now_us);
void churn_clients_reply(struct churn_clients *all, uint64_t route, struct bytes frame,
                         kith_time now_us);
/* A request whose answer is ignored. It is dropped if the host's daemon does not work. */
void churn_clients_command(struct churn_clients *all, uint32_t host, enum wire_kind kind,
                           const void *request, kith_time now_us);

void churn_clients_step(struct churn_clients *all, uint32_t host, const struct effects *effects,
                        kith_time now_us);
void churn_clients_lost_data(struct churn_clients *all, uint32_t host);

/* From now on each client counts up once more, and then rests. */
void churn_clients_heal(struct churn_clients *all);
bool churn_clients_succeeded(const struct churn_clients *all, struct buf *why);
void churn_clients_final(struct churn_clients *all, kith_time now_us);

#endif
