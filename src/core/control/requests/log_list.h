#ifndef KITH_CONTROL_REQUESTS_LOG_LIST_H
#define KITH_CONTROL_REQUESTS_LOG_LIST_H
/*
 * Finds the stored output of a service on all hosts. The cluster state lists only recent instances, so the host that a
 * client asks passes the question to every live host, LOG_LIST_WINDOW at a time. The response names each host that did
 * not report.
 */
#include "core/control/requests/reads.h"

#define LOG_LIST_WINDOW  32
#define LOG_LIST_WAITS   32
#define LOG_LIST_TIMEOUT (3 * KITH_SEC)

struct log_lists { /* a zeroed one is valid */
    struct log_survey *first;
    uint32_t count;
};

void log_lists_deinit(struct log_lists *l);

/* Splits list_logs.of. *ret_instance is zero unless it is the id of an instance; then the result is empty. */
struct bytes log_list_service(const struct context *c, struct bytes of, struct bytes *ret_slot,
                              struct ulid *ret_instance);

/* A list_logs that is authorized. A forwarded one is answered for this host only. */
void log_list_ask(struct log_lists *l, struct reads *r, struct context *c, struct turn *t,
                  const struct incoming *in, bool forwarded);

/* False: the event or the message is for something else. */
bool log_list_read(struct log_lists *l, struct context *c, const struct event_log_read *e);
bool log_list_forwarded(struct log_lists *l, struct context *c, const struct incoming *in);

/* Asks further hosts, and responds. Returns its deadline. */
kith_time log_list_settle(struct log_lists *l, struct reads *r, const struct context *c,
                          struct turn *t);

#endif
