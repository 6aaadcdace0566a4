#ifndef KITH_EARN_SERVE_H
#define KITH_EARN_SERVE_H
/*
 * The service kith-earn, which runs on every host. It has two threads, which share only the key-value store
 * (earn_api.h): one polls the accounts assigned to this host, and one makes decisions, on one host of the cluster.
 *
 * An account is a source of earnings in a network (protocol) such as Storj. A pool is the service that runs one
 * protocol's nodes. A move, or reallocation, shifts capacity between pools.
 */
#include "addons/earn/daemon/earn_api.h"
#include "addons/earn/notices.h"

#define SNAPSHOT_PAGE      20
#define SNAPSHOT_PAGES     (BOOK_SNAPSHOTS / SNAPSHOT_PAGE + 1)
#define MOVE_REQUEST_TTL_S 15

/* ---- earn_serve.c ---- */

/* Runs the service until SIGTERM or SIGINT. Returns the exit status. */
int earn_serve(const struct api_config *config);
bool earn_is_stopping(void); /* true after SIGTERM or SIGINT */
/* Loads the settings. On failure, sets a->why. `ret_json` and `ret_index` may be NULL. */
bool earn_load_settings(struct api *a, struct terms *ret, json_t **ret_json, uint64_t *ret_index);

/* ---- earn_poller.c, earn_decider.c: both run until earn_is_stopping() ---- */

void poller_run(const struct api_config *config);
void decider_run(const struct api_config *config);

/* ---- earn_idle.c ---- */

/* Gives the service's local instances idle CPU and I/O priority. A stopping instance gets normal priority back;
 * otherwise it would be slowest to release its capacity just when the host is busiest. Returns false if this host
 * has no instance. */
bool pool_set_idle_priority(struct api *a, const char *service);

/* ---- earn_pools.c ---- */

struct pool_service {
    int64_t count, running, healthy, limit_millis;
    bool exists, every_host;
    bool requests_resources; /* it reserves capacity that other services may need */
};

/* Returns false if a request to the daemon fails. */
bool pools_get(struct api *a, const struct terms *settings, struct pool_service ret[PROTOCOLS],
               struct earn_pool_status ret_observed[PROTOCOLS]);
/* On failure, these set a->why. Rolling back a deleted service succeeds. */
bool pool_roll_back(struct api *a, const struct pool_step *step, const char *cause);
bool pool_scale(struct api *a, const char *service, int64_t count, const char *cause);

/* Resizes the pool to step->to, and waits for the change to take effect. Meanwhile it polls `abort_reason`, which
 * returns NULL to keep waiting. */
bool pool_resize(struct api *a, const struct pool_step *step, const char *cause, int64_t timeout_s,
                 const char *(*abort_reason)(void *arg), void *arg);

/*
 * ---- earn_loan.c ----
 *
 * Ordinary services default to the lowest priority, 0, and services of equal priority never preempt each other. So
 * when an ordinary service lacks capacity, the pools are scaled down until it fits, and then scaled up again. Pool
 * instances that still fit restart, and the others wait for capacity like preempted instances.
 */

/* `unsatisfiable` maps each service that did not fit even with the pools empty to its version and count at that
 * time. */
struct capacity_watch { /* zero-initialize */
    json_t *unsatisfiable;
    char borrower[NAME_SIZE];
};

/* True if an ordinary service lacks capacity and the pools can lend some. Stores the service's name in w->borrower. */
bool loan_is_needed(struct capacity_watch *w, struct api *a, const struct terms *settings,
                    const struct pool_service pools[PROTOCOLS]);
/* Records the current counts of the pools that can lend, to be restored after the loan. */
void loan_begin(struct reallocation *ret, const struct capacity_watch *w,
                const struct terms *settings, const struct pool_service pools[PROTOCOLS],
                int64_t now_s);
void loan_free_capacity(struct capacity_watch *w, struct api *a, const struct reallocation *loan);

/* ---- earn_status.c: output for users; all return new references ---- */

struct overview {
    const struct earn_snapshot *snapshot;
    const struct desk *state;
    const struct proposal *proposal;
    const struct notices *notices;
    const money *rates;
    const char *host, *rates_error;
};

json_t *status_json(const struct overview *o);
json_t *report_json(const struct overview *o);
json_t *snapshot_json(const struct account *a, const struct cashbook *b);
json_t *notice_json(const struct notice *n);
json_t *reallocation_json(const struct reallocation *r);
json_t *money_json(money m, unsigned scale);

#endif
