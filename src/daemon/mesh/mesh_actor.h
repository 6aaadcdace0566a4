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
#include <stdbool.h>
#include <stdint.h>

#define MESH_ACTOR_READ_US (10 * KITH_MS)
#define MESH_ACTOR_SOON_US (1 * KITH_MS) /* instead, while many come */

struct telemetry;

struct mesh_actor_config { /* used until the actor has ended */
    const char *data, *kith_run;
    const char
        *user; /* what HAProxy becomes once it has its files; NULL or empty: what the daemon is */
    uint64_t open_files; /* limit that it gets; 0: the daemon's own */
    struct haproxy_entry entry;
    int (*check_certificates)(const char *path, struct buf *why); /* of the entry; 1: why not */
};

/* Whether a former daemon used it. */
bool mesh_actor_was_here(const char *data);
/* `telemetry` says whether to trace, and gets the spans; it outlives the actor. */
zactor_t *mesh_actor_new(const struct mesh_actor_config *config, struct telemetry *telemetry);
/* Nothing runs here any more: HAProxy ends before the actor does. Fine with NULL. */
void mesh_actor_leave(zactor_t *mesh);

#endif
