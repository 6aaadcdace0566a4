#ifndef KITH_WIRE_EFFECT_H
#define KITH_WIRE_EFFECT_H
/*
 * An action that a peer requests. Effects are the state machine's only output, and are executed in order. Everything
 * that an effect points to is in its list's arena, and lives until effects_reset().
 *
 * The effect_*() functions copy their arguments. Each stamps the effect with the list's current wait token
 * (effects_wait()). Such an effect must not become visible before that store batch is on disk. src/peer holds it back,
 * so the shell and the simulator only get effects that are due.
 */
#include "base/arena.h"
#include "base/time.h"
#include "wire/wire.h"
#include "wire/wire_metric.h"

enum effect_kind {
    EFFECT_SEND,       /* to an address, over a DEALER that is made on demand */
    EFFECT_REPLY,      /* on the route a frame came by; dropped when it is gone */
    EFFECT_PUBLISH,    /* to all subscribers of its own PUB */
    EFFECT_SUBSCRIBE,  /* connect to a neighbour's PUB, or disconnect */
    EFFECT_RING,       /* a key of the ring is known: connect; with the secret: bind the sockets */
    EFFECT_ADMIT,      /* a key may (or may no longer) subscribe to its own PUB */
    EFFECT_STORE,      /* one batch of writes, answered by EVENT_STORED with its token */
    EFFECT_CLAIM,      /* can these ports be bound on the host's address? */
    EFFECT_START,      /* start a process under kith-run */
    EFFECT_FILES,      /* what a running instance is to find in its files by now */
    EFFECT_SIZE,       /* how large an instance's folder is: EVENT_SIZED answers */
    EFFECT_SIGNAL,     /* to an instance's process; 9 means all it has started */
    EFFECT_LEASE,      /* an instance may run longer */
    EFFECT_CLEAN,      /* the exit status is known here: kith-run's directory may go */
    EFFECT_CHECK,      /* run one health check */
    EFFECT_READ_LOG,   /* read an instance's output, or list the stored outputs */
    EFFECT_LOG_SOURCE, /* a running instance's service has another name or retention */
    EFFECT_EXEC, /* run a program where an instance runs, or go on with one: EVENT_EXEC_SAID answers */
    EFFECT_READ_ZONE,    /* of this host's time zones: EVENT_ZONE_READ answers */
    EFFECT_METRICS,      /* what is known here, for the history: answers EVENT_MEASURE */
    EFFECT_READ_HISTORY, /* out of this host's */
    EFFECT_AUDIT,      /* add to the files of the audit log, or read them: EVENT_AUDITED answers */
    EFFECT_NOTIFY,     /* tell somebody outside of alerts: EVENT_NOTIFIED answers */
    EFFECT_REMEDIATE,  /* a step of healing that is this host's own: EVENT_REMEDIATED answers */
    EFFECT_LOOKUP,     /* what applications of this host read about some services and members */
    EFFECT_MESH_TRUST, /* whose certificates count in the mesh of this host; see proto/trust.toml */
    EFFECT_MESH_RELAY, /* calls between clusters; likewise */
    EFFECT_INGRESS,    /* where this host accepts requests from outside; see proto/ingress.toml */
    EFFECT_CERTIFICATES, /* what its ingress serves HTTPS with; see proto/https.toml */
    EFFECT_ACME,         /* a step towards a certificate: EVENT_ACME answers */
    EFFECT_TELEMETRY,    /* what this host exports; EVENT_TELEMETRY reports how that goes */
    EFFECT_PUSH_METRICS, /* metrics for the OTLP receiver */
    EFFECT_NETWORK,      /* the private networks of this host as a whole: EVENT_NETWORK answers */
    EFFECT_KEYS,         /* keys and sessions as they are now, for whoever shows them */
    EFFECT_EXPORT,       /* what is to be kept for people in a file of its own */
    EFFECT_LOG,          /* a line for the daemon's log */
    EFFECT_COUNT,        /* tell what is counted outside the machine: EVENT_COUNTED answers */
    EFFECT_BACKUP,       /* write what is stored into a file: EVENT_BACKED_UP answers */
    EFFECT_STREAM,  /* a member may have a byte stream to this host; or may have none any more */
    EFFECT_DISCARD, /* the instance `clean` has left this host: its writable layer is removed */
    EFFECT_BLOB,
    EFFECT_IMAGES,
    EFFECT_DATA_BACKUP,
    EFFECT_MOVE_DATA, /* bring a service's data folder here: EVENT_DATA_MOVED answers */
    EFFECT_GATEWAY,   /* gateways of other clusters may connect, or no longer */
    EFFECT_EXIT, /* the daemon ends now; instances that still run are left running. Or it starts once more */
};

enum log_level { LOG_DEBUG_, LOG_INFO_, LOG_WARN_, LOG_ERROR_ };

struct effect_send {
    struct bytes uri; /* tcp://HOST:PORT of a ROUTER */
    enum wire_lane lane;
    struct bytes frame;
    /* Not zero: a gateway of another cluster, whose CURVE public key this is. */
    struct key32 gateway;
};

struct effect_reply {
    uint64_t route;
    struct bytes frame;
};

struct effect_subscribe {
    struct bytes uri; /* of a PUB */
    bool on;
};

/* A joiner knows the public half first, from its token: enough to connect, not to bind. */
struct effect_ring {
    struct key32 ring_public, ring_secret; /* secret zero: not known yet */
};

struct effect_admit {
    struct key32 key;
    bool on;
};

struct store_write {
    bool local;         /* true: a local row by name; false: a record by its key */
    struct bytes key;   /* local name; or the record's storage key, see state.h */
    struct bytes value; /* len 0: delete */
};

struct effect_store {
    uint64_t token; /* counts up by one */
    const struct store_write *writes;
    uint32_t writes_n;
};

struct effect_claim {
    struct ulid instance;
    struct bytes addr;
    const struct bound_port *ports;
    uint32_t ports_n;
};

struct effect_start {
    struct ulid instance;
    struct bytes service, slot; /* names, for the process title and ${data}'s directory */
    const struct bytes *argv;   /* resolved, except ${data}, which only the host's shell knows */
    uint32_t argv_n;
    const struct pair *env;
    uint32_t env_n;
    struct bytes user;              /* empty: default unprivileged user when the daemon is root */
    const struct bound_port *ports; /* kept with the process, told again by found_instance */
    uint32_t ports_n;
    struct stop_policy stop;
    struct usage_limits limits;
    struct hook_spec before_start, before_stop; /* resolved as argv */
    bool data_counts; /* its data have a lineage, which EVENT_STARTED tells; see daemon/lineage.h */
    bool state;       /* it does not start with other data than these */
    struct ulid data; /* zero: whatever is there. The instance's own id: nothing, it begins again */
    kith_time lease_us; /* it ends then, unless EFFECT_LEASE says later; 0: it needs no lease */
    uint32_t lease_grace_ms;         /* as in run_intent */
    bool began;                      /* unless they did begin with it, and are to be here */
    bool anew;                       /* nothing is to be there, and what it gets is called `data` */
    struct container_spec container; /* resolved; without an image there is none */
    const struct file_spec *files;   /* resolved as argv */
    uint32_t files_n;
    struct artifact_spec artifact;
    struct ulid version; /* as in run_intent */
    struct network_start network;
    const struct run_secret *secrets; /* opened: they go into no file */
    uint32_t secrets_n;
    struct run_source source; /* without a service: a process of the daemon itself */
};

struct effect_log_source {
    struct ulid instance;
    struct run_source source;
};

struct effect_files {
    struct ulid instance;
    const struct file_spec *files; /* all of them, resolved as in effect_start */
    uint32_t files_n;
};

struct effect_signal {
    struct ulid instance;
    int signal;
};

/* In place of the end of a lease: the instance needs none now, but may be given one later. */
#define LEASE_UNLIMITED KITH_NEVER

struct effect_lease {
    struct ulid instance;
    kith_time until_us; /* as event.boot_us */
};

struct effect_size {
    struct ulid id;         /* of an instance or a volume */
    struct bytes directory; /* a volume that is a data directory: its name */
};

/* See daemon/probe/open_requests.h. */
struct open_requests {
    const struct bound_port *ports; /* none: no request is counted, but any listener */
    uint32_t ports_n;
    uint32_t pid;       /* of a process in the instance's network namespace; 0: it has the host's */
    uint32_t waited_ms; /* since the first count */
    bool proxied;       /* its clients come through the mesh */
    bool listeners;     /* listening sockets are counted instead, and the check passes with one */
    struct bytes addr;  /* only listeners that accept connections to it; empty: any */
};

struct effect_check {
    struct ulid instance; /* zero: a port of another host, to see whether anybody listens there */
    uint64_t number;      /* repeated in the answer; an old one is ignored */
    enum check_kind kind;
    struct bytes addr;
    uint16_t port;
    struct bytes path;
    const struct bytes *argv;
    uint32_t argv_n;
    const struct pair *env; /* of the instance, for exec */
    uint32_t env_n;
    struct bytes user;
    uint32_t timeout_ms;
    const struct check_plan *
        plan; /* in place of all of these; instance: the registration, or the node for checks of the host */
    bool elsewhere;                /* other hosts than its target may be asked, too */
    struct open_requests requests; /* in place of `kind`: it passes when there are none */
};

struct effect_read_log {
    uint64_t request;
    struct ulid instance;
    uint64_t offset;
    uint32_t tail_bytes;
    int64_t since_ms; /* wall clock; 0: not by time */
    bool timestamps;  /* at the beginning of each line */
    bool has_query;
    struct log_query query;
    /* Instead of reading: list the output of `instance`, of the service with this name or id, and of unknown origin. */
    bool list;
    struct bytes service;
    struct ulid service_id;
};

struct effect_exec {
    uint64_t request;
    struct ulid instance;
    struct bytes question; /* message exec, as it came */
};

struct metric_process { /* what it uses is to be found out */
    struct bytes of;    /* the series' names begin so */
    uint32_t pid;
    struct ulid instance; /* repeated in `metric_usage` */
    bool starting;        /* it was not ready for all of the time since the last measurement */
};

struct effect_metrics {
    const struct metric_value *figures;
    uint32_t figures_n;
    const struct metric_process *processes;
    uint32_t processes_n;
    const struct bytes
        *odd; /* series of which alert rules want to know whether they are odd, as patterns */
    uint32_t odd_n;
    const struct bytes *needs; /* series of which it is to be told what they need, likewise */
    uint32_t needs_n;
};

struct effect_read_history {
    uint64_t request;
    struct bytes question; /* struct get_history, encoded */
};

struct effect_audit {
    struct bytes lines; /* all that are not known to be in the files; may be none */
    struct bytes head;  /* the signed head of the last of them; empty: the files stay as they are */
    uint64_t kept_from; /* a line says that files before this number go */
    uint64_t size_bytes;   /* how much is to be kept, */
    uint64_t age_ms;       /* and for how long; both 0: all */
    uint64_t request;      /* 0: nobody reads */
    struct bytes question; /* struct get_audit, encoded */
};

struct effect_notify {
    uint64_t number;
    struct bytes webhook, mail, alertmanager; /* one of the three */
    struct bytes alerts;                      /* struct alert_list, encoded */
    struct ulid cluster;
};

/* An instance by one of its ports. */
struct lookup_endpoint {
    struct ulid instance, node;
    struct ulid version; /* the specification that it runs; zero for a registration */
    struct bytes node_name, addr;
    struct bytes port_name; /* empty, and port 0: it has none */
    uint16_t port;
    uint32_t weight;      /* its share beside the others; LOOKUP_WEIGHT unless it is known better */
    uint32_t distance_us; /* round trip from this host; LOOKUP_FAR: not known */
    bool own_tags;        /* these, in place of the service's; its meta, too */
    const struct bytes *tags;
    uint32_t tags_n;
    const struct pair *meta;
    uint32_t meta_n;
    enum endpoint_health health;
    bool by_host;              /* its health is that of its host's checks */
    bool tunneled;             /* it has a private address, which is reached through WireGuard */
    bool in_transition;        /* it is starting or leaving on this host */
    enum endpoint_health own;  /* by_host: what it would be without them */
    struct bytes registration; /* its name; empty: Kith started it */
    uint32_t ttl_ms;           /* of a registration that has to be renewed */
    struct bytes output;       /* what is said to its health, for people */
    /* All that its health is made of, of a registration with several checks; none: it has one at most, as above. */
    const struct endpoint_check *checks;
    uint32_t checks_n;
};

/* In the meta of a registration that a former version wrote: what its check is called, when not after itself. */
#define LOOKUP_META_CHECK "kith-check"
/* Likewise of one that stands for a host that is no member: its name. */
#define LOOKUP_META_HOST    "kith-host"
#define LOOKUP_META_ADDRESS "kith-host-address" /* and where that host is */
/* With partition: quorum, an instance's fencing number. */
#define LOOKUP_META_FENCE "kith-fence"
/* Of a service that is reached through the mesh: where, on this host. */
#define LOOKUP_META_MESH "kith-mesh"
/* Of a service of another cluster: what that one is called here. */
#define LOOKUP_META_CLUSTER "kith-cluster"
/* "PASSING WARNING": its weight while it is passing, and while it has a warning. */
#define LOOKUP_META_WEIGHTS "kith-weights"
/* And the number of its place among the tags: one that is too long to stand there. Readers put it back
 * (fingerprint_in_order()). */
#define LOOKUP_META_TAG "kith-tag-"

/* Prepared queries are told as services of a namespace of their own, without endpoints: the name is that of the query
 * in lower case behind a mark, which is all of it for the template that answers for everything; one of its meta, called
 * like the namespace, is the row. */
#define LOOKUP_QUERIES    "query"
#define LOOKUP_QUERY_MARK "\n"

#define LOOKUP_WEIGHT 100u
#define LOOKUP_FAR    UINT32_MAX

/* All that there is to know of one service, in place of what was said of it before. */
struct lookup_service {
    struct bytes space, name;
    bool gone;                /* there is no such service any more */
    const struct bytes *tags; /* of every endpoint that has none of its own */
    uint32_t tags_n;
    const struct pair *meta; /* likewise */
    uint32_t meta_n;
    const struct lookup_endpoint *endpoints; /* near ones first */
    uint32_t endpoints_n;
    const struct lookup_endpoint *failing; /* not to be used: for those who want to see them */
    uint32_t failing_n;
};

/* All that there is to know of one member, or of a host that is none and was registered, in place of what was said of
 * it before. */
struct lookup_member {
    struct ulid id;
    bool foreign; /* no member: only name and host count; the lookup file has none of them */
    enum member_state state; /* MEMBER_STATE_UNKNOWN: it is not known any more */
    bool restarting;         /* dead, and expected back */
    struct bytes name, host; /* host: the address that its services are reached at */
    struct bytes version;    /* of its program; the look-up file has none of them */
    uint64_t incarnation;
    const struct pair *tags;
    uint32_t tags_n;
    const struct endpoint_check *checks; /* of the host; the lookup file has none of them */
    uint32_t checks_n;
};

/* Of one of the services of an effect that is reached through the mesh. */
struct lookup_mesh {
    struct bytes service;
    struct bytes address;       /* on this host: 127.77.x.y:PORT */
    const struct pair *callers; /* who has another one, by which it is known, and that */
    uint32_t callers_n;
    struct mesh_spec spec;
    struct bytes relay; /* of another cluster: the name to ask for (mesh/mesh_relay.h), */
    const struct lookup_endpoint *gates; /* and whom, in place of its endpoints */
    uint32_t gates_n;
    struct ulid version; /* the specification that it is to run */
    bool held;           /* it may have no instance until somebody asks for it */
    uint32_t at_once;    /* requests that one instance handles; 0: it is not scaled by requests */
    uint32_t withdrawn;  /* a bit for each of its trials that some host found bad, */
    struct bytes why;    /* and the last one, for people */
};

/* A name that was never reported is not there. Nothing is shown between `anew` and `whole` but what was. */
struct effect_lookup {
    bool anew; /* all services follow, from here on: what was told before does not count */
    const struct lookup_service *services;
    uint32_t services_n;
    bool whole; /* with these all services and members have been reported */
    const struct lookup_member *members;
    uint32_t members_n;
    uint64_t number;                /* all that was promised for it is told (lookups_promise()) */
    bool mesh_used;                 /* something on this host reaches services through the mesh */
    const struct lookup_mesh *mesh; /* mesh_used: of those services that are in it, and no others */
    uint32_t mesh_n;
};

struct told_key {
    bool gone; /* there is no such key; only info.key counts */
    struct key_info info;
};

struct told_session {
    bool gone; /* it has ended, or its node has; only the ids count */
    struct ulid id, node;
    struct session_row session;
};

/* A row about who may do what (auth/rolebook.h). */
struct told_access {
    uint32_t table;
    struct bytes key;
    struct bytes value; /* empty: it is gone */
};

/* What has changed, at once. Nothing is shown between `anew` and `whole`. */
struct effect_keys {
    uint64_t
        number; /* counts these, from 1: answers to changes say which has them (keys_changed.told) */
    bool anew;  /* all follow, from here on */
    bool whole; /* with these all have been told */
    const struct told_key *keys;
    uint32_t keys_n;
    const struct told_session *sessions;
    uint32_t sessions_n;
    const struct told_access *access; /* all of these come before the first key */
    uint32_t access_n;
    struct ulid cluster; /* that tokens have to be of */
};

/* Copies that share nothing with what they were made of; all they point to is in mem. */
struct lookup_service lookup_service_copy(struct arena *mem, const struct lookup_service *s);
struct lookup_member lookup_member_copy(struct arena *mem, const struct lookup_member *m);

struct effect_backup {
    uint64_t number;   /* 0: no client asked for it */
    struct bytes path; /* absolute, or a name in the data directory */
};

/* A stream_open came by this route, from a live member that was admitted: whoever takes it is decided by its
 * purpose. */
struct effect_stream {
    struct ulid node;
    bool on; /* false: all streams with this node end; the rest is empty */
    uint64_t route;
    struct key32 key; /* of its frames; zero with --insecure */
    struct bytes frame;
};

/*
 * The data folder of a slot on another host, as it is there, shall be here. A pass copies what differs, so the first
 * one is taken while the service still runs there, and the last one when it has ended: only then there is a folder that
 * a service can start with. A folder that was here before is kept beside it (daemon/lineage.h). Asked again after a
 * failure, or by a new daemon, it goes on with what is here already.
 */
enum data_pass {
    DATA_PASS_LIVE, /* the service may still write there */
    DATA_PASS_LAST, /* it does not: afterwards the folder stands where EFFECT_START looks for it */
    DATA_PASS_GIVE_UP, /* nobody wants it any more: what was brought is removed. No answer */
    DATA_PASS_REMOVE, /* what this host has of `data`, in its place or aside, is removed. Answered if `number` is set */
    DATA_PASS_CREATE, /* a new volume, filled from the blob `seed` if there is one */
    DATA_PASS_PROBE, /* nothing is copied: checks that this host could start `probe`, and fetches its image */
    DATA_PASS_SYNC, /* the files of the blob `seed` are copied into an existing volume */
};

struct effect_move_data {
    uint64_t number; /* repeated in the answer */
    enum data_pass pass;
    struct ulid cluster;
    struct bytes service, slot; /* as in effect_start */
    struct bytes user;          /* likewise: whose folder it will be */
    struct ulid from;
    struct bytes uri; /* of its bulk ROUTER */
    uint64_t rate;    /* bytes a second at most; 0: as this daemon was told (--stream-rate) */
    struct ulid data; /* its lineage */
    bool numeric_ids; /* owners are copied as numbers, which the other host has to understand */
    bool keep_times;  /* DATA_PASS_CREATE: the files keep the times that the seed has */
    struct bytes seed;
    struct bytes
        probe; /* an encoded run_intent with argv, user, container and artifact; empty: it only answers */
};

/* The next part of a blob that a client uploads. EVENT_DATA_MOVED answers, for the last part once it is on disk. */
struct effect_blob {
    uint64_t number; /* repeated in the answer */
    uint64_t upload; /* the same for all parts */
    struct bytes digest;
    uint64_t size, offset;
    struct bytes data;
};

/* Work on this host's image store. EVENT_DATA_MOVED answers. The structs are those of proto/image.toml. */
enum images_task {
    IMAGES_TASK_CATALOG, /* stores the image_catalog `order`; the result is an image_inventory */
    IMAGES_TASK_COPY,    /* fetches the reference `order` from another host */
    IMAGES_TASK_PRUNE,   /* removes the images that are neither in the catalog nor in use */
    IMAGES_TASK_RESOLVE, /* `order` is a resolve_order; the result is resolved_images */
    IMAGES_TASK_PUSH,    /* `order` is a push_order; the result is a push_result */
    IMAGES_TASK_LAYER,   /* `order` is a put_layer; the result is layer_received */
};

struct effect_images {
    uint64_t number; /* repeated in the answer */
    enum images_task task;
    struct ulid cluster;
    struct bytes order;
};

/* A task of kith-backup. EVENT_DATA_MOVED answers. */
struct effect_data_backup {
    uint64_t number;        /* repeated in the answer */
    struct bytes workspace; /* unless it is empty, a task with the same one is killed first */
    struct bytes order;     /* a backup_order; empty: nothing is started */
    bool pool;              /* it is a task of the pool */
    /* A task that receives a snapshot is joined to a stream: */
    struct bytes header; /* a copy_wanted; empty: there is no stream */
    struct ulid cluster, from;
    struct bytes uri; /* of its bulk ROUTER */
};

struct effect_log {
    enum log_level level;
    struct bytes text;
};

struct effect {
    enum effect_kind kind;
    uint64_t wait; /* store token; 0: none */
    union {
        struct effect_send send;
        struct effect_reply reply;
        struct bytes publish; /* the frame */
        struct effect_subscribe subscribe;
        struct effect_ring ring;
        struct effect_admit admit;
        struct effect_store store;
        struct effect_claim claim;
        struct effect_start start;
        struct effect_files files;
        struct effect_size size;
        struct effect_signal signal;
        struct effect_lease lease;
        struct ulid clean;
        struct effect_check check;
        struct effect_read_log read_log;
        struct effect_log_source log_source;
        struct bytes read_zone; /* its name, such as Europe/Berlin */
        struct effect_exec exec;
        struct effect_metrics figures;
        struct effect_read_history read_history;
        struct effect_audit audit;
        struct effect_notify notify;
        struct effect_mend mend;
        struct effect_lookup lookup;
        struct effect_mesh_trust mesh_trust;
        struct effect_mesh_relay mesh_relay;
        struct effect_ingress ingress;
        struct effect_certificates certificates;
        struct effect_acme acme;
        struct effect_telemetry telemetry;
        struct effect_push_metrics push_metrics;
        struct network_plan network;
        struct effect_keys keys;
        struct effect_backup backup;
        struct effect_stream stream;
        struct effect_move_data move_data;
        struct effect_blob blob;
        struct effect_images images;
        struct effect_data_backup data_backup;
        struct effect_log log;
        struct effect_ring
            gateway; /* keys of this cluster's gateways; all zero: none is needed here */
        struct bytes export_text; /* lines */
        bool again;               /* exit: with what is stored then */
    };
};

struct effects { /* a zeroed one is valid and empty */
    struct effect *items;
    size_t count, cap;
    uint64_t wait; /* stamped on what is added from now on */
    struct arena mem;
};

void effects_deinit(struct effects *e);
void effects_reset(struct effects *e);                   /* also sets wait to 0 */
void effects_swap(struct effects *a, struct effects *b); /* nothing is copied */
/* Appends all of `from`, which is empty afterwards. What they point to is not copied. */
void effects_move(struct effects *e, struct effects *from);
uint64_t effects_wait(struct effects *e, uint64_t token); /* returns the former, to set it back */

/* Appends a deep copy of *effect, wait included; returns it. The one way in for all kinds. */
struct effect *effects_add(struct effects *e, const struct effect *effect);

void effect_send(struct effects *e, struct bytes uri, enum wire_lane lane, struct bytes frame);
void effect_reply(struct effects *e, uint64_t route, struct bytes frame);
void effect_publish(struct effects *e, struct bytes frame);
void effect_subscribe(struct effects *e, struct bytes uri, bool on);
void effect_log(struct effects *e, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* One line, for traces and failed tests; secrets are left out. */
void effect_print(struct buf *out, const struct effect *effect);

/* Equal effects give equal bytes and different ones different bytes: what trace hashes are made of.
 */
void effect_encode(struct buf *out, const struct effect *effect);

#endif
