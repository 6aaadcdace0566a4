#ifndef KITH_CONTROL_DATA_DIRS_H
#define KITH_CONTROL_DATA_DIRS_H
/*
 * The data directories on this host, for slots with persistent data (core/control/placement/hold.h): which data an
 * instance starts with, and the rows that show other hosts what is stored here (table data).
 *
 * Data that a slot no longer uses is retained until a user drops it. Of a cache, only the last directory is retained.
 */
#include "core/control/host/local.h"

struct context;

/* Key of a row of table cluster, with the lineage behind it: a person dropped these data. */
#define DATA_DIRS_DROP "drop/"

/* Fills in what the start says of its data. */
void data_dirs_want(const struct context *c, const struct local *i, struct effect_start *run);

/* It started, or not; either way this host knows now what its directory holds. */
void data_dirs_started(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                       const struct event_started *e);

/* Reports that the slot goes on with other data than these. */
void data_dirs_keep_aside(struct locals *locals, struct context *c, struct turn *t,
                          const struct service_spec *spec, const struct slot *slot,
                          const struct ulid *data);

/* Tells others what they do not know yet. `at_us` is lowered to when to come again. */
void data_dirs_time(struct locals *locals, struct context *c, struct turn *t, struct local *i,
                    kith_time *at_us);

/* Data that are being brought here; or what was brought of them is removed. */
void data_dirs_arrive(struct context *c, struct turn *t, struct bytes service,
                      const struct slot *slot, const struct ulid *data, struct bytes note);
/* Data of a job have arrived, which no instance reports. */
void data_dirs_arrived(struct context *c, struct turn *t, struct bytes service,
                       const struct slot *slot, const struct ulid *data);
void data_dirs_leave(struct context *c, struct turn *t, const struct ulid *data);
/* Which are, by the rows of this host: how many, their lineages in `mem`. */
uint32_t data_dirs_arriving(const struct context *c, const struct turn *t, struct ulid **ret,
                            struct arena *mem);
/* What this host says of them; false: nothing. Texts in `mem`. */
bool data_dirs_read(const struct context *c, const struct turn *t, const struct ulid *data,
                    struct data_row *ret, struct arena *mem);

/* Whether another host that is not forgotten has a row for these data. */
bool data_dirs_are_elsewhere(const struct context *c, const struct turn *t,
                             const struct ulid *data);

/* The lineage of what this host has in that slot's directory. False: it knows of nothing. */
bool data_dirs_find(const struct context *c, const struct turn *t, struct bytes service,
                    const struct slot *slot, struct ulid *ret);
/* Deletes this host's row, and leaves the disk alone. */
void data_dirs_forget(struct context *c, struct turn *t, const struct ulid *data);

bool data_dirs_are_dropped(const struct turn *t, const struct ulid *data);
/* Somebody dropped these data, wherever they are: if it is here they go, unless they are in use. */
void data_dirs_drop(struct locals *locals, struct context *c, struct turn *t,
                    const struct ulid *data);

/* The instance is over, and is about to be forgotten: data that were dropped while it used them go now. */
void data_dirs_retire(struct locals *locals, struct context *c, struct turn *t,
                      const struct local *i);

/* An instance of this slot has a process here, so nothing may replace or remove its directory. */
bool data_dirs_are_used(const struct locals *locals, const struct ulid *service,
                        const struct slot *slot);

/* With the same slot they would share a directory: they are of one service, or `other` is of a namesake that was
 * removed by force, and has not ended yet. */
bool data_dirs_are_shared(const struct local *other, const struct local *i);

#endif
