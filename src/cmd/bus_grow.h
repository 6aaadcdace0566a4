#ifndef KITH_CMD_BUS_GROW_H
#define KITH_CMD_BUS_GROW_H
/* What the two halves of `kith messages grow` share; bus_grow.c has its steps. The verb's first word is the folder. */
#include "cmd/bus_verbs.h"

#define GROW_CHUNK    262144          /* bytes of a snapshot at once */
#define GROW_WAIT_US  (60 * KITH_SEC) /* for the servers' next word on a snapshot */
#define GROW_START_MS 120000

const char *grow_path(struct buf *ret, const struct kith *k, const char *name,
                      const char *end);                         /* FOLDER/NAME.END */
int grow_cannot(const char *what, const char *path, int error); /* says so; KITH_FAILED */

/* Brings back each stream that the folder has, and removes its files. An exit status. */
int grow_restore(struct bus_link *b);

#endif
