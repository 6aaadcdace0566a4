#ifndef KITH_SIM_QUEUE_H
#define KITH_SIM_QUEUE_H
/*
 * The event queue of the simulation, ordered by time and then by order of scheduling. Ties have a fixed order, so a
 * seed always gives the same run.
 */
#include "lib/base/bytes.h"
#include "lib/base/time.h"

enum sim_kind {
    SIM_WAKE,            /* a host's deadline */
    SIM_DELIVER,         /* a frame arrives; a: connection, c: direction */
    SIM_CONNECT,         /* a connection attempt completes; a: connection */
    SIM_STALLED,         /* a stalled connection may time out; a: connection */
    SIM_IDLE,            /* an idle connection may be closed; a: connection */
    SIM_LINK,            /* a host is notified that its connection opened or closed */
    SIM_DISK,            /* a store batch is done */
    SIM_CLAIMED,         /* a port reservation completes; data: instance */
    SIM_STARTED,         /* a process has started; data: instance */
    SIM_EXITED,          /* a process has exited; data: instance */
    SIM_CHECKED,         /* a check completes; data: instance */
    SIM_LOG_READ,        /* output was read */
    SIM_MOVED,           /* a pass of a data move completes */
    SIM_NOTIFIED,        /* an alert receiver responds; a: number */
    SIM_BACKED_UP,       /* a backup completes; nothing is written */
    SIM_COUNTED,         /* the daemon's counters are reported, always empty */
    SIM_LEASE_EXPIRY,    /* kith-run checks a lease for expiry; data: instance, a: pid */
    SIM_BOOT,            /* a host's daemon starts */
    SIM_RESUME,          /* a paused host resumes */
    SIM_PAUSE,           /* a repeating pause; a, b: range of durations, c: generation */
    SIM_BOUNCE,          /* a host's daemon is killed; a SIM_BOOT follows */
    SIM_MARK,            /* start timing until all hosts agree on the members; a: enum sim_mark */
    SIM_FAULT,           /* the next fault begins */
    SIM_CHURN,           /* a later part of a fault, or a command: churn.c */
    SIM_FAULT_END,       /* a fault ends */
    SIM_LOAD,            /* the operator's next action */
    SIM_RACE,            /* the next action of a client of race.h */
    SIM_CLIENT,          /* the next action of a client of churn_clients.h */
    SIM_HEAL,            /* all faults end */
    SIM_CHECK_CONVERGED, /* check for convergence */
};

enum sim_mark { SIM_MARK_START, SIM_MARK_BOUNCE };

struct sim_item {
    kith_time at_us;
    uint64_t order;
    enum sim_kind kind;
    uint32_t host;     /* the target host */
    uint32_t run;      /* the daemon's generation when scheduled; items of earlier ones are stale */
    uint64_t a, b, c;  /* arguments, depending on `kind` */
    struct bytes data; /* owned by the queue until popped, then by the caller */
};

/* An entry of the binary heap. Items are large, so the heap holds only their indexes. */
struct sim_heap_entry {
    kith_time at_us;
    uint64_t order;
    uint32_t index;
};

struct sim_queue { /* zero-initialize before use */
    struct sim_heap_entry *heap;
    struct sim_item *items; /* the entries from heap[count] on hold the free indexes */
    size_t count, cap;
    uint64_t order;
};

void sim_queue_deinit(struct sim_queue *q);
/* Copies item->data. */
void sim_queue_add(struct sim_queue *q, const struct sim_item *item);
/* Returns false if the queue is empty. The caller frees ret->data.data with mem_free(). */
bool sim_queue_pop(struct sim_queue *q, struct sim_item *ret);

#endif
