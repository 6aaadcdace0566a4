#ifndef KITH_BUS_GROW_H
#define KITH_BUS_GROW_H
/* Shared by the parts of bus_grow(), which turns one server of the message bus into three. bus_grow.c describes its
 * steps. */
#include "addons/bus/nats/bus_link.h"

#include <stdio.h>

#define GROW_CHUNK    262144          /* Bytes per snapshot chunk. */
#define GROW_WAIT_US  (60 * KITH_SEC) /* Timeout for each chunk of a snapshot. */
#define GROW_START_MS 120000

struct grow {
    struct connection *conn;
    struct bus_link bus;
    const char *directory; /* holds the streams meanwhile */
    bool force; /* continue although an earlier run with another directory has not finished */
};

/* Returns the path DIRECTORY/NAME.END, built in `ret`. */
const char *grow_path(struct buf *ret, const struct grow *g, const char *name, const char *end);
/* Reports the error; returns KITH_FAILED. */
int grow_file_error(const char *what, const char *path, int error);

/* Excludes other runs, and installs signal handlers that explain how to resume. This and grow_release() return an
 * exit status. */
int grow_claim(struct grow *g);
int grow_release(struct grow *g);            /* Call once no stream is closed or missing. */
bool grow_has_streams(const struct grow *g); /* Whether the directory has saved streams. */

/* Both return an exit status. The sender waits for a responder until b->deadline_us. */
int grow_receive_chunks(struct bus_link *b, FILE *file);
int grow_send_chunks(struct bus_link *b, const char *subject, FILE *file);

/* Restores each saved stream, and removes its files. Returns an exit status. */
int grow_restore(struct grow *g);

#endif
