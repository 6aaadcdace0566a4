#include "lib/base/duration.h"

void duration_print(struct buf *out, kith_time us)
{
    static const struct {
        kith_time us;
        char name;
    } units[] = {{24 * KITH_HOUR, 'd'}, {KITH_HOUR, 'h'}, {KITH_MIN, 'm'}, {KITH_SEC, 's'}};
    unsigned i = 0;

    while (units[i].us != KITH_SEC && us < 10 * units[i].us)
        i++;
    buf_printf(out, "%lld%c", (long long)us / units[i].us + (us % units[i].us >= units[i].us / 2),
               units[i].name);
}

void duration_print_ms(struct buf *out, uint64_t ms)
{
    duration_print(out, ms < INT64_MAX / KITH_MS ? (kith_time)ms * KITH_MS : INT64_MAX);
}
