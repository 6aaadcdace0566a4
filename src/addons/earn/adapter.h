#ifndef KITH_EARN_ADAPTER_H
#define KITH_EARN_ADAPTER_H
/*
 * An adapter defines the requests to a node of one earning network (a protocol, such as Storj), and parses the
 * responses into a reading. A poll is a few sequential, read-only requests, which the caller sends to the account's
 * URLs.
 *
 * Error messages never include a node's response, since it might repeat the secret.
 */
#include "addons/earn/terms.h"
#include "lib/base/arena.h"

enum health_level { NODE_HEALTHY, NODE_AT_RISK, NODE_BARRED };

#define STAKES_MAX 64

struct stake { /* The unpaid earnings from one Streamr sponsorship. */
    int64_t id;
    money owed;
};

struct reading {
    char node[2 * NAME_SIZE];
    money counted; /* The earnings counter: see enum counting. */
    money before;  /* For COUNTS_MONTH: the previous month's earnings. */
    /* Withheld by the network; earned but not paid out yet; and paid out. */
    money held, owed, paid;
    struct stake stakes[STAKES_MAX];
    size_t stakes_n;
    int64_t disk_bytes, egress_bytes, uptime_s, tasks, peers;
    int64_t health; /* enum health_level */
    char remark[REMARK_SIZE];
};

/* How a node counts its earnings. None reports an hourly rate. */
enum counting {
    COUNTS_MONTH,  /* since the month began, in UTC; it may be corrected downwards */
    COUNTS_TOTAL,  /* Since an arbitrary start. */
    COUNTS_STAKES, /* Per stake, since its last payout. */
};

enum secrecy { SECRET_NONE, SECRET_OPTIONAL, SECRET_NEEDED };

struct poll;

struct adapter_step {
    const char *path;
    /* Extends the path or writes a body; may be NULL. */
    void (*build)(struct buf *path, struct buf *body, const struct poll *p);
    /* Returns false if the format is unexpected. */
    bool (*parse)(struct poll *p, struct bytes json);
    bool optional; /* Reports no earnings, and not every node supports it. */
    bool to_chain; /* Sent to the account's `rpc` URL. */
};

struct adapter {
    const char *name;
    struct currency currency;
    enum counting counter;
    const char *quality; /* exact, estimated or scraped */
    enum secrecy secret;
    const char *scheme; /* Prefix of the secret in the Authorization header. */
    int64_t every_s;    /* Minimum poll interval. */
    /* How long a new node earns nothing. */
    int64_t vetting_s;
    const struct adapter_step *steps; /* Terminated by a NULL path. */
};

extern const struct adapter *const adapters[PROTOCOLS];

struct poll {
    const struct account *account; /* borrowed */
    int64_t now_s;
    size_t step;
    struct reading reading;
    money unsettled; /* Storj: last month's payout, until it appears in a pay stub. */
    char error[REMARK_SIZE];
    struct arena mem; /* Freed after each response. */
};

enum poll_result { POLL_CONTINUE, POLL_DONE, POLL_FAILED };

void poll_begin(struct poll *p, const struct account *a, int64_t now_s);
/* Builds the next request. If it has a body, it is a JSON POST. */
const struct adapter_step *poll_build_request(const struct poll *p, struct buf *path,
                                              struct buf *body);
/* Handles the response. For POLL_FAILED, p->error has the reason. */
enum poll_result poll_on_response(struct poll *p, long status, struct bytes body);

/* ---- for the adapters ---- */

#define EARN_COUNT_MAX (INT64_C(1) << 53)

extern const struct adapter adapter_golem, adapter_grass, adapter_storj, adapter_streamr;

struct bytes poll_json_member(struct poll *p, struct bytes object, const char *name);
/* Adds the amount in a JSON member to *sum. Returns false if it is not a number, or the sum is implausibly large. */
bool poll_add_amount(struct poll *p, money *sum, struct bytes object, const char *name,
                     unsigned scale);
bool poll_add_money(money *sum, money m);
/* Returns the count in a JSON member, or 0 if it is missing or invalid. */
int64_t poll_read_count(struct poll *p, struct bytes object, const char *name);
/* Keeps the first of the most severe remarks. */
void poll_set_remark(struct poll *p, enum health_level level, const char *text);

/* Months are counted from January 1970. */
int64_t month_of(int64_t at_s);
int64_t month_begin_s(int64_t month);
void month_write(struct buf *out, int64_t month); /* 2026-08 */
void day_write(struct buf *out, int64_t day);     /* 2026-08-21 */

#endif
