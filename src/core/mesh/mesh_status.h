#ifndef KITH_MESH_MESH_STATUS_H
#define KITH_MESH_MESH_STATUS_H
/* The status of this host's mesh, for users and for the history: struct mesh_status. */
#include "core/mesh/mesh.h"

#define MESH_WINDOW_MS 10000 /* the window of the latency percentiles */

/* Computes the window's percentiles, and decays the counters of canaries and rollouts. */
void mesh_status_end_window(struct mesh *m);
struct mesh_problems {
    const char *problem;       /* HAProxy's error, or NULL */
    bool still_running;        /* HAProxy keeps running with its previous configuration */
    struct bytes certificates; /* the error about the ingress's certificates, or empty */
    bool https;                /* HAProxy still serves the previous certificates */
    struct bytes ingress;      /* the error about an ingress port that cannot be opened, or empty */
    bool starting;             /* HAProxy does not run with the current configuration yet */
    bool stale_reload;         /* endpoints have changed during the current reload */
};

/* Appends an encoded mesh_status. */
void mesh_status_write(struct buf *out, const struct mesh *m, const struct mesh_problems *problems,
                       uint32_t now_ms);

#endif
