#ifndef KITH_SIM_CONVERGE_H
#define KITH_SIM_CONVERGE_H
/*
 * Checks that the cluster has converged: every host sees all others as alive, all have the same rows, every service is
 * healthy and at its count, and exactly the required processes run.
 */
#include "sim/site.h"

/* If the cluster has not converged, returns false with a one-line reason in *ret_why. */
bool converge_check(struct site_world *w, struct buf *ret_why);

#endif
