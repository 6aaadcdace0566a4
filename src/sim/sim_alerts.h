#ifndef KITH_SIM_ALERTS_H
#define KITH_SIM_ALERTS_H
/*
 * An alert storm: hosts whose history reports SIM_ALERTS_EACH metrics that are too high, and a receiver that every host
 * can reach. No host may send it an alert that another host has sent, unless the two are partitioned from each other.
 * At the end the maximum number of alerts must be stored, and the rest counted.
 */
#include "core/wire/gen/alert.h"
#include "sim/site.h"

#define SIM_ALERTS_EACH 1250u

struct sim_alerts;

struct sim_alerts *sim_alerts_new(uint32_t hosts);
void sim_alerts_free(struct sim_alerts *a);

/* From now on this host's figures are too high. */
void sim_alerts_flood(struct sim_alerts *a, uint32_t host);
/* True: it is time for a step of its history, which *ret is. */
bool sim_alerts_measure(struct sim_alerts *a, uint32_t host, kith_time now_us, struct event *ret);
/* A host tells the receiver, which answers (SIM_NOTIFIED). */
void sim_alerts_told(struct site_world *w, uint32_t host, uint32_t run,
                     const struct effect_notify *e, kith_time now_us);
/* All has healed for a while. */
void sim_alerts_final(struct site_world *w, kith_time now_us);

/* The rule, and the receiver. In mem. */
struct put_alert_rules sim_alerts_rules(struct arena *mem);

#endif
