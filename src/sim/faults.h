#ifndef KITH_SIM_FAULTS_H
#define KITH_SIM_FAULTS_H
/*
 * The kinds of faults, and how often each took effect. A fault is counted where it takes effect (a delayed frame, a
 * lost batch), not where it is planned.
 */
#include <stdint.h>

enum fault {
    FAULT_KILL,              /* the daemon is killed; the host and its services keep running */
    FAULT_POWER,             /* the host and all its processes stop; unsynced writes are lost */
    FAULT_PAUSE,             /* the daemon is suspended, then resumes */
    FAULT_PARTITION,         /* no frames pass between two groups of hosts */
    FAULT_PARTITION_ONE_WAY, /* the same, in one direction */
    FAULT_LOSS,              /* packet loss: frames arrive late, but in order */
    FAULT_LATENCY,           /* all frames from one host are delayed */
    FAULT_RESET,             /* connections are reset */
    FAULT_CLOCK,             /* a wall clock is stepped */
    FAULT_DISK_SLOW,
    FAULT_DISK_FULL,
    FAULT_LOST_WRITES,     /* power was lost before a batch was synced */
    FAULT_EXIT,            /* a process exits on its own */
    FAULT_UNHEALTHY,       /* a process runs, but its checks fail */
    FAULT_PORT_TAKEN,      /* another program holds a port */
    FAULT_BLOCK_TRANSPORT, /* one of a host's transports is blocked; only in scenarios */
    FAULT_RESTART,         /* the daemon announces a restart, exits and starts again */
    FAULT_REPLACE,         /* the host is permanently replaced by another with the same address */
    FAULT_REJOIN,          /* a forgotten host exported its writes and started empty */
    FAULT_LEAVE,           /* this and the following: see churn.h */
    FAULT_SHUTDOWN,
    FAULT_WIPE,
    FAULT_FORGET,
    FAULT_RECREATE,
    FAULT_KINDS
};

const char *fault_name(enum fault f);

struct fault_counts {
    uint64_t n[FAULT_KINDS];
};

#endif
