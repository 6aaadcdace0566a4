#ifndef KITH_SIM_ALERTS_H
#define KITH_SIM_ALERTS_H
/*
 * An alert storm: hosts whose history reports SIM_ALERTS_PER_HOST metrics that are too high, and a receiver that every
 * host can reach. No host may send it an alert that another host has sent, unless the two are partitioned from each
 * other. At the end the maximum number of alerts must be stored, and the rest counted.
 */
#include "core/wire/gen/alert.h"
#include "sim/site.h"

#define SIM_ALERTS_PER_HOST 1250u

struct sim_alerts;

struct sim_alerts *sim_alerts_new(uint32_t hosts);
void sim_alerts_free(struct sim_alerts *a);

/* From now on, this host's metrics exceed the rule's threshold. */
void sim_alerts_flood(struct sim_alerts *a, uint32_t host);
/* Returns true, with an EVENT_MEASURE in *ret, if the host's next measurement is due. */
bool sim_alerts_measure(struct sim_alerts *a, uint32_t host, kith_time now_us, struct event *ret);
/* Checks a host's notification to the receiver, and schedules the response (SIM_NOTIFIED). */
void sim_alerts_on_notify(struct site_world *w, uint32_t host, uint32_t run,
                          const struct effect_notify *e, kith_time now_us);
/* Runs the final checks. Call after convergence. */
void sim_alerts_check_final(struct site_world *w, kith_time now_us);

/* Returns the request that sets the rule and the receiver, in `mem`. */
struct put_alert_rules sim_alerts_make_rules(struct arena *mem);

#endif
