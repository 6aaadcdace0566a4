#ifndef KITH_COMPOSE_TRAEFIK_H
#define KITH_COMPOSE_TRAEFIK_H
/*
 * Rewrites a project that has `x-kith: {traefik: ...}`: the labels of Traefik 2 and 3 become each service's
 * `x-kith.ingress`, and the Traefik service is removed. The routes are then validated like those that a user wrote, and
 * `kith compose config` shows them.
 *
 *     traefik_static.c       the setting, and Traefik's flags, variables or configuration file
 *     traefik_files.c        finds and reads that file, and those of the file provider
 *     traefik.c              collects the labels, and edits the project
 *     traefik_routers.c      a router's rule (traefik_rule.h), entry points and backend
 *     traefik_middlewares.c  its middlewares, as keys of a route
 *     traefik_routes.c       merges the routers for HTTP and HTTPS, and checks their priorities
 *
 * A label of a router, or of its service or middlewares, is translated, named in a note, or an error. An unknown one is
 * an error, because it may protect the route.
 */
#include "formats/compose/project.h"

/* Call once the services are complete, and before unused resources are dropped. Without the setting, it only adds a
 * note. A route whose labels name no port gets `port: null`, which stands for the service's lowest port. */
void traefik_rewrite_project(struct compose_context *c, struct compose_project *project);

#endif
