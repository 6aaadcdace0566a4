#ifndef KITH_CONTROL_LOST_H
#define KITH_CONTROL_LOST_H
/*
 * Lost hosts, and which of their ports still respond. A silent daemon says little about its instances: it may have been
 * killed alone, be in an upgrade, or be partitioned together with its whole host. So before anything is placed
 * elsewhere, this host connects to the ports in question, once a second for as long as a caller needs the result. It
 * also probes the host of a daemon that announced a restart, since its instances stay in use in the meantime.
 *
 * The module keeps the time when each dead host was lost, and one result for each recently queried port.
 */
#include "core/state/members.h"
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define LOST_TIMEOUT (500 * KITH_MS) /* for a connection; no answer by then is silence */
#define LOST_AGAIN   (1 * KITH_SEC)  /* an answer is renewed after so long */
#define LOST_FORGET  (10 * KITH_SEC) /* and dropped when nobody wanted it for so long */
#define LOST_KNOCKS  4096u
#define LOST_FRESH   (1 * KITH_SEC)
#define LOST_BACK    (5 * KITH_SEC) /* so long what it had is doubted, unless it speaks of it */
/* When a cut heals, hosts are seen again one after the other within so long. */
#define LOST_REUNION (3 * KITH_SEC)
/* A host counts for lost_is_half() when it was alive so long before the other one was lost. */
#define LOST_WINDOW (10 * KITH_MIN)

enum answer {
    ANSWER_AWAITED, /* it is being asked for the first time */
    ANSWER_ACCEPTS, /* somebody listens */
    ANSWER_REFUSES, /* the host lives, and nobody listens */
    ANSWER_SILENCE,
};

struct lost_host {
    struct ulid id;
    kith_time lost_us;
    bool silent;   /* it is restarting, and nothing answers there: it has gone altogether */
    bool fresh;    /* for LOST_FRESH: what still answers there is being found out */
    bool replaced; /* another member has its address: what answers there is not its own */
    bool told;     /* of that */
};

/* One port of one host. */
struct knock {
    TREE_ENTRY(knock) by_port;
    struct ulid node;
    uint16_t port;
    uint64_t number; /* of the connection under way; 0: none */
    enum answer answer;
    kith_time asked_us, wanted_us;
};

static inline int knock_compare(const struct knock *a, const struct knock *b)
{
    int order = ulid_compare(&a->node, &b->node);

    return order ? order : (int)a->port - (int)b->port;
}

TREE_HEAD(knock_tree, knock);
TREE_FUNCTIONS(knock_tree, knock, by_port, knock_compare)

/* It is back, and its new daemon may not have said yet what still runs there. */
struct lost_back {
    struct ulid id;
    kith_time until_us;
};

struct lost { /* a zeroed one is valid and empty */
    struct lost_back *backs;
    size_t backs_n;
    struct lost_host *hosts;
    size_t hosts_n;
    kith_time found_us; /* when one that was lost last was alive again; 0: never */
    struct knock_tree knocks;
    uint32_t knocks_n;
    uint64_t last; /* number given out */
};

void lost_deinit(struct lost *l);
/* At start, once members are known: those that are dead were lost when their verdict says. */
void lost_start(struct lost *l, const struct members *members, const struct turn *t);
/* A member came, went, or changed. */
void lost_member(struct lost *l, const struct members *members, const struct ulid *node,
                 kith_time now_us);

/* Another daemon of a host that was lost is there. True below: LOST_BACK is over for *ret; call it until there is
 * none. */
void lost_returned(struct lost *l, const struct ulid *node, kith_time now_us);
bool lost_settled(struct lost *l, kith_time now_us, kith_time *at_us, struct ulid *ret);

/* NULL: it is not lost. */
const struct lost_host *lost_find(const struct lost *l, const struct ulid *host);

/* Asks the hosts of those that are restarting. True: *ret has fallen silent, answers again, or is fresh no longer; call
 * it until there is none. */
bool lost_watch(struct lost *l, struct turn *t, const struct members *members, kith_time *at_us,
                struct ulid *ret);
/* As it was last found by that. */
bool lost_is_silent(const struct lost *l, const struct ulid *host);
bool lost_is_fresh(const struct lost *l, const struct ulid *host);
/* Somebody listened at this port when it was last asked. */
bool lost_accepts(const struct lost *l, const struct ulid *host, uint16_t port);

/* Whether somebody listens at this port of a host; port 0: at its daemon's. `at_us` is lowered to when the answer may
 * be another. Beyond LOST_KNOCKS ports all is ANSWER_AWAITED. */
enum answer lost_ask(struct lost *l, struct turn *t, const struct member *host, struct bytes addr,
                     uint16_t port, kith_time *at_us);
/* Answer to a connection. False: it is a health check's. *ret_news: whose answer is another one than before; zero:
 * none. */
bool lost_checked(struct lost *l, const struct event_checked *e, struct ulid *ret_news);
void lost_time(struct lost *l, kith_time now_us); /* forgets what nobody wants */

/* How many of the hosts that are lost now were lost after that time. */
size_t lost_since(const struct lost *l, kith_time since_us);

/* Whether those alive are at least half of those that were alive LOST_WINDOW before this host was lost, without those
 * that left and those whose host answers: so this peer's part of the cluster is no small one that was cut off.
 * Never within LOST_REUNION after another one came back, which this one may be about to do, too. */
bool lost_is_half(struct lost *l, struct turn *t, const struct members *members,
                  const struct ulid *host, kith_time *at_us);

#endif
