#ifndef KITH_STATE_SYNC_INTERNAL_H
#define KITH_STATE_SYNC_INTERNAL_H
/*
 * The files of sync: sync.c has the sessions and their timers, sync_requester.c the requester's descent of the tree,
 * and sync_responder.c the responder. Internal to src/core/state.
 */
#include "core/state/sync.h"
#include "core/state/table.h"

#define SYNC_COMPARE_MAX 16u /* tree nodes in one request */
#define SYNC_WANT_MAX    1024u
#define SYNC_URI_MAX     256u
/* A node is streamed instead of compared if the other peer has more than this many times as many rows in it. */
#define SYNC_STREAM_RATIO 8u

struct sync_subtree {
    uint32_t depth;
    uint64_t prefix;
};

/* A task is a unit of pending work in a session. While in flight, it is part of its request. WANT fetches rows by
 * key hash, RANGE fetches a whole subtree, and the PUSH steps send rows in the same two ways. */
enum sync_step { STEP_COMPARE, STEP_WANT, STEP_RANGE, STEP_PUSH, STEP_PUSH_RANGE };

struct sync_task {
    enum sync_step step;
    /* COMPARE uses subtrees_n of them; RANGE and PUSH_RANGE use the first. */
    struct sync_subtree subtrees[SYNC_COMPARE_MAX];
    uint32_t subtrees_n;
    uint64_t *keys; /* WANT, PUSH: key hashes, owned */
    uint32_t keys_n, at;
    uint64_t from;      /* RANGE, PUSH_RANGE: the key hash at which to resume */
    bool compare_after; /* RANGE: compare afterwards, as local rows exist too */
    bool last;          /* PUSH_RANGE: the frame in flight is the last */
};

struct sync_request {
    uint64_t correlation; /* 0 if this entry is unused */
    enum wire_kind kind;
    struct buf payload;
    uint64_t wait; /* store token of the newest local write in the payload */
    kith_time retry_us;
    uint32_t attempts;
    struct sync_task task;
};

struct sync_session {
    bool open;
    bool declined;
    char uri[SYNC_URI_MAX];
    size_t uri_len;
    struct sync_task *tasks; /* a stack */
    size_t tasks_n, tasks_cap;
    struct sync_request requests[SYNC_IN_FLIGHT_MAX];
};

struct sync {
    const struct members *members;
    struct sync_session sessions[SYNC_SESSIONS];
    size_t open_n;     /* number of open sessions */
    kith_time next_us; /* time of the next periodic comparison; 0: not set yet */
    bool infrequent;
    kith_time overload_us; /* see sync_set_overload() */
    bool caught_up;
    uint64_t digest;    /* of the state when a periodic comparison was last due */
    uint32_t postponed; /* times postponed because rows were changing */
    bool saw_equal;     /* a neighbour's digest matched in this period */
    uint32_t skipped;   /* consecutive periodic comparisons skipped */
    struct sync_counts counts;
};

/* ---- sync.c ---- */

/* Takes ownership of task->keys. */
void sync_add_task(struct sync_session *session, const struct sync_task *task);
bool sync_has_session(const struct sync *s, struct bytes bulk_uri);

/* ---- sync_requester.c ---- */

/* Encodes the request for req->task. Returns false if the task has nothing left to send. */
bool sync_build_request(struct sync *s, struct turn *t, struct sync_request *req);
/* Processes the response to `req`, and queues the follow-up tasks. Returns false if the response is invalid. */
bool sync_handle_response(struct sync *s, struct turn *t, struct sync_session *session,
                          struct sync_request *req, const struct incoming *in);

/* ---- sync_responder.c ---- */

/* Responds to a request. Returns false if the frame is not a valid request. */
bool sync_serve_request(struct sync *s, struct turn *t, const struct incoming *in);

/* The records for one frame. */
struct sync_batch {
    struct bytes *records;
    uint32_t n, max;
    size_t bytes;
    uint64_t wait; /* as in struct sync_request */
};

void sync_batch_init(struct sync_batch *batch, const struct sync *s, struct arena *mem);
/* Adds all rows with the key hash of `first`, or none of them, so that a key hash can serve as a cursor. `walk` must
 * be at `first`, and advances past these rows. Returns false if the frame is full. The first addition always
 * succeeds. */
bool sync_batch_add(struct sync_batch *batch, const struct state *state, struct digest_item *first,
                    struct digest_walk *walk);
/* Adds the rows of a subtree, starting at the key hash `from`. Returns true if all fit; otherwise *ret_next is where
 * to resume. */
bool sync_batch_add_range(struct sync_batch *batch, const struct state *state,
                          struct sync_subtree subtree, uint64_t from, uint64_t *ret_next);

#endif
