#ifndef KITH_CONTROL_LOCAL_H
#define KITH_CONTROL_LOCAL_H
/*
 * The host's own record of a local instance. It has more than the instance's row, which is derived from it.
 */
#include "core/control/host/backoff.h"
#include "core/control/host/check_log.h"
#include "core/control/host/health.h"
#include "core/control/host/listening.h"
#include "core/control/host/ports.h"
#include "core/control/host/uptime.h"
#include "core/control/services/values.h"
#include "core/network/network_range.h"
#include "core/state/turn.h"

struct context;

/* What the host is doing about its process. */
enum phase {
    PHASE_IDLE,     /* there is none */
    PHASE_CLAIMING, /* its ports are being tried */
    PHASE_STARTING, /* the start is given, EVENT_STARTED not yet come */
    PHASE_UP,
    PHASE_ENDING, /* told to end */
};

/* The image of its container, see lifecycle.h. */
enum fetching { FETCHING_NOT, FETCHING, FETCHING_ENDS };

/* Its process was given another address than its host has now, see rebind.h. */
enum rebind {
    REBIND_NONE,
    REBIND_ASKS,   /* whether it answers at the present one all the same */
    REBIND_BEHIND, /* it does not, or cannot be asked */
    REBIND_LOST,   /* and its address is gone */
};

/* Of one that its slot's placement does not name, see yield.h. */
enum yield_step {
    YIELD_ASKS,       /* the other one's host */
    YIELD_LEAVES,     /* it said yes: others are told not to use this one */
    YIELD_ASKS_AGAIN, /* for the last time */
};
enum yield_answer { YIELD_NOTHING, YIELD_YES, YIELD_NO };

struct yield {          /* zeroed: it stays */
    uint64_t placement; /* hash of the one that it is about */
    enum yield_step step;
    enum yield_answer answer;
    bool shown;        /* its row says that it yields */
    unsigned timeouts; /* of the second confirmation */
    kith_time next_us;
};

/* What one has seen while it waits for its turn to restart, see rolling.h. */
struct behind {        /* zeroed: it is not behind */
    uint32_t most;     /* slots that were well at once */
    kith_time lost_us; /* since when slots have no host; 0: all have one */
    kith_time sick_us; /* since when others are not well; 0: they are */
};

/* Of an instance here, since the history was told last. */
struct control_metrics_since {
    uint32_t restarts, checks, passed;
    uint64_t took_us;   /* by these checks together */
    uint32_t ready_pid; /* its process, if that had come up well by then; else 0 */
};

/* Of an instance here, since this daemon started. */
struct local_usage {
    bool measured;
    uint64_t cpu_us, memory_bytes;
};

/* Of one whose folder has a limit, see disk_limit.h. */
struct disk_watch {     /* zeroed: it was not looked at */
    kith_time next_us;  /* when it is to be measured */
    kith_time asked_us; /* 0: it is not being measured */
    bool warned;
};

/* What was last asked for, see lease.h. */
enum lease_step { LEASE_RESTS, LEASE_STARTS, LEASE_KEEPS, LEASE_ENDS };

struct lease {         /* zeroed: it has none */
    kith_time told_us; /* the end that kith-run was last told of, by fencing.h */
    bool told_running; /* it had started by then, so it has surely heard */
    enum lease_step step;
    struct lease_row ask; /* its row is to be so; number 0: not asked for */
    struct ulid name;     /* leases_name_id() of its service's name, */
    uint64_t name_number; /* and the number that this second row is to have; 0: not asked for */
    kith_time since_us;   /* `step` is what it is */
    kith_time again_us;   /* it is asked for again */
    bool sends;           /* now */
    bool ends;            /* others are to hear that it has ended before this daemon does */
    bool lapsed;          /* its instance ends since it was not renewed */
    bool awaits;          /* what had the slot before has not ended yet */
    uint64_t fence;
    kith_time until_us; /* it may run; by turn.boot_us. 0: not known */
};

/* Of the version that is to replace a running instance, see preflight.h. */
struct probed { /* zeroed: none was probed */
    struct ulid version;
    uint64_t number; /* of the probe under way; 0: none */
    bool passed;
    bool strict; /* any failure counts, and not only one that is this host's own */
    kith_time retry_us;
};

struct local {
    struct ulid id;
    TREE_ENTRY(local) by_id;
    struct ulid service;
    struct slot slot;
    int64_t run_ms;         /* a job: the time that this run is for; 0: it is none */
    struct ulid run_former; /* who was granted it, and did not start it */
    uint64_t run_former_attempt;
    uint64_t run_attempt; /* catalog/claims.h; 0: it was taken up by an older version */
    bool run_looked;      /* who was granted it has been looked at, */
    bool run_retried;     /* and a host had failed to start it before */
    bool run_superseded;  /* it was granted and will not start, which has been reported */
    kith_time claim_us;   /* when it is asked for again */
    int64_t ended_ms;     /* done: since then */
    uint64_t epoch;
    enum instance_state state;
    enum phase phase;
    bool known_at_start;         /* was here before this daemon started */
    bool again;                  /* PHASE_ENDING: to be started again */
    bool leaves;                 /* PHASE_ENDING: since nobody wants it, which may change */
    bool killed;                 /* PHASE_ENDING: its grace was over */
    enum fetching fetching;      /* PHASE_STARTING */
    bool given_up;               /* this host leaves */
    bool done;                   /* PHASE_IDLE: it ended by itself, for good (exits.h) */
    bool claims;                 /* a job: it waits to be granted this run (run_here.h) */
    enum instance_state ends_as; /* PHASE_ENDING, not to be started again; 0: stopped */
    bool displaces;      /* PHASE_IDLE: others are ending to make room for it (preempting.h) */
    const char *ill;     /* PHASE_ENDING: static text, when it is cut short (exits.h); else NULL */
    struct ulid spec_id; /* of `spec` */
    const struct service_spec
        *spec; /* what its process was, or is to be, started from; in spec_mem */
    struct arena spec_mem;
    uint64_t values_hash;
    uint64_t files_hash;  /* of what its files name, as its host's shell was told; */
    bool files_told;      /* false: not by this daemon */
    uint64_t names_hash;  /* likewise, of the private names in its /etc/hosts */
    uint64_t source_hash; /* likewise, of the label of its output (log_source.h) */
    uint64_t restart_stamp;
    struct ulid
        found_spec; /* the version that it had started with before this daemon; zero: none */
    struct ulid
        ordered_spec; /* the version, and restart stamp, whose depends_on it has waited for */
    uint64_t ordered_stamp;
    const struct bound_port *ports; /* in ports_mem */
    uint32_t ports_n;
    char *former; /* the address that its process was given; NULL: the host's present one */
    struct network_attachment network; /* in network_mem; see attaching.h */
    struct arena network_mem;
    struct ipv4_text address; /* of that; empty: it has the host's */
    uint64_t network_plan;    /* the first plan that contains it; 0: none yet */
    enum rebind rebind;
    struct arena ports_mem;
    struct effect_start run; /* argv and environment as resolved for the process; in run_mem */
    struct arena run_mem;
    const struct bytes *waits; /* in waits_mem */
    uint32_t waits_n;
    struct arena waits_mem;
    kith_time mesh_us; /* it waits for this host's mesh until then; 0: it never did */
    uint32_t pid;
    int64_t started_ms;
    int64_t token_ms; /* when the token of its last process was made, see app_token.h */
    int64_t exit_status;
    bool impossible;         /* to start, for a reason of its own */
    uint32_t devices;        /* a bit for each of this host's that it was given */
    bool ran_out;            /* of memory: it ended for that, as exit_status says */
    uint32_t restarts, ends; /* ends: those of them that nobody asked for, and the last one */
    struct buf reason;
    struct health health; /* by its readiness check, see checking.h */
    struct health vital;  /* by its startup check, and then by its liveness check */
    bool paused;          /* for a backup, so it is not checked */
    bool starts_up;       /* its startup check has not passed yet */
    bool lived;           /* its liveness check has passed */
    struct flap flap;
    struct check_log results;
    struct uptime uptime;
    struct control_metrics_since figures;
    struct local_usage usage;
    struct restarts history;
    kith_time at_us;    /* when host_settle() looks at it though nothing has changed, */
    bool rests;         /* and whether local_rests(), when it last did */
    kith_time retry_us; /* PHASE_IDLE: no start before */
    kith_time tell_us;  /* PHASE_ENDING: it is told to end then; 0: it was */
    kith_time drain_us; /* PHASE_ENDING: its requests are waited for until then, see draining.h */
    kith_time kill_us;  /* PHASE_ENDING: SIGKILL then */
    kith_time ended_us; /* PHASE_IDLE: since then */
    kith_time run_until_us; /* PHASE_UP, a job with a timeout: it is ended then; 0: not known yet */
    kith_time ill_us; /* PHASE_UP, with a check: not healthy since then; 0: it is, or nobody asks */
    bool lasted;      /* its process came up well: it was healthy, or up for min_up */
    kith_time lasts_us; /* without a check: when it will have */
    kith_time said_us;  /* when others were last told why it is not healthy yet, */
    uint64_t said;      /* the hash of that, */
    uint32_t fails;     /* and how many checks had failed */
    struct disk_watch disk;
    struct yield yield;
    struct listening listening;
    struct probed probed;
    struct lease lease;
    struct ulid unreached; /* a service that it uses, see healing/reaching.h; zero: none */
    struct behind behind;
    kith_time
        handed_until_us;  /* until then another host brings its data there, and it stays ended */
    kith_time offered_us; /* when it was last looked for another host */
    struct ulid data;     /* lineage of what its process has; zero: not told */
    kith_time data_us;    /* others are to be notified of that then; KITH_NEVER: they were */
    bool proven;          /* it has the version before the present one, see rolling_proven() */
    bool renews;          /* another one of its slot takes over with what is new, see rolling.h */
    kith_time renews_us;  /* since then */
};

static inline int local_compare(const struct local *a, const struct local *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(local_tree, local);
TREE_FUNCTIONS(local_tree, local, by_id, local_compare)

struct locals {
    struct local_tree tree;
    bool claims;     /* some instance waits to be granted its run, or asks for its lease */
    kith_time at_us; /* when host_settle() has something to do though nothing changes */
    struct ports ports;
};

struct local *local_find(const struct locals *l, const struct ulid *id);
struct local *local_new(struct locals *l, const struct ulid *id);
void local_free(struct locals *l, struct local *i); /* also its ports are free again */
void locals_deinit(struct locals *l);
struct local *locals_first(const struct locals *l);

/* Rows of other slots change nothing for it, as long as its service stays as it is. `runs`: it is to go on. One that is
 * not here by its placement has nothing to wait for but that, and time. */
bool local_rests(const struct context *c, const struct local *i, bool runs);
/* The placement of its slot; NULL: none. And only if that names it. */
const struct placement *local_placement(const struct context *c, const struct local *i);
const struct placement *local_named(const struct context *c, const struct local *i);

/* Takes over what a row of this host said before the daemon started. */
void local_load(struct local *i, const struct instance *row, const struct state *state);
void local_set_ports(struct local *i, const struct bound_port *ports, uint32_t ports_n);
void local_set_waits(struct local *i, const struct bytes *names, uint32_t names_n);
/* The service's current specification, for the next start. False: it is not here yet. */
bool local_take_spec(struct context *c, struct turn *t, struct local *i);
/* Another version of it. */
void local_take_version(struct turn *t, struct local *i, const struct ulid *spec);
void local_say(struct local *i, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Writes its row, if that differs from what is held. */
void local_write(struct context *c, struct turn *t, const struct local *i);
void local_delete_row(struct context *c, struct turn *t, const struct local *i);

/* The local row host/INSTANCE: it exists as long as there may be a process. */
void local_intend(struct turn *t, const struct local *i);
void local_intend_no_more(struct turn *t, const struct local *i);
/* Whether a name is such a row's. */
bool local_intent(struct bytes name, struct ulid *ret_instance);

#endif
