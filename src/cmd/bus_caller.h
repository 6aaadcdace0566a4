#ifndef KITH_CMD_BUS_CALLER_H
#define KITH_CMD_BUS_CALLER_H
/*
 * What `kith call` and `kith call many` share: the connection, sending a call, and knowing when it is lost. A call
 * that is lost is sent again only if its function is pure or idempotent.
 */
#include "calls/function_book.h"
#include "cmd/bus_verbs.h"

#define CALLER_GONE       "who worked on it is gone; it may have been done"
#define CALLER_ALIVE_SIZE 160

struct caller {
    struct bus_link bus; /* without a connection once no server could be reached */
    struct function_book book;
    kith_time until_us;
    kith_time settled_us; /* workers that lost the same server are back by then */
    struct buf headers;
    uint64_t tokens;
    char alive
        [CALLER_ALIVE_SIZE]; /* below it one hears who works on which call; empty: nobody tells */
};

int caller_open(struct caller *c, struct kith *k);
void caller_close(struct caller *c);
void caller_renew(struct caller *c); /* the next call has its whole time */
/* Its server is lost: goes to another one. No answer to a former call comes there. */
int caller_move(struct caller *c);

void caller_post(struct caller *c, const char *function, const char *text, uint64_t token);
/* Somebody works on the call with this token. */
bool caller_is_alive(const struct caller *c, const struct nats_frame *f, uint64_t *token);
/* It may be called once more when nobody knows whether it was done. */
bool caller_may_repeat(const struct caller *c, const char *function);
/* Nobody answers it, but that may be since its workers are changing their server, too: it is to be sent again. */
bool caller_is_early(const struct caller *c, const char *function, const struct nats_frame *f);
/* Why it is no result; false: it is one. */
bool caller_is_refused(const struct caller *c, const char *function, const struct nats_frame *f,
                       struct buf *why);

/* When a call that is out counts as lost. */
struct caller_watch {
    kith_time lost_us;
    kith_time patience_us; /* for a first word of it */
};
void caller_watch_sent(struct caller_watch *w, const struct caller *c, const char *function);
void caller_watch_heard(struct caller_watch *w, kith_time now_us);
void caller_watch_early(struct caller_watch *w); /* it is due again in a moment */

/* NULL: it has been said. */
json_t *caller_parse(struct kith *k, const char *text, size_t len);
int caller_read_input(struct buf *ret, const char *path); /* a file, or standard input: - */

#endif
