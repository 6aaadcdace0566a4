#ifndef KITH_SIM_IO_SIM_LATENCY_H
#define KITH_SIM_IO_SIM_LATENCY_H
/*
 * Round-trip times between 490 PlanetLab hosts (uofa-rzhu3/NetLatency-Data, MIT), which are not part of this
 * repository. The file latency/PlanetLabData_1.gz has a line for each host, with its times to all hosts in ms. The
 * table is not quite symmetric, and each direction keeps its own value.
 */
#include "sim/net.h"

struct sim_latency {
    struct net_map map;
    uint32_t *rtt_us;
};

/* Reads the file below `data_directory`. Returns 0, or 1 after reporting on stderr that it is missing or invalid. */
int sim_latency_load(struct sim_latency *ret, const char *data_directory);
void sim_latency_deinit(struct sim_latency *l);

#endif
