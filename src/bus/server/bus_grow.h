#ifndef KITH_BUS_GROW_H
#define KITH_BUS_GROW_H
/* Shared by the parts of `kith messages grow`; bus_grow.c has its steps. The first argument is the directory. */
#include "bus/nats/bus_link.h"

#define GROW_CHUNK    262144          /* bytes of a snapshot at once */
#define GROW_WAIT_US  (60 * KITH_SEC) /* for the servers' next word on a snapshot */
#define GROW_START_MS 120000

const char *grow_path(struct buf *ret, const struct kith *k, const char *name,
                      const char *end);                         /* FOLDER/NAME.END */
int grow_cannot(const char *what, const char *path, int error); /* says so; KITH_FAILED */

/* From now on nobody else lets the bus grow, and an interruption says what to do. An exit status, as of the next. */
int grow_claim(struct kith *k);
int grow_release(struct kith *k);            /* no stream is closed or missing any more */
bool grow_has_streams(const struct kith *k); /* the folder has files of some */

/* Brings back each stream that the folder has, and removes its files. An exit status. */
int grow_restore(struct bus_link *b);

#endif
