#ifndef KITH_SIM_SCRIPT_H
#define KITH_SIM_SCRIPT_H
/* The faults of a scenario file (formats/spec/scenario.h). Each is one action, and lasts until another action ends
 * it. */
#include "formats/spec/scenario.h"
#include "sim/site.h"

/* Returns one flag per host, set for the selected ones. The caller frees it with mem_free(). */
bool *script_pick_hosts(struct rng *rng, uint32_t hosts, const struct scenario_peers *peers);

void script_on_pause(struct site_world *w, const struct sim_item *item); /* SIM_PAUSE */
/* SIM_BOUNCE: kills a daemon that restarts shortly afterwards. */
void script_on_bounce(struct site_world *w, const struct sim_item *item);
void script_run_fault(struct site_world *w, const struct scenario_fault *f, kith_time now_us);

#endif
