#ifndef KITH_CMD_KITH_AUDIT_H
#define KITH_CMD_KITH_AUDIT_H
/*
 * The audit log commands, and what they share. Each host has its own log: the host that `kith` connects to forwards the
 * requests, and the responses are merged here.
 */
#include "cmd/kith/ask.h"
#include "wire/gen/audit.h"

int kith_audit(struct kith *k);
int kith_audit_on(struct kith *k);
int kith_audit_off(struct kith *k);
int kith_audit_status(struct kith *k);
int kith_audit_export(struct kith *k);
int kith_audit_heads(struct kith *k);
int kith_audit_verify(struct kith *k);
int kith_audit_residency(struct kith *k);

struct audit_host {
    struct ulid id;
    char name[MEMBER_INFO_NAME_MAX + 1];
    bool alive;
    bool chosen; /* its log is wanted */
};

struct audit_hosts {
    struct audit_host *items; /* all members, in order of id; for mem_free() */
    uint32_t count;
    bool on; /* the log is */
};

/* `only`: the name or id of the one that is wanted; NULL: all are. KITH_DONE, or why not has been said. */
int audit_hosts_ask(struct audit_hosts *ret, struct kith *k, const char *only);

/* Is given whole lines, which it may not keep. KITH_DONE: go on. */
typedef int audit_taker(void *arg, struct bytes lines);

/* Gives all pages of one host's log to `take`, and empties k->mem after each. What that returns, or KITH_FAILED: then
 * *why says what is wrong with the host, unless `take` has failed. */
int audit_read_host(struct kith *k, const struct audit_host *host, struct get_audit question,
                    audit_taker *take, void *arg, struct buf *why);
/* The same of all chosen ones, with --who, --object and --since. Those that cannot be read are named on stderr and
 * counted in *ret_missing. */
int audit_read_all(struct kith *k, const struct audit_hosts *hosts, struct get_audit question,
                   audit_taker *take, void *arg, uint32_t *ret_missing);

/* Appends the heads that this host, if it lives, and the next AUDIT_WITNESSES live ones hold of its log. Returns how
 * many of these did not answer. */
#define AUDIT_WITNESSES 3u
uint32_t audit_ask_heads(struct buf *out, struct kith *k, const struct audit_hosts *hosts,
                         uint32_t of);

#endif
