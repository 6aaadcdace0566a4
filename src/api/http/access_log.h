#ifndef KITH_HTTP_ACCESS_LOG_H
#define KITH_HTTP_ACCESS_LOG_H
/*
 * One line per request, in the Common Log Format followed by the duration: "127.0.0.1 - - [21/Nov/2026:22:30:00 +0000]
 * "GET /v1/catalog/services HTTP/1.1" 200 512 0.000123". The third field is "token" if the client sent one. Tokens in
 * the query are not logged, and unprintable bytes are escaped as %XX.
 *
 * Lines are appended a page at a time, or when the thread is idle. A full disk only loses lines. At ACCESS_LOG_MAX the
 * file is renamed to PATH.1, replacing the previous one. After an external rotation, call access_log_reopen().
 */
#include "lib/base/buf.h"
#include "lib/base/time.h"

#define ACCESS_CLIENT_SIZE 48          /* an address as text */
#define ACCESS_LOG_MAX     (64u << 20) /* per file: about half a million lines */

struct access_log_entry {
    const char *client, *method, *target;
    unsigned status;
    size_t bytes; /* of the response body */
    bool token;   /* the request carried a token */
    kith_time took_us;
};

struct access_log;

/* Returns NULL with the reason in *why. */
struct access_log *access_log_open(const char *path, struct buf *why);
void access_log_close(struct access_log *l); /* accepts NULL */
/* Reopens the path. If that fails, logging continues to the previous file. Accepts NULL. */
void access_log_reopen(struct access_log *l);

void access_log_add(struct access_log *l, const struct access_log_entry *a);
void access_log_flush(struct access_log *l); /* accepts NULL */

/* Formats one line. Exported for tests. */
void access_log_format_line(struct buf *out, const struct access_log_entry *a, int64_t wall_s);

#endif
