#ifndef KITH_CONTROL_REALM_OBJECTS_H
#define KITH_CONTROL_REALM_OBJECTS_H
/*
 * Decides which volumes, images and files another cluster may fetch (bridge_streams.h): those of the realms that it
 * shares with this cluster, unless a residency rule withholds them.
 */
#include "core/control/catalog/realm_rows.h"
#include "core/control/federation/bridge_rows.h"
#include "core/wire/stream_names.h"

struct realm_object {
    const char *subject; /* KIND:NAME */
    struct ulid host;    /* a live host that has it, or zero */
};

/* Finds the object that a stream requests. Returns false if the other cluster may not have it. */
bool realm_objects_find(struct realm_object *ret, const struct context *c, const struct turn *t,
                        const struct bridge *to, const struct stream_open *open, struct arena *mem);

/* Lists the data of a realm that is active here, in `mem`. */
struct replica_manifest realm_objects_list_data(const struct context *c, const struct turn *t,
                                                const struct realm *realm, const struct bridge *to,
                                                struct arena *mem);

typedef void withheld_visitor(void *arg, struct bytes name, struct bytes rule);

/* Visits the services and volumes of realms that a residency rule withholds, a shared volume repeatedly. */
void realm_objects_walk_withheld(const struct context *c, const struct turn *t,
                                 const struct bridge *to, withheld_visitor *visit, void *arg);

#endif
