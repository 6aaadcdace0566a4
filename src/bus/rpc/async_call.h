#ifndef KITH_CALLS_CALL_ERRAND_H
#define KITH_CALLS_CALL_ERRAND_H
/*
 * A call that no person waits for, as rules make them: when it is sent, sent again, and given up. It has no clock.
 *
 * It is given 30 s, which do not run while it waits for its turn: Kith's own workers say that it does, and of others it
 * is assumed for as long as they answer the caller's other calls.
 *
 * One that may have been run is sent again only if its function may be repeated, five times in all at most. If its
 * workers give signs of life, that is when call_watch.h counts it as lost. Otherwise it is sent once more when its time
 * is over, since twins of calls that only wait would add to the work of a service that is behind already.
 */
#include "bus/rpc/call_watch.h"

struct call_traits {
    bool may_repeat;  /* pure or idempotent */
    bool gives_signs; /* Kith's own worker answers it */
};

struct call_errand { /* zeroed: it is to be sent */
    struct call_watch watch;
    kith_time sent_us;   /* when its time began */
    kith_time sign_us;   /* the last sign of life, or when it was sent */
    kith_time nobody_us; /* since when nobody is there to answer; 0: somebody is */
    unsigned losses;
    bool out, heard;
};

void call_errand_sent(struct call_errand *e, kith_time now_us);
void call_errand_heard(struct call_errand *e, bool waits, kith_time now_us);
/* It was not run, and comes again in a moment: nobody is there, or a worker has handed it back. */
void call_errand_unheard(struct call_errand *e, kith_time now_us);
void call_errand_returned(struct call_errand *e, kith_time now_us);

struct call_plan {
    kith_time at_us;     /* unless something is heard until then */
    const char *failure; /* why it is given up then; NULL: it is sent */
};
/* `answered_us`: when the caller last got an answer to any call. */
struct call_plan call_errand_plan(const struct call_errand *e, struct call_traits traits,
                                  kith_time answered_us);

#endif
