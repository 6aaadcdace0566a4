#ifndef KITH_CONTROL_DATA_DIRS_H
#define KITH_CONTROL_DATA_DIRS_H
/*
 * The data directories on this host, for slots with persistent data (core/control/placement/slot_data.h): which data an
 * instance starts with, and the rows that show other hosts what is stored here (table data). `data` is always a
 * lineage: the id that a directory's contents keep across restarts and moves.
 *
 * Data that a slot no longer uses is retained (`retained` in its row) until a user drops it. Of a cache, only the last
 * directory is retained.
 */
#include "core/control/host/local_instance.h"

struct context;

/* Whether all hosts record what a move has copied, so that effect_move_data.checked can be set. */
bool data_dirs_are_checked(const struct context *c);

/* Fills in the data fields of a start effect. */
void data_dirs_prepare_start(const struct context *c, const struct local_instance *i,
                             struct effect_start *run);

/* Records which data the instance's directory holds, after a successful or failed start. */
void data_dirs_on_started(struct local_instances *locals, struct context *c, struct turn *t,
                          struct local_instance *i, const struct event_started *e);

/* Marks `data` as retained, because the slot continues with other data. */
void data_dirs_retain(struct local_instances *locals, struct context *c, struct turn *t,
                      const struct service_spec *spec, const struct slot *slot,
                      const struct ulid *data);

/* Publishes the instance's data row, or removes or retains data that the slot has left behind. Lowers *at_us to when
 * to call again. */
void data_dirs_tick(struct local_instances *locals, struct context *c, struct turn *t,
                    struct local_instance *i, kith_time *at_us);

/* Writes the row for data that is being transferred to this host. */
void data_dirs_report_transfer(struct context *c, struct turn *t, struct bytes service,
                               const struct slot *slot, const struct ulid *data, struct bytes note);
/* Records that a job's data has arrived. A job has no running instance that would report it. */
void data_dirs_finish_transfer(struct context *c, struct turn *t, struct bytes service,
                               const struct slot *slot, const struct ulid *data);
/* Cancels an incoming transfer, and removes its directory and row. */
void data_dirs_cancel_transfer(struct context *c, struct turn *t, const struct ulid *data);
/* Lists the lineages that this host's rows show as arriving, allocated in `mem`. Returns their number. */
uint32_t data_dirs_list_incoming(const struct context *c, const struct turn *t, struct ulid **ret,
                                 struct arena *mem);
/* Reads this host's row for `data`, with strings in `mem`. Returns false if there is none. */
bool data_dirs_read(const struct context *c, const struct turn *t, const struct ulid *data,
                    struct data_row *ret, struct arena *mem);

/* Whether another host that is not forgotten has a row for these data. */
bool data_dirs_has_remote_copy(const struct context *c, const struct turn *t,
                               const struct ulid *data);

/* Finds the lineage in a slot's directory on this host. Returns false if no row shows one. */
bool data_dirs_find(const struct context *c, const struct turn *t, struct bytes service,
                    const struct slot *slot, struct ulid *ret);
/* Deletes this host's row, and leaves the disk alone. */
void data_dirs_delete_row(struct context *c, struct turn *t, const struct ulid *data);

/* Removes data that a user dropped, if it is on this host and not in use. */
void data_dirs_drop(struct local_instances *locals, struct context *c, struct turn *t,
                    const struct ulid *data);

/* Removes the data that were dropped while the data disk was not mounted. */
void data_dirs_on_disk_returned(struct local_instances *locals, struct context *c, struct turn *t);

/* Call before a finished instance is freed. Removes its data if a user dropped it while it was in use. */
void data_dirs_retire(struct local_instances *locals, struct context *c, struct turn *t,
                      const struct local_instance *i);

/* Whether an instance of the slot has a process here. If so, its directory must not be replaced or removed. */
bool data_dirs_are_used(const struct local_instances *locals, const struct ulid *service,
                        const struct slot *slot);

/* Whether the two would share a directory if they had the same slot: they belong to one service, or `other` is still
 * stopping and belongs to a force-removed service of the same name. */
bool data_dirs_are_shared(const struct local_instance *other, const struct local_instance *i);

#endif
