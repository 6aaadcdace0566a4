#ifndef KITH_BASE_PLANT_H
#define KITH_BASE_PLANT_H
/*
 * Injected faults. The simulator's checkers are tested by kith-sim-planted, which violates one guarantee at a time. The
 * faults exist only in code compiled with -DKITH_PLANT (`planted` in src/cmd/meson.build lists the files that use
 * PLANTED). There kith_plant selects the active fault, and the program that links the code defines it.
 */
enum kith_plant {
    PLANT_NONE,
    PLANT_REPLY_BEFORE_STORE, /* a response is sent before its batch is on disk */
    PLANT_DROPPED_TOMBSTONE,  /* a delete leaves no tombstone, so a stale copy revives the row */
    PLANT_EARLY_COLLECTION,   /* tombstones are collected before all members have confirmed them */
    PLANT_PORT_TWICE,         /* a port is given to two instances of one host */
    PLANT_START_BEFORE_NEEDS, /* an instance starts before its dependencies are healthy */
    /* An instance stops as soon as a placement names another instance for its slot. */
    PLANT_ROWS_DECIDE,
    PLANT_ALL_CHANGE,  /* a healthy instance is updated regardless of the health of the others */
    PLANT_LEASE_TAKEN, /* a lease is granted to another host before it expires */
    PLANT_LEAVER_UNCOUNTED, /* a voter that left no longer counts towards the size of a majority */
    PLANT_FOUNDER_ALONE,    /* a founder that starts empty decides without asking its seeds */
    PLANT_LOCAL_RENEWAL,    /* a session is renewed without the voters' confirmation */
    PLANT_MINORITY_FORGETS, /* a host without a majority forgets voters */
    PLANT_HANDOVER_UNDONE,  /* a placement from before a data move can override the move */
    PLANT_NO_NAME_LEASE,    /* a re-created service ignores the leases of its predecessor */
    PLANT_UNSTARTED_RUN_OVER,  /* a run that was granted and never started counts as finished */
    PLANT_DELETE_SKIPPED,      /* deleting a key that the host lacks writes no tombstone */
    PLANT_UNORDERED_ITERATION, /* a decision depends on the order of memory addresses */
    /* The faults of releases, for test/unit/core/control/stacks/test_release_seeds.c. */
    PLANT_NO_MIGRATION_LOCK,       /* a migration starts without its lock */
    PLANT_START_BEFORE_MIGRATION,  /* a migration counts as completed once it has started */
    PLANT_FAILED_MIGRATION_BLOCKS, /* the previous release waits for a migration that has failed */
    PLANT_DEPLOYS_MIX,             /* rows of an older release survive a partition */
    PLANT_WRITERS_OVERLAP,         /* a renamed service does not wait for its predecessor */
    PLANT_ROLLBACK_DROPS_BACKUP,   /* an automatic rollback removes a backup */
    PLANT_RELEASE_COLLECTED,       /* the versions of a protected release go with their service */
    PLANT_NO_RELEASE_DEADLINE,     /* a release that makes no progress never ends */
    PLANT_TARGET_SERVES,           /* routes and ports follow a version that awaits its migration */
    /* The faults of synchronous replication, for test/unit/core/control/storage/test_sync_seeds.c. */
    PLANT_SYNC_SNAPSHOT_ONLY,   /* a promotion ignores the received WAL */
    PLANT_SYNC_RECORD_IGNORED,  /* a standby is promoted although the record does not name it */
    PLANT_SYNC_ALONE_UNDECIDED, /* the gate is removed without a decision */
    PLANT_SYNC_START_UNDECIDED, /* the server starts without a decision */
    PLANT_SYNC_NO_BARRIER,      /* the standby is recorded before commits wait for it */
    PLANT_SYNC_OLD_SNAPSHOT,    /* a snapshot of the stopped server counts for a session */
    PLANT_SYNC_NO_SEAL,         /* a standby that has rebooted is promoted */
    PLANT_SYNC_NO_PROBE,        /* a home with a failed disk goes alone */
};

#ifdef KITH_PLANT
extern int kith_plant;
#define PLANTED(fault) (kith_plant == (fault))
#else
#define PLANTED(fault) 0
#endif

#endif
