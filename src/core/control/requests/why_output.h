#ifndef KITH_CONTROL_WHY_OUTPUT_H
#define KITH_CONTROL_WHY_OUTPUT_H
/*
 * The last lines of `kith why`: what the failed check programs printed. Only the host of an instance has that output
 * (host/check_log.h), so other hosts request it from there, for clients that may read the service. A host that does
 * not respond within WHY_OUTPUT_TIMEOUT is named instead.
 */
#include "core/state/turn.h"

#define WHY_OUTPUT_INSTANCES 8  /* for one service */
#define WHY_OUTPUT_WAITS     32 /* requests in flight */
#define WHY_OUTPUT_TIMEOUT   (2 * KITH_SEC)

struct control;
struct instance;
struct lines;
struct service;

struct why_waits { /* a zeroed one is valid and empty */
    struct why_wait *first;
    uint32_t count;
};

void why_output_deinit(struct why_waits *waits);

/* Responds with these lines and the outputs, now or later. The request is about `s`, or about `one` if `s` is NULL. */
void why_output_answer(struct control *c, struct turn *t, const struct incoming *in,
                       const struct lines *lines, const struct service *s,
                       const struct instance *one);
/* Takes a message `forwarded`. False: it responds to something else. */
bool why_output_forwarded(struct why_waits *waits, struct turn *t, const struct incoming *in);
/* Responds to the requests whose time is over. Returns the next deadline. */
kith_time why_output_settle(struct why_waits *waits, struct turn *t);

#endif
