#include "bus/rpc/call_watch.h"

#define SILENT_US (3 * KITH_SEC)
#define EARLY_US  (200 * KITH_MS)

void call_watch_sent(struct call_watch *w, bool may_repeat, kith_time now_us)
{
    w->patience_us = w->patience_us ? 2 * w->patience_us : SILENT_US;
    w->lost_us = may_repeat ? now_us + w->patience_us : KITH_NEVER;
}

void call_watch_heard(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + SILENT_US};
}

void call_watch_early(struct call_watch *w, kith_time now_us)
{
    *w = (struct call_watch){.lost_us = now_us + EARLY_US};
}
