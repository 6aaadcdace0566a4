#ifndef KITH_CMD_BUS_SHOVEL_H
#define KITH_CMD_BUS_SHOVEL_H
/*
 * Shared by the files of the service BUS_BRIDGE. It replicates messages between this cluster's bus and those of other
 * clusters, in batches ("parcels") that the daemons carry and may drop (control/federation/replication.h). It does not
 * use NATS leaf nodes: with 2.9, a queue that is fed over one loses messages when it is full, and a live link keeps
 * revoked permissions.
 *
 * A lane is one stream or queue, one bridge and one direction. The side that has the messages sends a batch, and sends
 * the next one when the receipt arrives. Without a receipt, it queries the receiver's position until it gets a
 * response. Only the receiver stores that position, on disk, so either side may crash at any moment:
 *
 *   stream    NAME -> NAME@HOME, a copy. Each message carries its position in the original, and is stored only if the
 *             copy still ends where it was last seen to end. So all messages arrive once, and in order
 *   queue     NAME@HOME -> NAME. Messages stay in the source until they are in the target. A note records which have
 *             arrived; ids cover the moment between storing them and writing the note
 *   standby   NAME -> NAME@HOME_standby, a copy from which the messages that workers have completed are removed
 *   handover  NAME, closed -> NAME in the cluster that has taken over. If the source is silent, the copy replaces it,
 *             under the same note, so what the source sends later is not delivered again
 *
 * A function that returns false has found the bus not ready, or has reported the reason. It is called again later.
 */
#include "bus/nats/bus_link.h"
#include "wire/gen/parcel.h"

#define SHOVEL_BEAT    (5 * KITH_SEC) /* each end of a lane says something so often */
#define SHOVEL_AGAIN   (2 * KITH_SEC) /* what was not answered, or did not work */
#define SHOVEL_LETTERS BRIDGE_PARCEL_LETTERS_MAX_ITEMS
#define SHOVEL_MESSAGE PARCEL_LETTER_PAYLOAD_MAX /* bytes of one that crosses, with its headers */

#define SHOVEL_TEXT 128 /* room for any name here */

/* The end that has the messages. */
struct sending {
    bool waits;   /* for a receipt */
    bool loaded;  /* that of a parcel with letters */
    bool known;   /* `seq` is what the other end has said */
    bool drained; /* as was said last */
    uint64_t seq;
    uint64_t oldest; /* receipts of parcels before this one say nothing new */
    uint64_t told;   /* how many messages were gone when that was said last */
    uint64_t sent[SHOVEL_LETTERS];
    uint32_t sent_n, most;
    kith_time asked_us, pause_us, closed_us;
};

/* The end that fills a copy. */
struct copying {
    bool read;         /* the rest is true of the stream, */
    uint64_t last_seq; /* as long as it ends here */
    uint64_t seq;      /* of the original */
    struct twin {
        uint64_t there, here;
    } * twins; /* owned; of a queue's copy: all its messages, ascending */
    size_t twins_n;
};

/* The end that fills a queue. */
struct delivering {
    bool read, dirty; /* the note */
    uint64_t seq, also[PARCEL_NOTE_ALSO_MAX_ITEMS];
    uint32_t also_n;
    struct stamp {
        char s[32];
    } latest;
};

struct lane {
    struct lane *next;
    enum parcel_lane kind;
    bool home;    /* this cluster is */
    bool planned; /* by the daemon; the others are made by what another cluster offers */
    bool over;    /* it is to be forgotten */
    bool marked;  /* of a realm's queue: there is a note that it belongs to the realm */
    char bridge[SHOVEL_TEXT], name[SHOVEL_TEXT], realm[SHOVEL_TEXT];
    char stream[SHOVEL_TEXT]; /* in this cluster */
    char origin[SHOVEL_TEXT]; /* of the stream that is read; all below is about that one */
    struct ulid cluster;      /* the other one; zero: the bridge was ended */
    bool up;
    kith_time due_us, heard_us;
    kith_time rest_us; /* its stream was silent: until then it does not hold up the others again */
    uint64_t trouble;  /* hash of what was told last */
    struct sending sending;
    struct copying copying;
    struct delivering delivering;
};

struct shovel {
    struct kith *k;
    struct bus_link link;
    kith_time open_us;  /* no connection is tried before */
    struct arena mem;   /* of one step */
    kith_time quiet_us; /* silence is not told again before */
    unsigned turn;      /* of the server that is tried first */
    struct lane *lanes;
    uint64_t number;   /* of the last parcel */
    uint64_t silences; /* requests that the bus did not answer in time */
};

/* What the bus says of a stream; all in the shovel's mem. */
struct stream_info {
    struct parcel_shape shape; /* with its subjects as they are when it is open; without workers */
    bool queue, closed, parked;
    uint64_t first_seq, last_seq, messages, consumers;
    const char *origin;
    /* Of one that a shovel has made: */
    bool ours;
    enum parcel_lane kind;
    struct ulid cluster;
    const char *realm;
};

/* ---- lanes: bus_shovel_serve.c ---- */

/* Found, or with `make` made. NULL: there is none. */
struct lane *shovel_lane(struct shovel *s, enum parcel_lane kind, bool home, struct bytes bridge,
                         struct bytes name, bool make);
/* To the other end; lane, name and home are filled in. */
void shovel_post(struct shovel *s, const struct lane *l, struct bridge_parcel parcel);
/* Tells the log, unless it is what was told last; NULL: all is well again. */
void shovel_trouble(struct lane *l, const char *why);

/* ---- the bus: bus_shovel_store.c ---- */

/* As bus_try(), with the name behind `what`; but it asks once, and says nothing. */
json_t *shovel_try(struct shovel *s, const char *what, const char *name, json_t *body,
                   struct bus_refusal *ret);
/* The same where the answer says no more than that it is done; a refusal is the lane's trouble. */
bool shovel_do(struct shovel *s, struct lane *l, const char *what, const char *name, json_t *body);
/* Messages after `seq`, without a gap: up to `most`, and about a parcel's bytes. Fewer say nothing of the rest. */
uint32_t shovel_read(struct shovel *s, const char *stream, uint64_t seq, uint32_t most,
                     struct parcel_letter *ret);
bool shovel_remove(struct shovel *s, const char *stream, const uint64_t *seqs, size_t n);

enum outcome { OUTCOME_UNKNOWN, OUTCOME_KEPT, OUTCOME_REFUSED };
/* Publishes up to SHOVEL_LETTERS at once. Returns why the first one was not kept; NULL: all were. */
const char *shovel_store(struct shovel *s, const struct nats_message *m, size_t n,
                         enum outcome *ret);
/* Whether a server takes a message of this size; `limit` is the stream's own, if that is over 0. */
bool shovel_fits(const struct shovel *s, struct nats_message m, int64_t limit);

/* Small values by key, in a stream of their own; empty: there is none. */
bool shovel_note_read(struct shovel *s, const char *key, struct bytes *ret);
bool shovel_note_write(struct shovel *s, const char *key, struct bytes value);

/* ---- how streams are set up: bus_shovel_shape.c ---- */

/* 0; BUS_NONE: there is no such stream; BUS_WRONG: the bus does not say. */
int shovel_info(struct shovel *s, const char *stream, struct stream_info *ret);
bool shovel_workers(struct shovel *s, const char *queue, struct parcel_shape *shape);
/* Makes the lane's own stream, or gives it this shape; `is` NULL: there is none yet. */
bool shovel_shape(struct shovel *s, struct lane *l, const struct stream_info *is,
                  const struct parcel_shape *shape, const char *origin);
/* Makes what is missing of the queue of a realm. */
bool shovel_make_queue(struct shovel *s, struct lane *l, const struct parcel_shape *shape);
/* Publishers are refused, or no longer. */
bool shovel_close(struct shovel *s, struct lane *l, const char *stream, bool closed);

/* ---- the end that has the messages: bus_shovel_send.c ---- */

void shovel_send(struct shovel *s, struct lane *l); /* when it is due */
void shovel_take_receipt(struct shovel *s, struct lane *l, const struct bridge_parcel *receipt);

/* ---- the end that fills a copy: bus_shovel_copy.c ---- */

void shovel_take_copy(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel);
/* A message of a copy as it was at its home. False: somebody else has put it there. */
bool shovel_original(struct parcel_letter *letter, const char *stream);

/* ---- the end that fills a queue: bus_shovel_queue.c ---- */

void shovel_offer(struct shovel *s, struct lane *l); /* when it is due */
void shovel_take_offer(struct shovel *s, struct lane *l, const struct parcel_shape *shape);
void shovel_take_letters(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel);
/* Stores those that the queue has not got yet, up to l->delivering.seq. Returns why not all; NULL: all. */
const char *shovel_deliver(struct shovel *s, struct lane *l, struct bytes origin,
                           const struct parcel_letter *letters, uint32_t n);

/* ---- queues of realms: bus_shovel_realm.c ---- */

const char *shovel_standby_name(struct shovel *s, const struct lane *l);
bool shovel_keep_shape(struct shovel *s, const struct lane *l, const struct parcel_shape *shape);
/* In the active cluster, when it is due: the queue is there and open, and gets what the copy has if need be. */
void shovel_take_over(struct shovel *s, struct lane *l);
void shovel_take_handover(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel);
/* Whether the queue was the realm's while this cluster was active: another one of its name is left alone. */
bool shovel_is_marked(struct shovel *s, struct lane *l);
bool shovel_mark(struct shovel *s, const char *queue, bool on);
/* Moves some of what the copy has into the queue. True: the copy is gone. */
bool shovel_promote(struct shovel *s, struct lane *l);

/* ---- what is left over: bus_shovel_tidy.c ---- */

/* Its home has withdrawn it, or the bridge is no more. */
bool shovel_end(struct shovel *s, struct lane *l);
/* Finds the lanes of the streams that a shovel has made, and ends those that have none in the plan. `looked` is an
 * object that it keeps for as long as the plan stays the same. True: all is tidy. */
bool shovel_tidy(struct shovel *s, const struct parcel_plan *plan, const json_t *names,
                 json_t *looked);

#endif
