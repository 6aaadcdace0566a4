#ifndef KITH_SIM_DATA_DIRS_H
#define KITH_SIM_DATA_DIRS_H
/*
 * The data directories of virtual hosts, by the rules of lineage.h. A slot is one position of a service. A
 * lineage is one history of a slot's data, and all its copies have the same id. A retained directory was set aside
 * because another lineage took its slot.
 *
 * Every instance start writes to the directory that it finds. That reveals when an instance gets an outdated copy of
 * its data, or no data although some exists.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"

struct sim_data_dirs;

struct sim_data_dirs *sim_data_dirs_new(void);
void sim_data_dirs_free(struct sim_data_dirs *dirs);

/* Call when an instance starts on a host. Fills in the data fields of *ret, and `why` if it cannot start. Returns
 * NULL, or the data invariant that the start violates. */
const char *sim_data_dirs_on_start(struct sim_data_dirs *dirs, uint32_t host,
                                   const struct effect_start *e, struct event_started *ret);

/* Copies a slot's data from `from` to `to`, as the last pass of EFFECT_MOVE_DATA does. Returns false if `from` has
 * no data. */
bool sim_data_dirs_move(struct sim_data_dirs *dirs, uint32_t from, uint32_t to,
                        const struct effect_move_data *e, struct ulid *ret_retained);
/* Removes a host's copies of a slot's lineage, as DATA_PASS_REMOVE does. */
void sim_data_dirs_remove(struct sim_data_dirs *dirs, uint32_t host,
                          const struct effect_move_data *e);

/* Counts a host's directories, including retained ones. */
uint32_t sim_data_dirs_count(const struct sim_data_dirs *dirs, uint32_t host);

#endif
