#ifndef KITH_TEST_PEER_CLUSTERS_H
#define KITH_TEST_PEER_CLUSTERS_H
/*
 * Clusters of one whole peer each, in virtual time, with keys of their own and 100 ms between them. What a peer
 * stores is on disk at once. Frames arrive in order; while two are cut off from each other those under way are
 * lost.
 */
#include "core/peer/peer.h"
#include "core/pki/keys.h"
#include "core/state/state.h"
#include "core/wire/effect.h"

#define CLUSTERS_MAX   5
#define CLUSTERS_DELAY (50 * KITH_MS) /* one way */

struct cluster {
    struct peer *peer;
    struct ulid id, node;
    struct sign_pair issuer;
    struct sign_pair sign;
    struct curve_pair curve;
    char name[8], host[24], gate[32];
    struct buf token;
    bool open;              /* other clusters may connect */
    unsigned ways;          /* other clusters to which calls are handed on */
    unsigned served;        /* services that other clusters may call here */
    uint64_t frames, bytes; /* that it sent to others */
    uint32_t reply_kind;    /* of the last answer to a person */
    struct buf reply;
    struct buf heard; /* "TOPIC=PAYLOAD " of each message that a subscriber got */
};

/* What runs on the hosts; all of it ends. */
struct program {
    struct ulid instance;
    char service[64], value[64]; /* of the variable VALUE */
    unsigned at;
    uint64_t fence; /* of one that runs by a lease */
};
#define PROGRAMS_MAX 64u

struct clusters {
    kith_time now_us;
    struct rng rng;
    struct cluster all[CLUSTERS_MAX];
    unsigned n;
    kith_time late[CLUSTERS_MAX]; /* by which its wall clock is behind */
    int pace[CLUSTERS_MAX];       /* permille that its clock is fast; from the start on */
    /* A way by satellite: so long each way, and of each hundred frames so many come as late as TCP sends them again. */
    kith_time far_us;
    unsigned lost;
    kith_time last_us[CLUSTERS_MAX][CLUSTERS_MAX][2]; /* arrival: frames stay in order */
    bool cut[CLUSTERS_MAX][CLUSTERS_MAX];
    bool dark[CLUSTERS_MAX]; /* nobody accepts connections to its services */
    struct flight *flights;  /* in order of arrival */
    bool runs;               /* start services; otherwise they never become healthy */
    const char *printed;     /* by each of them */
    kith_time stop_delay_us; /* each takes this much longer to exit */
    struct program programs[PROGRAMS_MAX];
    unsigned programs_n;
    uint16_t busy[CLUSTERS_MAX]; /* CPU usage in permille, reported every second; 0: no reports */
    struct arena mem;            /* of what is read from answers */
    void (*seen)(void *arg, unsigned from, unsigned to,
                 struct bytes frame);                       /* NULL; each between clusters */
    void (*forge)(struct cluster *from, struct buf *frame); /* NULL; before it leaves */
    void *arg;
};

struct clusters *clusters_new(unsigned n, uint64_t seed); /* named a, b, ... */
/* Their clocks differ by up to a tenth. */
struct clusters *clusters_drifting(unsigned n, uint64_t seed);
void clusters_free(struct clusters *w);
void clusters_run(struct clusters *w, kith_time for_us);
void clusters_cut(struct clusters *w, unsigned a, unsigned b, bool on);

/* As a person at its socket. */
void clusters_ask(struct clusters *w, unsigned at, enum wire_kind kind, const struct buf *payload);
/* The same without waiting for an answer. */
void clusters_tell(struct clusters *w, unsigned at, enum wire_kind kind, const struct buf *payload);
/* The same at the port for clients, with a key that nobody has admitted. */
void clusters_tell_from_afar(struct clusters *w, unsigned at, enum wire_kind kind,
                             const struct buf *payload);
/* Sends a frame as if it came from the gateway of `from`. An answer arrives on the connection that `to` has made. */
void clusters_inject(struct clusters *w, unsigned from, unsigned to, bool answer,
                     struct bytes frame);

/* Creates a token that admits one cluster under the local name `name`. clusters_use() redeems it. */
void clusters_invite(struct clusters *w, unsigned at, const char *name, const char *exports,
                     struct buf *ret_token);
void clusters_use(struct clusters *w, unsigned at, const struct buf *token, const char *exports);
/* Two commands: `to` joins `from` as its own name says, and each exports these (NULL: nothing). */
void clusters_join(struct clusters *w, unsigned from, unsigned to, const char *from_exports,
                   const char *to_exports);
/* Its issuer says so; or somebody else does, with a key of his own. */
void clusters_place(struct clusters *w, unsigned at, const char *place, bool forged);
/* One rule in place of all: this service stays there; NULL: none. */
void clusters_stay(struct clusters *w, unsigned at, const char *service, const char *place);
/* Applies a mesh service that fails over to the clusters in `failover`. Its instance never becomes healthy. */
void clusters_apply(struct clusters *w, unsigned at, const char *service, const char *failover);
/* One that needs another one, with this in its variable VALUE; and what that is of the one that runs. */
void clusters_apply_user(struct clusters *w, unsigned at, const char *service, const char *needs,
                         const char *value);
const char *clusters_value(const struct clusters *w, unsigned at, const char *service);
/* A service of the stack shop, with Compose's default health check. It depends on `after`, unless that is empty. */
void clusters_apply_checked(struct clusters *w, unsigned at, const char *service,
                            const char *after);
/* At most one of it runs, with a fencing number; and that of the one that runs, or 0. */
void clusters_apply_fenced(struct clusters *w, unsigned at, const char *service);
uint64_t clusters_fence(const struct clusters *w, unsigned at, const char *service);
/* One that runs at this port, and others help out while it is busy: b, then c. */
void clusters_apply_busy(struct clusters *w, unsigned at, const char *service, uint16_t port);
void clusters_change(struct clusters *w, unsigned at, enum command_kind kind, const char *service);
/* So many of a service run in a cluster. */
unsigned clusters_running(const struct clusters *w, unsigned at, const char *service);
/* A service answers at this port of the cluster's host; port 0: no longer. */
void clusters_register(struct clusters *w, unsigned at, const char *service, uint16_t port);
/* Somebody there listens, for 10 s; and publishes. */
void clusters_subscribe(struct clusters *w, unsigned at, unsigned number, const char *pattern);
void clusters_publish(struct clusters *w, unsigned at, const char *topic, const char *payload,
                      unsigned times);
/* What another one may know of it: all services, one key prefix, one pattern of topics; NULL: none. */
void clusters_export(struct clusters *w, unsigned at, const char *to, const char *keys,
                     const char *topics);
/* The role of another one there, of rules such as "write * deny key:a"; NULL: it has none any more. */
void clusters_role(struct clusters *w, unsigned at, const char *of, const char *rules);
/* What `kith auth can bridge:OF RIGHT OBJECT` says: "yes: ..." or "no: ...", or why there is no answer. */
const char *clusters_can(struct clusters *w, unsigned at, const char *of, const char *need);
/* The port at which a cluster finds NAME or NAME@CLUSTER; 0: nowhere; the sum of several. */
uint32_t clusters_find(struct clusters *w, unsigned at, const char *name);

#endif
