#ifndef KITH_CONTROL_LOCAL_INSTANCE_H
#define KITH_CONTROL_LOCAL_INSTANCE_H
/*
 * The host's in-memory record of an instance that is assigned to it, like the kubelet's state of a pod. An instance
 * fills one slot (replica position) of a service, and keeps its id when its process restarts. A placement is the
 * scheduler's row that assigns a slot to a host and an instance.
 *
 * The instance's replicated row is derived from the record, so call local_instance_publish() after a change. `struct
 * local_instances` owns the records, and each record owns its arenas.
 */
#include "core/control/host/backoff.h"
#include "core/control/host/check_log.h"
#include "core/control/host/file_watch.h"
#include "core/control/host/health.h"
#include "core/control/host/listen_wait.h"
#include "core/control/host/ports.h"
#include "core/control/host/route_wait.h"
#include "core/control/host/uptime.h"
#include "core/control/services/spec_vars.h"
#include "core/network/network_range.h"
#include "core/state/turn.h"

struct context;

/* The state of the instance's process. */
enum process_phase {
    PHASE_IDLE,           /* no process */
    PHASE_CHECKING_PORTS, /* the daemon checks that the ports can be bound */
    PHASE_STARTING,       /* EFFECT_START is emitted, and EVENT_STARTED is pending */
    PHASE_UP,
    PHASE_ENDING, /* draining, or signalled to stop */
};

/* Whether the image or artifact is being fetched (lifecycle.h). */
enum fetch_progress { FETCHING_NONE, FETCHING, FETCHING_CANCELLED };

/* For a process that was started with a previous address of its host (rebind.h). */
enum rebind_state {
    REBIND_NONE,
    REBIND_PROBING, /* testing whether it also listens on the current address */
    REBIND_STALE,   /* it does not, or has no port to test */
    REBIND_LOST,    /* stale, and the host no longer has the previous address */
};

/* For an instance whose slot is now assigned to another instance (step_down.h). */
enum step_down_phase {
    STEP_DOWN_CONFIRMING,   /* waiting for the named instance's host to confirm */
    STEP_DOWN_DRAINING,     /* confirmed: this instance is removed from service discovery */
    STEP_DOWN_RECONFIRMING, /* waiting for the second confirmation */
};
enum step_down_response { STEP_DOWN_NO_RESPONSE, STEP_DOWN_CONFIRMED, STEP_DOWN_DENIED };

struct step_down {           /* zeroed: not stepping down */
    uint64_t placement_hash; /* of the placement that names the other instance */
    enum step_down_phase phase;
    enum step_down_response response;
    bool published;    /* the instance's row shows that it steps down */
    unsigned timeouts; /* of the second confirmation */
    kith_time next_us;
};

/* Observations of an outdated instance while it waits for its turn to restart (rolling_update.h). */
struct rollout_wait {             /* zeroed: not outdated */
    uint32_t peak_healthy;        /* the most slots that were healthy at the same time */
    kith_time unplaced_since_us;  /* since when slots have no host; 0: all have one */
    kith_time unhealthy_since_us; /* since when other instances are unhealthy; 0: none is */
};

/* An instance's counters since the last sample for the metrics history. */
struct instance_counters {
    uint32_t restarts, checks, checks_passed;
    uint64_t check_time_us; /* total duration of these checks */
    uint32_t ready_pid;     /* the pid at the last sample if its start had succeeded; else 0 */
};

/* An instance's resource usage since this daemon started. */
struct local_usage {
    bool measured;
    uint64_t cpu_us, memory_bytes;
};

/* For an instance with a disk limit (disk_limit.h). */
struct disk_usage_poll {    /* zeroed: not measured yet */
    kith_time next_us;      /* the next measurement */
    kith_time requested_us; /* start of the pending measurement; 0: none */
    bool warned;
};

/* For a container whose writable layer may be filling the disk (eviction.h). */
struct eviction {      /* zeroed: never evicted */
    bool is_due;       /* its layer is removed as soon as it has exited */
    uint32_t count;    /* evictions in a row */
    kith_time last_us; /* the latest one */
    uint64_t bytes;    /* the size of its layer at that time */
};

/* The kind of the last lease request (lease.h). */
enum lease_step { LEASE_IDLE, LEASE_ACQUIRING, LEASE_RENEWING, LEASE_RELEASING };

struct lease {               /* zeroed: no lease */
    kith_time sent_until_us; /* the expiry that fencing.h last sent to kith-run */
    bool sent_while_running; /* kith-run was running then, so it has certainly received it */
    bool freezes;            /* as run_intent.lease_freezes */
    bool frozen;
    kith_time kill_by_us; /* not 0: another cluster may start the service soon after this time */
    enum lease_step step;
    struct lease_row request; /* the requested row; number 0: not requested */
    struct ulid name_id;      /* leases_name_id() of the service's name */
    uint64_t name_number;     /* requested number of the name's row; 0: not requested */
    kith_time since_us;       /* when `phase` last changed */
    kith_time retry_us;       /* when the request is repeated */
    bool send_due;            /* the request must be sent now */
    bool releasing;           /* the daemon must not exit before the release is decided */
    bool lapsed;              /* the instance is stopping because the lease was not renewed */
    bool awaits_previous;     /* the slot's previous instance may still run */
    /* The fencing token. */
    uint64_t fence;
    kith_time until_us; /* the expiry, on the clock of turn.boot_us; 0: not known */
};

/* The preflight check of the version that will replace a running instance (preflight.h). */
struct preflight_state { /* zeroed: none was probed */
    struct ulid version;
    uint64_t probe_id; /* of the probe under way; 0: none */
    bool passed;
    bool strict; /* any failure blocks the update, not only one caused by this host */
    kith_time retry_us;
    bool failed; /* the last probe has, for the reason in local_instance.refusal */
    int64_t
        backup_since_ms; /* the update waits for a backup from after this time; 0: it does not */
    kith_time backup_until_us;
};

/* An instance's crashes in a row (crash_streak.h). */
struct crash_streak {    /* zeroed: none */
    struct ulid version; /* the streak ends with this version, or this restart stamp */
    uint64_t restart_stamp;
    uint32_t count;
    kith_time started_us; /* of the current process; 0: there is none */
    kith_time longest_us; /* the longest uptime between two of the crashes */
    bool recovered;       /* the current process has outlived that */
};

struct local_instance {
    struct ulid id;
    TREE_ENTRY(local_instance) by_id;
    struct ulid service;
    struct slot slot;
    int64_t scheduled_run_ms; /* the scheduled time of a job's run; 0: not a job */
    /* the host that was granted the run before, and did not start it */
    struct ulid run_previous_host;
    uint64_t run_previous_attempt;
    uint64_t run_attempt;     /* see services/run_grants.h; 0: admitted by an older version */
    bool run_grant_seen;      /* the run's grant has been read once */
    bool run_retried;         /* a host has failed to start it before */
    bool run_superseded;      /* the run was granted and will not start, which has been reported */
    kith_time grant_retry_us; /* when the request for the run's grant is repeated */
    int64_t ended_ms;         /* when `done` was set */
    uint64_t epoch;
    enum instance_state state;
    enum process_phase phase;
    bool known_at_start;          /* was here before this daemon started */
    bool gave_up_reservation;     /* it ended or was not wanted, so it must fit again */
    bool will_restart;            /* PHASE_ENDING: restart after the exit */
    bool unwanted;                /* PHASE_ENDING: no longer wanted, so the stop may be cancelled */
    bool killed;                  /* PHASE_ENDING: SIGKILL was sent after the grace period */
    enum fetch_progress fetching; /* PHASE_STARTING */
    bool needs_replacement;       /* it must leave this host, and needs a replacement */
    bool done;                    /* PHASE_IDLE: it exited, and is not restarted (exit_policy.h) */
    bool awaits_grant;            /* a job: it waits to be granted this run (local_job.h) */
    /* PHASE_ENDING: the state after the exit, unless restarted; 0: stopped. */
    enum instance_state final_state;
    /* PHASE_IDLE: preempted instances are still stopping (host_preempt.h) */
    bool awaits_preemption;
    bool awaits_clearance; /* its next process is ready to start, or was (sync_start.h) */
    /* PHASE_ENDING: static text if the stop counts as a failure (exit_policy.h); else NULL. */
    const char *abort_reason;
    struct ulid spec_id;             /* of `spec` */
    const struct service_spec *spec; /* of the current or next process; in spec_mem */
    struct arena spec_mem;
    /* Hash of the endpoint values that the process was given. */
    uint64_t values_hash;
    uint64_t secrets_version; /* as in instance_row */
    uint64_t files_hash;      /* of the values in its files when they were last rendered */
    bool files_rendered;      /* this daemon has rendered the files */
    uint64_t names_hash;      /* of the private names last written to its /etc/hosts */
    uint64_t log_source_hash; /* of the last label of its output (log_source.h) */
    /* A restart was requested if this differs from the service's stamp. */
    uint64_t restart_stamp;
    /* the version that it had started with before this daemon; zero: none */
    struct ulid adopted_spec;
    /* the version, and restart stamp, whose depends_on it has waited for */
    struct ulid deps_met_spec;
    uint64_t deps_met_stamp;
    kith_time
        deps_stale_until_us; /* after a boot: a dependency's rows may be outdated until then */
    const struct bound_port *ports; /* in ports_mem */
    uint32_t ports_n;
    char *previous_addr; /* owned: the address given to its process; NULL: the host's current one */
    struct network_attachment network; /* in network_mem; see net_attach.h */
    struct arena network_mem;
    struct ipv4_text address; /* network.address as text; empty: it uses the host's */
    /* Number of the first network configuration that includes the instance; 0: none yet. */
    uint64_t network_plan;
    enum rebind_state rebind;
    struct arena ports_mem;
    /* argv and environment as resolved for the process; in launch_mem */
    struct effect_start launch;
    struct arena launch_mem;
    /* names of the services that the instance waits for; in waits_mem */
    const struct bytes *waits_for;
    uint32_t waits_for_n;
    struct arena waits_mem;
    kith_time mesh_deadline_us; /* deadline of the wait for this host's mesh; 0: it never waited */
    uint32_t pid;
    int64_t started_ms;
    int64_t token_created_ms; /* when the token of its last process was made, see app_token.h */
    int64_t exit_status;
    bool unstartable;         /* the start failed for a reason that is not specific to this host */
    uint32_t devices;         /* bitmask of the host's devices assigned to it */
    bool out_of_memory;       /* the last exit was an OOM kill */
    bool host_oom;            /* the host ran out of memory, and not the instance */
    uint32_t restarts, exits; /* `exits` counts only unexpected exits */
    /* Explains the state to users. */
    struct buf reason;
    struct health_tracker health;   /* state of the readiness check (health_probes.h) */
    struct health_tracker liveness; /* state of the startup check, then of the liveness check */
    bool paused;                    /* for a backup, so it is not checked */
    bool in_startup;                /* its startup check has not passed yet */
    bool liveness_passed;
    bool docker_timing;       /* until its readiness check passes; see services/check_timing.h */
    struct ulid healthy_spec; /* the version of its last successful start; zero: none is known */
    struct flap_state flap;
    struct check_log check_log;
    struct uptime uptime;
    struct instance_counters metrics;
    struct local_usage usage;
    struct restart_history exit_history;
    kith_time deadline_us;    /* when host_reconcile() must visit it even without a change */
    bool stable;              /* local_instance_is_stable() at the last visit */
    kith_time retry_us;       /* PHASE_IDLE: the earliest time for a start */
    kith_time signal_us;      /* PHASE_ENDING: when to send the stop signal; 0: already sent */
    kith_time drain_until_us; /* PHASE_ENDING: deadline for in-flight requests (request_drain.h) */
    kith_time kill_us;        /* PHASE_ENDING: when to send SIGKILL */
    kith_time ended_us;       /* PHASE_IDLE: when it became idle */
    kith_time run_until_us;   /* PHASE_UP: when a job's run times out; 0: not computed yet */
    /* PHASE_UP: unhealthy since then; 0: healthy, or no restart.unhealthy */
    kith_time unhealthy_us;
    bool started_ok;        /* the process became healthy, or was up for min_up */
    kith_time min_up_at_us; /* when the process will have been up for min_up */
    kith_time reported_us;  /* when the row last got a reason for not being healthy yet */
    uint64_t reported_hash; /* hash of that reason */
    uint32_t failed_checks; /* failed checks at that time */
    struct disk_usage_poll disk;
    struct eviction eviction;
    struct file_watch files;
    struct step_down step_down;
    struct route_wait routing;
    struct listen_wait listening;
    bool has_listened; /* before it was stopped for an update (listen_wait.h) */
    struct preflight_state preflight;
    struct crash_streak crashes;
    struct buf refusal, last_exit; /* as in instance_row */
    struct lease lease;
    /* an unreachable dependency (healing/reachability.h); zero: none */
    struct ulid unreachable_dep;
    struct rollout_wait rollout_wait;
    /* it stays stopped until then, while another host copies its data */
    kith_time handover_until_us;
    kith_time target_search_us; /* the last search for a host to move to */
    struct ulid data_lineage;   /* lineage (persistent id) of its data; zero: not known */
    kith_time publish_data_us;  /* when to publish the data's row; KITH_NEVER: done */
    bool on_fallback;           /* it uses the previous version; see rolling_fallback_version() */
    /* it runs until its replacement in the same slot is healthy (rolling_update.h) */
    bool being_replaced;
    kith_time being_replaced_us; /* when `being_replaced` last changed */
};

static inline int local_instance_compare(const struct local_instance *a,
                                         const struct local_instance *b)
{
    return ulid_compare(&a->id, &b->id);
}

TREE_HEAD(local_tree, local_instance);
TREE_FUNCTIONS(local_tree, local_instance, by_id, local_instance_compare)

struct local_instances {
    struct local_tree tree;
    bool has_requests;     /* some instance must request a lease, or the grant for a job run */
    kith_time deadline_us; /* when host_reconcile() is due even without a change */
    struct ports ports;
};

struct local_instance *local_instance_find(const struct local_instances *l, const struct ulid *id);
struct local_instance *local_instance_new(struct local_instances *l, const struct ulid *id);
/* also releases its ports */
void local_instance_free(struct local_instances *l, struct local_instance *i);
void local_instances_deinit(struct local_instances *l);
struct local_instance *local_instances_first(const struct local_instances *l);

/* Whether rows of other slots cannot affect the instance while its service is unchanged. `runs`: it is meant to keep
 * running. An idle instance that is not pending depends only on its own placement and on time. */
bool local_instance_is_stable(const struct context *c, const struct local_instance *i, bool runs);
/* Both return the placement of the instance's slot, or NULL. The second returns it only if it names this instance. */
const struct placement *local_slot_placement(const struct context *c,
                                             const struct local_instance *i);
const struct placement *local_own_placement(const struct context *c,
                                            const struct local_instance *i);

/* Restores the record from the row that the previous daemon wrote. */
void local_instance_load(struct local_instance *i, const struct instance *row,
                         const struct state *state);
void local_instance_set_ports(struct local_instance *i, const struct bound_port *ports,
                              uint32_t ports_n);
void local_instance_set_waits(struct local_instance *i, const struct bytes *names,
                              uint32_t names_n);
/* Loads the service's current specification for the next start. Returns false if this host has not received it yet. */
bool local_instance_load_spec(struct context *c, struct turn *t, struct local_instance *i);
/* Loads a specific version of the specification. */
void local_instance_load_version(struct turn *t, struct local_instance *i, const struct ulid *spec);
void local_instance_set_reason(struct local_instance *i, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Writes the instance's row if it has changed. */
void local_instance_publish(struct context *c, struct turn *t, const struct local_instance *i);
void local_instance_delete_row(struct context *c, struct turn *t, const struct local_instance *i);

/* Write and delete the start intent: the local row host/INSTANCE, which exists as long as there may be a process. */
void start_intent_put(struct turn *t, const struct local_instance *i);
void start_intent_delete(struct turn *t, const struct local_instance *i);
/* Parses the name of an intent row. Returns false for other names. */
bool start_intent_parse(struct bytes name, struct ulid *ret_instance);

#endif
