#ifndef KITH_SHELL_MESH_ACTOR_H
#define KITH_SHELL_MESH_ACTOR_H
/*
 * The thread that applies the decisions of src/core/mesh to this host's HAProxy. It exists once something on this host
 * uses the mesh (core/control/host/mesh_use.h), or if a previous daemon left a HAProxy running.
 *
 *   an endpoint is added, removed or reweighted   a runtime command, immediately
 *   a service is added, removed or changed        the configuration is rewritten and reloaded, at a rate at which
 *                                         HAProxy spends at most a third of the time reloading
 *   requests complete                             their log lines are read every MESH_ACTOR_READ_US, and adjust the
 *                                         weights every STEERING_EVERY_MS
 *
 * Takes jobs (actor_message.h): EFFECT_LOOKUP, EFFECT_MESH_TRUST, EFFECT_MESH_RELAY, EFFECT_INGRESS,
 * EFFECT_CERTIFICATES. Sends reports: EVENT_MESH, once a second while something changes.
 */
#include "core/mesh/haproxy_ingress.h"

#include <czmq.h>
#include <stdint.h>

#define MESH_ACTOR_READ_US      (10 * KITH_MS)
#define MESH_ACTOR_BUSY_READ_US (1 * KITH_MS) /* the read interval under heavy traffic */

struct telemetry;

struct mesh_actor_config { /* must outlive the actor */
    const char *data, *kith_run;
    uint64_t open_files; /* HAProxy's open file limit; 0: the daemon's */
    struct haproxy_listeners listeners;
    /* Validates the ingress certificates. Returns 0, or 1 with the reason in *why. */
    int (*check_certificates)(const char *path, struct buf *why);
};

/* Whether a previous daemon left a HAProxy configuration. */
bool mesh_actor_has_files(const char *data);
/* `telemetry` controls tracing and receives the spans. It must outlive the actor. */
zactor_t *mesh_actor_new(const struct mesh_actor_config *config, struct telemetry *telemetry);
/* Call when the host leaves the cluster, to stop HAProxy before the actor exits. Accepts NULL. */
void mesh_actor_leave(zactor_t *mesh);

#endif
