#ifndef KITH_HTTP_HAPPENINGS_H
#define KITH_HTTP_HAPPENINGS_H
/*
 * What happens, as `kith events` has it, for streams that follow it (http_stream.h). The peer tells nobody of its
 * events: it is asked for what is behind the last one, HAPPENINGS_EVERY_US apart, once for all who follow, and never
 * while nobody does. One thread's.
 *
 * The latest HAPPENINGS_KEPT are kept. Whoever comes again with a position behind which all is here goes on from there;
 * everybody else begins with what happens next, and is told so. Positions are those of the peer's events above a number
 * that grows from one start of the daemon to the next, so that one of an earlier start is known for what it is.
 */
#include "http/exchange.h"

#include <bsd/sys/queue.h>

#define HAPPENINGS_KEPT     1024u
#define HAPPENINGS_EVERY_US (250 * KITH_MS)

struct ask;

struct happening {
    TAILQ_ENTRY(happening) others;
    uint64_t position;
    struct buf json;
};

TAILQ_HEAD(happening_list, happening);

struct happenings {
    struct hub *hub;
    struct ask *ask;   /* NULL: it is not asked yet */
    uint64_t base;     /* positions are above it */
    uint64_t last;     /* the peer's own position of the last one; 0: none yet */
    bool known;        /* where to begin */
    uint64_t asked;    /* the number of the question that is on its way; 0: none is */
    kith_time next_us; /* when the next one is due */
    uint32_t followers, kept;
    struct happening_list items; /* the oldest first */
    struct resource any;         /* changes with each of them */
};

void happenings_init(struct happenings *n, struct hub *hub);
void happenings_deinit(struct happenings *n); /* nobody follows any more */

void happenings_follow(struct happenings *n);
void happenings_leave(struct happenings *n);

kith_time happenings_deadline(const struct happenings *n);
/* Asks the peer, when somebody follows and it is time. */
void happenings_run(struct happenings *n);
/* An answer of the peer. False: to another question. */
bool happenings_take(struct happenings *n, uint64_t number, enum wire_kind kind,
                     struct bytes payload);

/* The position of the last one. */
uint64_t happenings_position(const struct happenings *n);
/* Whether all that happened behind this position is here. */
bool happenings_reaches(const struct happenings *n, uint64_t position);
/* The first behind this position; NULL: none. Borrowed until the next answer. */
const struct happening *happenings_after(const struct happenings *n, uint64_t position);

#endif
