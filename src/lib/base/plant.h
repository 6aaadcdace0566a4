#ifndef KITH_BASE_PLANT_H
#define KITH_BASE_PLANT_H
/*
 * Injected faults. The simulator's checkers are tested by kith-sim-planted, which violates one guarantee at a time. The
 * faults exist only in code compiled with -DKITH_PLANT (`planted` in src/cmd/meson.build lists the files that use
 * PLANTED). There kith_plant selects the active fault, and the program that links the code defines it.
 */
enum kith_plant {
    PLANT_NONE,
    PLANT_REPLY_BEFORE_STORE, /* an answer leaves before the batch it waits for is on disk */
    PLANT_DROPPED_TOMBSTONE,  /* a deleted row is forgotten at once, so a stale copy revives it */
    PLANT_EARLY_COLLECTION,   /* tombstones go before all members have confirmed them */
    PLANT_PORT_TWICE,         /* a port is given to two instances of one host */
    PLANT_START_BEFORE_NEEDS, /* an instance starts before what it needs is healthy */
    PLANT_ROWS_DECIDE, /* an instance ends as soon as a placement names another one of its slot */
    PLANT_ALL_CHANGE, /* a healthy instance changes to a new version whatever became of the others */
    PLANT_LEASE_TAKEN,      /* a lease goes to another host before its term is over */
    PLANT_LEAVER_UNCOUNTED, /* a voter that left no longer counts towards the size of a majority */
    PLANT_FOUNDER_ALONE,    /* a founder that starts empty decides without asking its seeds */
    PLANT_LOCAL_RENEWAL,    /* a session is renewed without the voters' confirmation */
    PLANT_MINORITY_FORGETS, /* a host without a majority forgets voters */
    PLANT_HANDOVER_UNDONE,  /* a placement from before a move of data can win against it */
    PLANT_NO_NAME_LEASE,    /* a re-created service ignores the leases of its predecessor */
    PLANT_UNSTARTED_RUN_OVER,  /* a run that was granted and never started counts as finished */
    PLANT_DELETE_SKIPPED,      /* deleting a key that the host lacks writes no tombstone */
    PLANT_UNORDERED_ITERATION, /* something is decided in the order of addresses */
};

#ifdef KITH_PLANT
extern int kith_plant;
#define PLANTED(fault) (kith_plant == (fault))
#else
#define PLANTED(fault) 0
#endif

#endif
