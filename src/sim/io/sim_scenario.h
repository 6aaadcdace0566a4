#ifndef KITH_SIM_IO_SIM_SCENARIO_H
#define KITH_SIM_IO_SIM_SCENARIO_H
/*
 * kith-sim --scenario FILE: reads the file and the service files that it names.
 */
#include "sim/world.h"

struct sim_scenario { /* all zeros means no scenario */
    bool loaded;
    struct arena mem;
    struct scenario scenario;
    struct world_apply *applies;
};

/* Returns 0, or 1 after printing the errors to stderr. */
int sim_scenario_load(struct sim_scenario *s, const char *path);
void sim_scenario_deinit(struct sim_scenario *s);

/* Applies the scenario to the options, keeping peers, duration and seed if they are set. They borrow from `s`. */
void sim_scenario_apply(const struct sim_scenario *s, struct world_options *options);

#endif
