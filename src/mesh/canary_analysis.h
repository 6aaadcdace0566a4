#ifndef KITH_MESH_ARMS_H
#define KITH_MESH_ARMS_H
/*
 * Whether callers do worse with one version of a service than with the one beside it, and not by chance: they are asked
 * after each few requests for hours, so whatever chance can do once in a while it does.
 *
 *   much worse   more than twice the other's share of errors and ARM_ERRORS_PPM
 *   for certain  ARM_ERRORS or more, and the difference of both shares is ARM_SURE standard deviations of what two such
 *                samples of the same differ by
 *
 * Of few requests that takes many errors, such as all of 5; of hundreds less than a tenth will do.
 */
#include "mesh/mesh.h"

#define ARM_REQUESTS   20u /* too few to say what is usual */
#define ARM_ERRORS     5u
#define ARM_ERRORS_PPM 50000u
#define ARM_SURE       6u
#define ARM_KEPT       200u

uint64_t arm_errors_ppm(const struct mesh_arm *arm);
/* Where `beside` has too few requests it is taken to have had ARM_REQUESTS. */
bool arm_fails(const struct mesh_arm *arm, const struct mesh_arm *beside);
/* A window is over: what was before counts half, but where that would leave less than ARM_KEPT. */
void arm_fade(struct mesh_arm *arm);

#endif
