#ifndef KITH_ADMIN_AUDIT_LOGS_H
#define KITH_ADMIN_AUDIT_LOGS_H
/*
 * Reads the audit logs of a cluster. Each host has its own log, and the connected host forwards the requests. Functions
 * that return an int return an exit status.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/audit.h"

#define AUDIT_WITNESSES 3u

struct audit_host {
    struct ulid id;
    char name[MEMBER_INFO_NAME_MAX + 1];
    bool alive;
    bool chosen; /* its log is wanted */
};

struct audit_hosts {
    struct audit_host *
        items; /* all members, ordered by id; the caller frees it with mem_free(), also after an error */
    uint32_t count;
    bool on; /* the audit log is enabled */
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
/* The same for all chosen hosts. One that fails is reported and counted in *ret_missing, but does not fail the call. */
int audit_logs_read_all(struct connection *conn, const struct audit_hosts *hosts,
                        struct get_audit query, audit_consumer *consume, void *arg,
                        uint32_t *ret_missing);

/* Appends the distinct heads of the log of hosts->items[of] that this host and the next AUDIT_WITNESSES live hosts
 * hold. Returns how many of them have not responded. */
uint32_t audit_logs_read_heads(struct buf *out, struct connection *conn,
                               const struct audit_hosts *hosts, uint32_t of);

#endif
