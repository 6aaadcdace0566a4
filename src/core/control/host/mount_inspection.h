#ifndef KITH_CONTROL_MOUNT_INSPECTION_H
#define KITH_CONTROL_MOUNT_INSPECTION_H
/*
 * Asks the daemon what this host's disk has for the mounts of a service (workload/runner/inspect.h), and reports the
 * modified files that a slot leaves behind when it continues on another host.
 */
#include "core/control/host/local_instance.h"

struct context;

/* `directory` is as spec_data_dir(). The EVENT_DATA_MOVED has this `number`, and a mount_report as its result. */
void mount_inspection_start(struct turn *t, uint64_t number, struct bytes directory,
                            const struct container_spec *container);

/* Starts one inspection after an instance with a writable file has lost its slot to another host. */
void mount_inspection_tick(struct context *c, struct turn *t, struct local_instance *i);
void mount_inspection_on_result(const struct local_instances *locals, const struct context *c,
                                struct turn *t, const struct event_data_moved *e);

#endif
