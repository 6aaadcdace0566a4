#ifndef KITH_MESH_TRIALS_H
#define KITH_MESH_TRIALS_H
/*
 * Trials of a service (`traffic:`): a share of its requests goes to another version. One that does badly beside the
 * others is withdrawn on this host, and gets nothing until `traffic:` says something else:
 *
 *   errors    many more than the others (canary_analysis.h)
 *   latency   on average more than TRIAL_SLOWER times the others' and TRIAL_SLOWER_US, of TRIAL_REQUESTS or more, where
 *             none counts for more than TRIAL_SLOWEST times what is typical
 */
#include "mesh/requests.h"

#define TRIAL_REQUESTS  20u
#define TRIAL_SLOWER    3u
#define TRIAL_SLOWER_US 10000u
#define TRIAL_SLOWEST   10u

void trials_note(struct mesh_service *s, const struct request *r);
void trials_judge(struct mesh_service *s);
/* The first one had enough requests to be judged, and was not withdrawn. */
bool trials_does_well(const struct mesh_service *s);
/* A window is over (canary_analysis.h). */
void trials_fade(struct mesh_service *s);

#endif
