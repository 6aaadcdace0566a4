#ifndef KITH_TEST_CONTROL_WORLD_H
#define KITH_TEST_CONTROL_WORLD_H
/*
 * A simulated cluster of a few hosts in virtual time. Each runs the real control, state and membership code, and rows
 * replicate instantly. A mock daemon (shell.c) runs processes whose behaviour the test scripts. Every externally
 * visible action is logged, so that tests can check the order of events.
 */
#include "core/control/control.h"
#include "core/control/control_internal.h"
#include "core/state/journal.h"
#include "core/wire/frame.h"
#include "sim/sim_data_dirs.h"

#define WORLD_NODES_MAX 8
#define LATENCY         (1 * KITH_MS) /* of everything the shell and the network do */

enum trait {                            /* of a service's processes */
             TRAIT_CRASHES = 1,         /* ends with status 7 soon after its start */
             TRAIT_DEAF = 2,            /* SIGTERM does nothing */
             TRAIT_SICK = 4,            /* checks fail */
             TRAIT_BROKEN = 8,          /* cannot be started */
             TRAIT_MUTE = 32,           /* checks are never answered */
             TRAIT_FINISHES = 64,       /* ends with status 0 soon after its start */
             TRAIT_CHECKS_NOTHING = 16, /* specifications made by world_spec() have no check */
};

struct process {
    struct ulid instance;
    uint32_t pid;
    bool running;
    int64_t exit_status, started_ms;
    char service[32], slot[32];
    char env
        [256]; /* KEY=value;KEY=value; With MODE=sick its checks fail, with MODE=crash it ends at once */
    char at[24]; /* the only address that it listens at: its variable AT; empty: everywhere */
    struct bound_port ports[8];
    char port_names[8][16];
    uint32_t ports_n;
    uint32_t address, group; /* in a private network */
    bool sick;               /* this very one */
    struct {
        kith_time until_us, written_us, grace_us;
        bool unlimited, lapsed, freezes, frozen;
    } lease; /* lease_timers.h */
    struct process *next;
};

struct node {
    struct world *world;
    unsigned index;
    struct ulid id;
    char name[8], host[24], bulk[40];
    char bind[24]; /* the daemon's address; empty: `host` */
    uint64_t incarnation, boots;
    bool up;
    uint32_t older;      /* levels that its program lacks, as its member row says (members.h) */
    bool resigns;        /* as its member row says */
    uint64_t store;      /* likewise */
    uint64_t kernel;     /* likewise, its boot id; 0: the daemon cannot reboot the host */
    bool needs_reboot;   /* likewise */
    bool dark;           /* its host has no power: nothing answers there */
    const char *lacks;   /* whose program is not installed there */
    const char *breaks;  /* whose program ends with status 7 there soon after its start */
    const char *mute_to; /* an address that nothing of it reaches */
    const char *ails;    /* whose checks fail there, whenever it was started */
    const char *cost;    /* its tag; NULL: none */
    bool fails_probes;   /* it says that it could start nothing (core/control/host/preflight.h) */
    bool full;           /* its disk has no room for what a process needs */
    bool unheard;        /* this host cannot reach the alert receivers */
    bool still;          /* its registry's disk takes no writes: nobody hears of what it decides */
    kith_time slept_us;  /* it was suspended for so long: no timer counted that */
    kith_time ahead_us;  /* of its wall clock */
    bool carries;        /* the message bus: kithd --messages */
    const char *doors;   /* into that, which it asks for; NULL: none */
    bool cut_from[WORLD_NODES_MAX];
    struct resources capacity, claims; /* read when it starts */
    struct state *state;
    struct members *members;
    struct control *control;
    struct journal *journal;
    struct rng rng;
    struct ulid_source ulids;
    struct post post;
    struct effects out;
    struct process *processes;
    struct disk_row *disk;
    size_t disk_n;
    struct buf missed; /* of size_t: the payloads in world.pushed that it lacks, if world.repairs */
};

struct world {
    kith_time now_us;
    kith_time busy_until_us;        /* until then every instance has a request to answer */
    kith_time start_times_ahead_us; /* added to the start time that new processes report */
    kith_time reply_delay_us;       /* added to each response of one host to another */
    kith_time send_delay_us;        /* added to each request of one host to another */
    bool opened; /* processes with MODE=closed or "one port" listen on all ports */
    struct node nodes[WORLD_NODES_MAX];
    unsigned nodes_n;
    struct pending *pending;
    size_t pending_n;
    uint64_t order;
    struct bytes *pushed; /* all rows payloads ever sent, for those who come back */
    size_t pushed_n;
    uint32_t last_pid;
    struct sim_data_dirs *data_dirs;
    struct volume_disks *volumes;
    struct pool_disks *pools; /* takes the place of `volumes`; may be NULL */
    bool repairs;             /* a host that returns gets rows by world_repair() only */
    bool no_room;             /* for data that are brought */
    uint64_t written,
        grows; /* size of each instance's directory, and its growth per measurement, in bytes */
    const char *bad_path;       /* checks of it fail everywhere; NULL: none */
    uint16_t taken_port;        /* on every host by somebody else; 0: none */
    struct network_range range; /* of hosts that start from now on; zero: the default */
    void (*on_acme)(struct node *n, const struct effect_acme *task); /* may be NULL */
    bool (*on_effect)(struct node *n, const struct effect *e); /* true: handled; may be NULL */
    void (*on_plan)(struct node *n, const struct network_plan *plan); /* may be NULL */
    struct {
        char service[32];
        unsigned traits;
    } traits[16];
    struct buf log; /* "start redis 0@a\n" ... */
    /* The last answer to a client. */
    uint32_t reply_kind;
    uint64_t reply_wait;
    struct buf reply;
    uint64_t correlation;
    struct arena says; /* of world_says() */
    struct arena kept; /* until the world ends */
};

struct world *world_new(unsigned nodes);
void world_free(struct world *w);
void world_join(struct world *w); /* one more */

void world_run(struct world *w,
               kith_time for_us); /* until something happens at that time or later */
void world_pass(struct world *w, kith_time for_us); /* exactly so long */
/* Runs until the condition holds, for `for_us` at most; fails the test when it never does. */
#define world_until(w, condition, for_us)                                                          \
    do {                                                                                           \
        kith_time until_us_ = (w)->now_us + (for_us);                                              \
        while (!(condition) && (w)->now_us < until_us_)                                            \
            world_step(w);                                                                         \
        if (!(condition))                                                                          \
            world_complain(w, #condition);                                                         \
        assert_true(condition);                                                                    \
    } while (0)
void world_step(struct world *w); /* the next thing that happens */
void world_complain(struct world *w, const char *condition);

/* Members. */
void world_kill(struct world *w,
                unsigned node); /* with all that it runs; the others say it is dead */
void world_power_off(struct world *w, unsigned node); /* the same, and nothing answers there */
void world_darken(struct world *w,
                  unsigned node);                 /* its daemon is away, and now its host as well */
void world_crash(struct world *w, unsigned node); /* the daemon only: its processes go on */
/* The daemon only, and it says that it is back within so long. */
void world_pause(struct world *w, unsigned node, kith_time back_us);
void world_restart(struct world *w, unsigned node);
void world_restart_empty(struct world *w, unsigned node); /* and nothing it left is found */
/* Restarts the daemon as a version with this feature level, and lets the others notice. */
void world_downgrade(struct world *w, unsigned node, uint32_t level);
void world_cut(struct world *w, unsigned a, unsigned b); /* rows do not pass; both say so */
void world_isolate(struct world *w, unsigned node);      /* from all others */
void world_split(struct world *w, unsigned first);       /* those before it from the rest */
void world_heal(struct world *w, unsigned a, unsigned b);
/* Each host gets the rows that it has missed, if a host that has them reaches it. */
void world_repair(struct world *w);
void world_revive(struct world *w, unsigned node);               /* refutes a verdict */
void world_dead(struct world *w, unsigned about, unsigned by);   /* a verdict */
void world_forget(struct world *w, unsigned about, unsigned by); /* as `kith forget` */
void world_leave(struct world *w, unsigned node);                /* as `kith leave` */
void world_shut_down(struct world *w, unsigned node); /* as SIGINT: it leaves, and keeps its vote */

/* Requests, as a person at this node's socket. */
void world_request(struct world *w, unsigned node, enum wire_kind kind, struct bytes payload);
void world_request_as(struct world *w, unsigned node, enum principal_kind who, enum wire_kind kind,
                      struct bytes payload);
/* The answer, in w->kept, also when another host has to give it; NULL: it was refused. */
const void *world_question(struct world *w, unsigned node, enum wire_kind kind,
                           const void *request);
void world_apply(struct world *w, unsigned node, const struct service_spec *specs, uint32_t n);
void world_apply_id(struct world *w, unsigned node, const struct service_spec *specs, uint32_t n,
                    const struct ulid *id);
void world_change(struct world *w, unsigned node, enum command_kind kind, const char *service,
                  uint32_t count, bool cascade);
bool world_done(struct world *w); /* the last request was answered by `changed` */
bool world_refused(struct world *w, const char *part); /* it failed, and its text has this in it */

/* Specifications: redis with one port, api that needs redis and has its endpoint, web that needs api. */
struct service_spec world_spec(const char *name, uint32_t count, const char *needs);
/* With edges and no variables, in w->kept: "db:stop cache? queue" needs db and queue, and wants cache. */
struct service_spec world_edges(struct world *w, const char *name, uint32_t count,
                                const char *edges);
/* Without needs, and with MODE in its environment. */
struct service_spec world_mode(const char *name, uint32_t count, const char *mode);
uint32_t world_with(struct world *w, const char *service,
                    const char *env); /* processes that have this in their environment */
void world_trait(struct world *w, const char *service, unsigned traits);
void world_sick(struct world *w, unsigned node, const char *service, bool sick); /* on one host */

/* What there is. */
const struct instance_row *world_says(struct world *w,
                                      const struct instance *i); /* until the next */
uint32_t world_healthy(struct world *w, unsigned node,
                       const char *service);                  /* as that node sees it */
uint32_t world_running(struct world *w, const char *service); /* processes, on all hosts */
uint32_t world_running_on(struct world *w, unsigned node, const char *service);
const char *world_env(struct world *w,
                      const char *service); /* of the first process of it that runs */
const struct service *world_service(struct world *w, unsigned node, const char *service);
unsigned world_host_of(struct world *w,
                       const char *service); /* node of the first process that runs */
/* How many events of this kind that node has seen with `part` in their text. */
unsigned world_events(struct world *w, unsigned node, const char *what, const char *part);
/* Position in the log, counted from 1; 0: not there. `after`: beyond this one. */
size_t world_logged(struct world *w, const char *line, size_t after);
size_t world_log_end(struct world *w);
bool world_agree(struct world *w); /* all live nodes hold the same */

/* -- between the files of the world itself: world.c (steps), world_life.c (starts, cuts), world_ask.c, shell.c -- */

enum pending_kind { PENDING_EVENT, PENDING_ROWS, PENDING_FRAME, PENDING_TIMER };
#define CLIENT_ROUTE 1000000u /* routes below are nodes */

struct disk_row {
    bool local;
    struct bytes key, value;
};
extern const struct ulid world_cluster;
/* A turn of its machine from outside; world_finish() does what it asks for. */
struct turn world_begin(struct node *n);
void world_finish(struct node *n, struct turn *t);
void world_send(struct node *n); /* what was written until now */
void world_send_rows(struct node *from, struct node *to, struct bytes payload);
void world_drop(struct bytes b);

struct pending {
    kith_time at_us;
    uint64_t order;
    unsigned node, from;
    enum pending_kind kind;
    struct event event; /* its texts in `text` */
    struct bound_port ports[8];
    uint64_t boots; /* of the node it is for: what was meant for an earlier run is lost */
    struct bytes payload;
    uint64_t
        route; /* of rows: their place in world.pushed, counted from 1; of a timer: its argument */
    void (*timer)(struct node *n, uint64_t argument);
};
/* It fires whether or not the daemon runs. */
void world_timer(struct node *n, kith_time in_us, void (*timer)(struct node *n, uint64_t argument),
                 uint64_t argument);
void world_later(struct world *w, unsigned node, kith_time in_us, struct pending pending);
void world_say(struct world *w, const char *format, ...) __attribute__((format(printf, 2, 3)));
unsigned world_traits(struct world *w, const char *service);
void shell_do(struct node *n, const struct effect *e);
void shell_exit(struct node *n, struct process *p, int64_t status);
struct process *shell_find(struct node *n, const struct ulid *instance);
void shell_free(struct node *n);

#endif
