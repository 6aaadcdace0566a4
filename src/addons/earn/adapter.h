#ifndef KITH_EARN_ADAPTER_H
#define KITH_EARN_ADAPTER_H
/*
 * The requests to each protocol's node, and the meaning of its responses. A poll is a few sequential, read-only
 * requests, which the caller makes. An adapter has no address of its own: the only one is the account's.
 *
 * Error messages never include a node's response, since it might repeat the secret.
 */
#include "addons/earn/terms.h"
#include "lib/base/arena.h"

enum health_level { NODE_HEALTHY, NODE_AT_RISK, NODE_BARRED };

#define STAKES_MAX 64

struct stake { /* what a sponsorship of Streamr owes */
    int64_t id;
    money owed;
};

struct reading {
    char node[2 * NAME_SIZE];
    money counted; /* see enum counting */
    money before;  /* COUNTS_MONTH: of the month before */
    money held, owed, paid;
    struct stake stakes[STAKES_MAX];
    size_t stakes_n;
    int64_t disk_bytes, egress_bytes, uptime_s, tasks, peers;
    int64_t health; /* enum health_level */
    char remark[REMARK_SIZE];
};

/* None of the nodes says what it earns an hour. */
enum counting {
    COUNTS_MONTH,  /* since the month began, in UTC; it may be corrected downwards */
    COUNTS_TOTAL,  /* since some beginning of its own */
    COUNTS_STAKES, /* for each stake, since that was last paid out */
};

enum secrecy { SECRET_NONE, SECRET_OPTIONAL, SECRET_NEEDED };

struct poll;

struct adapter_step {
    const char *path;
    void (*more)(struct buf *path, struct buf *body, const struct poll *p); /* NULL: a plain GET */
    bool (*take)(struct poll *p, struct bytes json); /* false: it is not as documented */
    bool optional; /* it says nothing of money, and not every node has it */
    bool of_chain; /* it goes to the account's `rpc` */
};

struct adapter {
    const char *name;
    struct currency currency;
    enum counting counter;
    const char *quality; /* exact, estimated or scraped */
    enum secrecy secret;
    const char *scheme; /* before the secret in the header Authorization */
    int64_t every_s;    /* at least */
    int64_t vetting_s;
    const struct adapter_step *steps; /* the last has no path */
};

extern const struct adapter *const adapters[PROTOCOLS];

struct poll {
    const struct account *account; /* borrowed */
    int64_t now_s;
    size_t step;
    struct reading reading;
    money unsettled; /* Storj: of the month before, until a pay stub has it */
    char trouble[REMARK_SIZE];
    struct arena mem; /* of one answer */
};

enum poll_result { POLL_GOES_ON, POLL_DONE, POLL_FAILED };

void poll_begin(struct poll *p, const struct account *a, int64_t now_s);
/* The next request; a body makes it a POST of JSON. */
const struct adapter_step *poll_request(const struct poll *p, struct buf *path, struct buf *body);
/* Its answer. POLL_FAILED: p->trouble says why. */
enum poll_result poll_take(struct poll *p, long status, struct bytes body);

/* ---- for the adapters ---- */

#define COUNT_MOST (INT64_C(1) << 53)

extern const struct adapter adapter_golem, adapter_grass, adapter_storj, adapter_streamr;

struct bytes poll_member(struct poll *p, struct bytes object, const char *name);
/* Adds a member that is an amount. False: it is none, or the sum is beyond what any node earns. */
bool poll_add(struct poll *p, money *sum, struct bytes object, const char *name, unsigned scale);
bool poll_add_money(money *sum, money m);
/* A member that is a count; 0 where it is none. */
int64_t poll_count(struct poll *p, struct bytes object, const char *name);
/* Of several remarks the gravest stays, and of these the first. */
void poll_remark(struct poll *p, enum health_level level, const char *text);

/* Months are counted from January 1970. */
int64_t month_of(int64_t at_s);
int64_t month_begin_s(int64_t month);
void month_write(struct buf *out, int64_t month); /* 2026-08 */
void day_write(struct buf *out, int64_t day);     /* 2026-08-21 */

#endif
