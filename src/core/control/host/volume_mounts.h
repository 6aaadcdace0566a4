#ifndef KITH_CONTROL_VOLUME_MOUNTS_H
#define KITH_CONTROL_VOLUME_MOUNTS_H
/*
 * Decides when a local instance may start and when it must stop, given the named volumes and uploaded files that it
 * mounts. This prevents two hosts from writing to one volume. A volume's `home` is the host that has it, and the pool
 * is the replicated storage. src/core/control/storage creates and transfers the volumes and files.
 */
#include "core/control/host/local_instance.h"

struct context;
struct data_lock;

/* For PHASE_IDLE. Returns true if the instance cannot start now, with the reason in its row. It is refused if its
 * volumes are on another host. */
bool volume_mounts_must_wait(struct local_instances *locals, struct context *c, struct turn *t,
                             struct local_instance *i);

/* Whether everything that this version mounts is here, so that it could start at once. */
bool volume_mounts_are_ready(const struct context *c, const struct turn *t,
                             const struct service_spec *spec);

/* Returns why the instance must not have a process now, or NULL. A volume move stops nothing until the job runs that
 * use the volume have finished. */
const char *volume_mounts_stop_reason(const struct local_instances *locals, const struct context *c,
                                      const struct turn *t, const struct local_instance *i);

/* Whether a process on this host has, or is about to have, a volume of this name. */
bool volume_mounts_in_use(const struct local_instances *locals, struct bytes name);

/* Whether the lock of a backup or restore covers the instance's data, whether or not the instance has a process. */
bool volume_mounts_are_locked(const struct context *c, const struct data_lock *lock,
                              const struct local_instance *i);

/* Releases the host's data lock. After a restore, an instance that had exhausted its restarts may start again. */
void volume_mounts_unlock(struct local_instances *locals, struct context *c, const struct turn *t);

/* Replaces the names of volumes by their ids, in a copy of the mounts in `mem`. */
void volume_mounts_resolve(const struct context *c, struct container_spec *container,
                           struct arena *mem);

/* Whether the volumes of this specification are ready on another live host, on which it may run. */
bool volume_mounts_are_elsewhere(const struct context *c, const struct service_spec *spec);

#endif
