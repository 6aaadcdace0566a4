#ifndef KITH_BUS_GROW_H
#define KITH_BUS_GROW_H
/* Shared by the parts of bus_grow(). bus_grow.c describes its steps. */
#include "addons/bus/nats/bus_link.h"

#define GROW_CHUNK    262144          /* bytes of a snapshot at once */
#define GROW_WAIT_US  (60 * KITH_SEC) /* for the servers' next word on a snapshot */
#define GROW_START_MS 120000

struct grow {
    struct connection *conn;
    struct bus_link bus;
    const char *directory; /* holds the streams meanwhile */
    bool force; /* continue although an earlier run with another directory has not finished */
};

const char *grow_path(struct buf *ret, const struct grow *g, const char *name,
                      const char *end);                         /* FOLDER/NAME.END */
int grow_cannot(const char *what, const char *path, int error); /* says so; KITH_FAILED */

/* From now on nobody else lets the bus grow, and an interruption says what to do. An exit status, as of the next. */
int grow_claim(struct grow *g);
int grow_release(struct grow *g);            /* no stream is closed or missing any more */
bool grow_has_streams(const struct grow *g); /* the folder has files of some */

/* Brings back each stream that the folder has, and removes its files. An exit status. */
int grow_restore(struct grow *g);

#endif
