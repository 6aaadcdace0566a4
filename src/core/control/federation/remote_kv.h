#ifndef KITH_CONTROL_READING_H
#define KITH_CONTROL_READING_H
/*
 * Keys of other clusters (`?dc=` in Consul's API). They are read on request, from the state of the gateway that
 * responds. It returns the keys that the bridge exports, no residency rule withholds, and the requesting cluster's role
 * may read. It does not reveal whether other keys exist.
 */
#include "core/control/federation/asking.h"

#define READING_MAX  256u /* Concurrent reads. */
#define READING_TIME (3 * KITH_SEC)

struct reading_task;

struct reading { /* A zeroed struct is valid and empty. */
    struct reading_task *tasks;
    uint32_t count;
    uint64_t last;
};

void reading_deinit(struct reading *r);

/* Handles a client's `read_abroad` request, for keys of a remote cluster. */
void reading_ask(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                 const struct incoming *in, bool forwarded);
/* Handle bridge_read and bridge_read_told from the other side. */
void reading_asked(const struct context *c, struct turn *t, const struct bridge_link *from,
                   struct bytes payload);
void reading_told(struct bridges *b, struct turn *t, const struct bridge_link *from,
                  struct bytes payload);
/* Fails the reads that timed out. Returns the next deadline. */
kith_time reading_settle(struct bridges *b, struct turn *t);

#endif
