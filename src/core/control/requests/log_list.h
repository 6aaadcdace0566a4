#ifndef KITH_CONTROL_REQUESTS_LOG_LIST_H
#define KITH_CONTROL_REQUESTS_LOG_LIST_H
/*
 * Finds the stored output of a service on all hosts. The cluster state lists only recent instances, so the host that
 * receives the request queries every live host, LOG_LIST_WINDOW at a time. The response names the hosts that did not
 * report.
 */
#include "core/control/requests/host_query.h"

#define LOG_LIST_WINDOW       32
#define LOG_LIST_SEARCHES_MAX 32
#define LOG_LIST_TIMEOUT      (3 * KITH_SEC)

struct log_searches { /* valid when zeroed */
    struct host_log_search *first;
    uint32_t count;
};

void log_searches_deinit(struct log_searches *l);

/* Parses list_logs.of. For SERVICE or SERVICE/SLOT, returns the service's name and zeroes *ret_instance. For an
 * instance id, stores it in *ret_instance and returns an empty name. */
struct bytes log_list_parse_target(const struct context *c, struct bytes of, struct bytes *ret_slot,
                                   struct ulid *ret_instance);

/* Handles an authorized list_logs. A forwarded request covers only this host. */
void log_list_on_request(struct log_searches *l, struct host_queries *r, struct context *c,
                         struct turn *t, const struct incoming *in, bool forwarded);

/* Both return false if the event or message belongs to no pending search. */
bool log_list_on_read(struct log_searches *l, struct context *c, const struct event_log_read *e);
bool log_list_on_response(struct log_searches *l, struct context *c, const struct incoming *in);

/* Queries further hosts, and responds to finished or expired searches. Returns the next deadline. */
kith_time log_list_reconcile(struct log_searches *l, struct host_queries *r,
                             const struct context *c, struct turn *t);

#endif
