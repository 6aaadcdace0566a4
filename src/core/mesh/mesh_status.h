#ifndef KITH_MESH_MESH_STATUS_H
#define KITH_MESH_MESH_STATUS_H
/* The status of this host's mesh, for users and for the history: struct mesh_status. */
#include "core/mesh/mesh.h"

#define MESH_WINDOW_MS 10000 /* latencies are those of so long */

/* A window is over. */
void mesh_status_window(struct mesh *m);
struct mesh_trouble {
    const char *problem;       /* what is wrong with HAProxy; NULL: nothing */
    bool goes_on;              /* as before */
    struct bytes certificates; /* what is wrong with those for the outside; empty: nothing */
    bool https;                /* HAProxy has the former ones still */
    struct bytes ingress;      /* which port of the ingress cannot be opened; empty: none */
    bool starting;             /* HAProxy does not run with the current configuration yet */
};

/* Encoded. */
void mesh_status_write(struct buf *out, const struct mesh *m, const struct mesh_trouble *trouble,
                       uint32_t now_ms);

#endif
