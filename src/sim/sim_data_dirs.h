#ifndef KITH_SIM_DATA_DIRS_H
#define KITH_SIM_DATA_DIRS_H
/*
 * The data directories of virtual hosts, by the rules of daemon/lineage.h. Every start writes to the directory that it
 * finds. That reveals when an instance gets an outdated copy of its data, or no data although some exists.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"

struct sim_folders;

struct sim_folders *sim_data_dirs_new(void);
void sim_data_dirs_free(struct sim_folders *f);

/* An instance starts on a host. Fills in what the answer says of its data; `why` when it cannot start. NULL, or which
 * rule of data was broken by starting it. */
const char *sim_data_dirs_start(struct sim_folders *f, uint32_t host, const struct effect_start *e,
                                struct event_started *ret);

/* What `from` has of a slot is on `to` now, as after the last pass of EFFECT_MOVE_DATA. False: `from` has nothing. */
bool sim_data_dirs_move(struct sim_folders *f, uint32_t from, uint32_t to,
                        const struct effect_move_data *e, struct ulid *ret_aside);
/* DATA_PASS_REMOVE */
void sim_data_dirs_remove(struct sim_folders *f, uint32_t host, const struct effect_move_data *e);

/* How many there are on a host, also aside. */
uint32_t sim_data_dirs_count(const struct sim_folders *f, uint32_t host);

#endif
