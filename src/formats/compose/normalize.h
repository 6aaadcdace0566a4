#ifndef KITH_COMPOSE_NORMALIZE_H
#define KITH_COMPOSE_NORMALIZE_H
/*
 * Completes the merged model: selects services by profile, reads env_file and label_file, fills in defaults and
 * implicit dependencies, names the resources, and drops those that no service uses. It also checks that every reference
 * resolves and that `depends_on` has no cycle.
 */
#include "formats/compose/project.h"

#define COMPOSE_MAX_SERVICES 512u

/* `profiles` lists the active profiles; "*" activates all. `services` is as in struct compose_options. */
void normalize_project(struct compose_context *c, struct compose_project *project,
                       const struct tree *profiles, struct compose_list services);

#endif
