#ifndef KITH_ADMIN_AUDIT_LOGS_H
#define KITH_ADMIN_AUDIT_LOGS_H
/*
 * Reads the audit logs of a cluster. Each host has its own log, and the connected host forwards the requests. A head is
 * a signed checkpoint of a log. Other hosts, the witnesses, keep copies of it, so that truncation or rewriting can be
 * detected. Functions that return an int return an exit status.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/audit.h"

#define AUDIT_WITNESSES 3u

struct audit_host {
    struct ulid id;
    char name[MEMBER_INFO_NAME_MAX + 1];
    bool alive;
    bool chosen; /* selected for reading */
};

struct audit_hosts {
    /* All members, ordered by id. The caller frees the array with mem_free(), even after an error. */
    struct audit_host *items;
    uint32_t count;
    bool enabled; /* the audit log is enabled */
};

/* `only` is the name or id of the host to choose. NULL chooses all. Reports a failure. */
int audit_logs_list_hosts(struct audit_hosts *ret, struct connection *conn, const char *only);

/* Receives whole lines, which it must not keep. A status other than KITH_DONE ends the reading. */
typedef int audit_consumer(void *arg, struct bytes lines);

/* Passes all pages of one host's log to `consume`, and resets conn->mem after each. If the host fails, the reason is
 * appended to *why, and nothing is printed. */
int audit_logs_read_host(struct connection *conn, const struct audit_host *host,
                         struct get_audit query, audit_consumer *consume, void *arg,
                         struct buf *why);
/* Reads the logs of all chosen hosts. A host that fails is reported and counted in *ret_missing, but does not fail
 * the call. */
int audit_logs_read_all(struct connection *conn, const struct audit_hosts *hosts,
                        struct get_audit query, audit_consumer *consume, void *arg,
                        uint32_t *ret_missing);

/* Appends the distinct signed heads of the log of hosts->items[index], as stored by that host and by the next
 * AUDIT_WITNESSES live hosts. Returns how many of them did not respond. */
uint32_t audit_logs_read_heads(struct buf *out, struct connection *conn,
                               const struct audit_hosts *hosts, uint32_t index);

#endif
