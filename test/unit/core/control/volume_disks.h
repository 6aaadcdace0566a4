#ifndef KITH_TEST_CONTROL_VOLUME_DISKS_H
#define KITH_TEST_CONTROL_VOLUME_DISKS_H
/*
 * The named volumes on the disks of a world's hosts. A process writes to its volumes for as long as it runs. The log
 * gets a line "WRONG ..." when one starts on a missing or outdated copy, or beside a writer on another host.
 */
#include "core/wire/effect.h"

struct node;
struct world;
struct volume_disks;

struct volume_disks *volume_disks_new(void);
void volume_disks_free(struct volume_disks *d);

void volume_disks_start(struct node *n, const struct effect_start *e);
/* A pass over a volume, from the host `from` if it copies. False: it fails. */
bool volume_disks_pass(struct node *n, struct node *from, const struct effect_move_data *e);
/* On all hosts, of all volumes. */
uint32_t volume_disks_copies(const struct world *w);

#endif
