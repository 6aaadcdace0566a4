#ifndef KITH_WIRE_EVENT_H
#define KITH_WIRE_EVENT_H
/*
 * Something that happens to a peer. Events are the state machine's only input.
 *
 * An event and everything that it points to are borrowed for the one peer_step() that it is passed to. Optional text
 * has len 0 when it is absent.
 */
#include "base/time.h"
#include "wire/wire.h"
#include "wire/wire_metric.h"

enum event_kind {
    EVENT_START,         /* first event of a machine, exactly once */
    EVENT_FRAME,         /* a frame came in */
    EVENT_TIME,          /* the deadline that peer_deadline() asked for */
    EVENT_STORED,        /* store batches up to and including a token are on disk */
    EVENT_STORE_FAILED,  /* the batch with this token, and those after it, were not stored */
    EVENT_LINK,          /* a connection opened or closed: a hint, never a verdict */
    EVENT_CLAIMED,       /* answer to EFFECT_CLAIM */
    EVENT_STARTED,       /* answer to EFFECT_START: the process runs, or could not be started */
    EVENT_EXITED,        /* a process ended; its exit status is kept until EFFECT_CLEAN */
    EVENT_CHECKED,       /* answer to EFFECT_CHECK */
    EVENT_SIZED,         /* answer to EFFECT_SIZE */
    EVENT_LOG_READ,      /* answer to EFFECT_READ_LOG */
    EVENT_ZONE_READ,     /* answer to EFFECT_READ_ZONE */
    EVENT_MEASURE,       /* a history is kept: what is known here is wanted, EFFECT_METRICS */
    EVENT_EXEC_SAID,     /* answer to EFFECT_EXEC */
    EVENT_HISTORY_READ,  /* answer to EFFECT_READ_HISTORY */
    EVENT_AUDITED,       /* answer to EFFECT_AUDIT */
    EVENT_NOTIFIED,      /* answer to EFFECT_NOTIFY */
    EVENT_LOOKUP_FAILED, /* what EFFECT_LOOKUP told could not be written: it is not shown */
    EVENT_SAMPLE,        /* how busy the host is, about once a second */
    EVENT_COUNTED,       /* answer to EFFECT_COUNT */
    EVENT_BACKED_UP,     /* answer to EFFECT_BACKUP */
    EVENT_DATA_MOVED,    /* answer to EFFECT_MOVE_DATA */
    EVENT_MESH,          /* how the mesh of this host does has changed */
    EVENT_NETWORK,       /* answer to EFFECT_NETWORK, and whenever that answer changes */
    EVENT_LISTENERS,     /* other programs of this host listen on other ports than before */
    EVENT_REMEDIATED,    /* answer to EFFECT_REMEDIATE */
    EVENT_ACME,          /* answer to EFFECT_ACME */
    EVENT_TELEMETRY,     /* the state of this host's exports has changed */
    EVENT_FLUSH,         /* there are no more frames, though the last said so */
    EVENT_STOP, /* the daemon was told to end: SIGTERM (leave false) or SIGINT (leave true) */
};

/* Which socket a frame came in by: the socket decides what may come through it. */
enum socket_role {
    SOCKET_PROBE,   /* ROUTER for probes and membership; also answers on own DEALERs to such */
    SOCKET_BULK,    /* ROUTER for state, bulk and clients; also answers on own DEALERs to such */
    SOCKET_SUB,     /* a neighbour's PUB */
    SOCKET_LOCAL,   /* the daemon's ipc socket: file permissions are the authority */
    SOCKET_GATEWAY, /* ROUTER for gateways of other clusters; also answers on own DEALERs to such */
};

/* A stored row that is not replicated: name -> value. Names of the machine's own start with a
 * lower-case word, see peer.h. */
struct local_row {
    struct bytes name;
    struct bytes value;
};

/* An instance whose kith-run directory was found at start. */
struct found_instance {
    struct ulid instance;
    bool running;
    uint32_t pid;        /* of the service's process, 0 when not running */
    int64_t exit_status; /* when not running: exit code, or minus the signal; INT64_MIN unknown */
    bool ran_out;        /* as in event_exited */
    bool lapsed;         /* likewise */
    int64_t started_ms;  /* wall clock */
    bool told;           /* to end, by a former daemon, and it has not yet */
    const struct bound_port *ports; /* as given when it was started */
    uint32_t ports_n;
};

struct event_start {
    uint64_t seed;       /* of the random stream */
    struct ulid cluster; /* zero: learnt from the token or hello_ok */
    struct ulid node;
    struct ulid boot; /* new at every start */
    struct bytes name;
    struct bytes cluster_name; /* what people call the cluster: --datacenter */
    struct bytes host;         /* address that this host is reached at */
    struct bytes bind;         /* address that its daemon binds; see control/common/hostaddr.h */
    struct bytes hostname;     /* of the machine, which containers on its network share */
    const struct bytes *interfaces; /* every address that it has; none: not known */
    uint32_t interfaces_n;
    const struct member_addr *addrs; /* advertised */
    uint32_t addrs_n;
    const struct bytes *seeds; /* URIs of probe ROUTERs */
    uint32_t seeds_n;
    const struct pair *tags;
    uint32_t tags_n;
    struct resources capacity;
    struct resources claims;      /* what instances may claim together; 0: capacity. Disk, 0: any */
    uint16_t port_low, port_high; /* range given to instances, both ends included */
    struct network_range network_range; /* of the private networks; zero: the default */
    uint16_t network_port;              /* of WireGuard; 0: the default */
    bool wan;                           /* profile: longer time-outs */
    kith_time
        tombstones_us; /* period of their collection; 0: the default (gossip/membership/tombstone_gc.h) */
    kith_time conflicts_us; /* how long overwritten concurrent values are kept; 0: the default */
    kith_time
        horizon_us; /* whoever is dead for so long is forgotten; 0: the default (gossip/membership/reap.h) */
    kith_time
        vote_away_us; /* whoever is away for so long has no vote until it is back; 0: the default
                                              (control/kv/paxos/voting.h) */
    bool lookups;     /* EFFECT_LOOKUP is wanted */
    bool keys;        /* EFFECT_KEYS is wanted */
    bool history;     /* EFFECT_READ_HISTORY is answered */
    bool check_scripts, check_other_hosts; /* control/endpoints/checkrun.h */
    bool ingress;                          /* services are reached from outside by this host */
    bool insecure;                         /* no keys: the envelope's sender is believed */
    struct key32 sign_public;              /* own Ed25519 pair */
    uint8_t sign_secret[64];
    struct bytes token;                /* struct token, encoded; len 0 when none was given */
    struct bytes version;              /* of the program, for people */
    const struct bytes *architectures; /* whose programs this host executes; its own first */
    uint32_t architectures_n;
    struct bytes audit_last;     /* the last line in the files of the audit log; empty: none */
    const struct bytes *records; /* every stored record, as it was stored */
    size_t records_n;
    const struct local_row *locals;
    size_t locals_n;
    const struct bytes *restored; /* records of a backup; see state/restore.h */
    size_t restored_n;
    const struct found_instance *found;
    uint32_t found_n;
};

struct event_frame {
    enum socket_role socket;
    /* Another event follows, at once or when the batch that is being written is on disk: what this one changes may
     * leave with what that one does, to the disk, to others and to lookups. What it answers to its sender leaves as
     * always. */
    bool more;
    uint64_t route; /* where EFFECT_REPLY goes; 0: cannot be answered */
    struct key32
        key; /* CURVE public key of the sender; zero on SOCKET_LOCAL, SOCKET_SUB, insecure */
    struct bytes from; /* text address for logs; for answers and SOCKET_SUB the URI connected to */
    struct bytes frame;
};

struct event_link {
    struct bytes uri; /* of an own outgoing connection */
    bool up;
};

struct event_claimed {
    struct ulid instance;
    const struct bound_port *ports; /* those that could not be bound; none: all are free */
    uint32_t ports_n;
};

struct event_started {
    struct ulid instance;
    uint32_t pid; /* 0: could not be started, see why */
    int64_t started_ms;
    struct bytes why;
    bool
        by_host; /* pid 0: that is this host's own trouble, such as a full disk: others may start it */
    bool fetches;        /* pid 0: not yet, it waits for its image; why says how that goes */
    int64_t hook_status; /* pid 0, and not 0: what is to run before it ended so */
    struct ulid data;    /* lineage of the data that it has; zero: they do not count */
    struct ulid aside;   /* of those that were there and are kept aside; zero: none */
};

struct event_exited {
    struct ulid instance;
    int64_t exit_status; /* exit code, or minus the signal; INT64_MIN: unknown */
    bool ran_out;        /* it needed more memory than its limit */
    bool lapsed;         /* kith-run ended it, since its lease had run out */
};

struct event_checked {
    struct ulid instance;
    uint64_t number; /* as in the effect */
    bool ok;
    bool refused; /* a connection: the host lives, and says that nobody listens there */
    bool warning; /* with a plan, not ok: it may be used */
    int64_t took_us;
    struct bytes text; /* such as "GET / -> 503" or "timed out after 500 ms" */
};

struct event_log_read {
    uint64_t request; /* as in the effect */
    uint64_t offset, next;
    struct bytes data;
    struct bytes why; /* not empty: it could not be read */
    bool timestamps;  /* `data` has them */
    bool bad_query;   /* `why` is the client's mistake */
    bool has_page;
    struct log_page page;
    struct run_source source;    /* without a service: the directory does not name one */
    const struct log_info *logs; /* of a list; without their host */
    uint32_t logs_n;
};

struct event_zone_read {
    struct bytes name;
    struct bytes data; /* the file, see calendar/tz.h; empty: this host does not have it */
};

struct event_sized {
    struct ulid instance;
    uint64_t bytes; /* of its disk */
};

struct event_exec_said {
    uint64_t request;    /* as in the effect */
    struct bytes answer; /* message exec_said, encoded */
    struct bytes why;    /* not empty: there is none */
};

struct metric_usage { /* of an instance, in one step */
    struct ulid instance;
    uint64_t cpu_us, memory_bytes;
};

/* What the shell measured in the step before, which alerts are judged by. */
struct event_measure {
    const struct metric_value *figures;
    uint32_t figures_n;
    const struct metric_usage *usages;
    uint32_t usages_n;
};

struct event_notified {
    uint64_t number;  /* as in the effect */
    struct bytes why; /* not empty: it did not take the message */
};

struct event_remediated {
    uint64_t number; /* as in the effect */
    bool refused;    /* it could not be done, or did not work */
    struct bytes text;
};

struct event_history_read {
    uint64_t request;    /* as in the effect */
    struct bytes answer; /* struct history_values, encoded */
    struct bytes why;    /* not empty: it could not be read */
};

struct event_audited {
    bool filing;         /* the effect had a head */
    uint64_t filed;      /* the lines up to this one are in the files; 0: it had none, or see why */
    uint64_t kept_from;  /* files before this line are too old or too many; 0: none is */
    uint64_t astray;     /* this line does not follow the one before it in the files; 0: all do */
    struct bytes why;    /* not empty: the files could not be written */
    uint64_t request;    /* as in the effect */
    struct bytes answer; /* struct audit_page, encoded, */
    struct bytes unread; /* or why there is none */
};

struct event_backed_up {
    uint64_t number;
    uint64_t bytes;   /* of the file */
    struct bytes why; /* not empty: it could not be written */
};

struct event_data_moved {
    uint64_t number;     /* as in the effect */
    uint64_t bytes;      /* that were sent for this pass */
    struct bytes why;    /* not empty: the folder is not here as it is there */
    struct ulid aside;   /* as in event_started */
    bool by_host;        /* a probe has failed for a reason that another host may not have */
    struct bytes result; /* of EFFECT_IMAGES and EFFECT_DATA_BACKUP */
};

struct event_sample {         /* since the last one; what cannot be found out is 0 */
    uint16_t cpu_permille;    /* of all processors, busy */
    uint16_t memory_permille; /* not available */
};

/* What the world around the machine counts: connections, queues. */
struct event_counted {
    const struct counter *counters;
    uint32_t counters_n;
};

struct event {
    enum event_kind kind;
    kith_time now_us; /* monotonic */
    kith_time wall_us;
    kith_time
        boot_us; /* since the host booted, the time that it was suspended for, too; 0: as now_us */
    union {
        struct event_start start;
        struct event_frame frame;
        uint64_t token; /* EVENT_STORED, EVENT_STORE_FAILED */
        struct event_link link;
        struct event_claimed claimed;
        struct event_started started;
        struct event_exited exited;
        struct event_checked checked;
        struct event_sized sized;
        struct event_log_read log_read;
        struct event_zone_read zone_read;
        struct event_exec_said exec_said;
        struct event_measure measure;
        struct event_history_read history_read;
        struct event_audited audited;
        struct event_notified notified;
        struct event_remediated remediated;
        struct event_sample sample;
        struct event_counted counted;
        struct event_backed_up backed_up;
        struct event_data_moved data_moved;
        struct network_status network;
        struct port_listeners listeners;
        struct acme_result acme;
        struct telemetry_status telemetry;
        struct bytes mesh; /* struct mesh_status, encoded */
        struct {           /* EVENT_STOP */
            bool leave;
            kith_time
                back_us; /* else: expected back within so long, which others are told; 0: they are not */
        };
    };
};

/* One line, for traces and failed tests; secrets are left out. */
void event_print(struct buf *out, const struct event *event);

/* As effect_encode(): what trace hashes are made of. */
void event_encode(struct buf *out, const struct event *event);

#endif
