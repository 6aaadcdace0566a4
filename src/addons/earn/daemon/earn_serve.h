#ifndef KITH_EARN_DAEMON_SERVE_H
#define KITH_EARN_DAEMON_SERVE_H
/*
 * The service kith-earn, which runs on every host. It has two threads, which share only the key-value store
 * (earn_api.h): one polls the accounts assigned to this host, and one makes decisions, on one host of the cluster.
 */
#include "addons/earn/daemon/earn_api.h"
#include "addons/earn/notices.h"

#define SNAPSHOT_PAGE  20
#define SNAPSHOT_PAGES (BOOK_SNAPSHOTS / SNAPSHOT_PAGE + 1)
#define WISH_LASTS_S   15

/* ---- earn_serve.c ---- */

/* Runs the service until SIGTERM or SIGINT. Returns the exit status. */
int earn_serve(const struct api_place *place);
bool earn_ends(void); /* the service was told to */
/* Reads the settings. False: a->why says why not. `ret_json` and `ret_index` may be NULL. */
bool terms_get(struct api *a, struct terms *ret, json_t **ret_json, uint64_t *ret_index);

/* ---- earn_poller.c, earn_decider.c: until earn_ends() ---- */

void poller_run(const struct api_place *place);
void decider_run(const struct api_place *place);

/* ---- earn_idle.c ---- */

/* Has the instances of a service on this host run only when nothing else wants the processor or the disk. One
 * that is to end gets its priority back: else it would keep its room the longer, the more that is needed. False: this
 * host has none. */
bool idle_keep(struct api *a, const char *service);

/* ---- earn_pools.c ---- */

struct pool_service {
    int64_t count, running, healthy, limit_millis;
    bool there, every_host;
    bool claims; /* it takes room that others may need */
};

/* False: the daemon does not answer. */
bool pools_get(struct api *a, const struct terms *t, struct pool_service ret[PROTOCOLS],
               struct pool_sight ret_sights[PROTOCOLS]);
/* False: a->why says why not. A service that is gone needs nothing put back. */
bool pool_put_back(struct api *a, const struct pool_step *step, const char *cause);
bool pool_scale(struct api *a, const char *service, int64_t count, const char *cause);

/* Sets the step's `to`, and waits until it holds. `hindrance` is asked meanwhile for a reason to give up, or NULL. */
bool pool_change(struct api *a, const struct pool_step *step, const char *cause, int64_t patience_s,
                 const char *(*hindrance)(void *arg), void *arg);

/* ---- earn_loan.c ----
 *
 * Ordinary services have priority 0 unless their file says more, which is the lowest, and equals never displace each
 * other. So when one finds no room, pools are scaled down until it has some, and then up again: those of their
 * instances that still fit start again, and the others wait for room, as displaced ones do. */

struct room_watch { /* a zeroed one has seen nothing */
    json_t
        *in_vain; /* services for which all that the pools have was too little, as they were then */
    char wanting[NAME_SIZE];
};

/* Whether w->wanting is an ordinary service that has no room, and the pools have some to give. */
bool room_is_wanted(struct room_watch *w, struct api *a, const struct terms *t,
                    const struct pool_service pools[PROTOCOLS]);
/* What is to be put back, whatever is lent. */
void room_loan_begin(struct reallocation *ret, const struct room_watch *w, const struct terms *t,
                     const struct pool_service pools[PROTOCOLS], int64_t now_s);
void room_lend(struct room_watch *w, struct api *a, const struct reallocation *loan);

/* ---- earn_status.c: what people see; new references ---- */

struct overview {
    const struct scene *scene;
    const struct desk *desk;
    const struct proposal *proposal;
    const struct notices *notices;
    const money *rates;
    const char *host, *rates_trouble;
};

json_t *status_json(const struct overview *o);
json_t *report_json(const struct overview *o);
json_t *snapshot_json(const struct account *a, const struct cashbook *b);
json_t *notice_json(const struct notice *n);
json_t *reallocation_json(const struct reallocation *r);
json_t *money_json(money m, unsigned scale);

#endif
