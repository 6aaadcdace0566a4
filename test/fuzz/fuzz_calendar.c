/* Arbitrary time zone files and crontab lines: scheduled times must increase, and no read may be out of bounds. */
#include "lib/calendar/cron.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    size_t line = size > 0 && data[0] < size ? data[0] : size;
    struct cron cron;

    if (!size || cron_parse(&cron, bytes_of(data + 1, line > 0 ? line - 1 : 0)))
        cron_parse(&cron, bytes_str("30 2 * * *"));
    struct tz *z = tz_new(bytes_of(data + line, size - line));
    int64_t at_s = 1700000000;

    for (int i = 0; i < 20 && at_s != INT64_MAX; i++) {
        int64_t next_s = cron_next(&cron, z, at_s);

        if (next_s <= at_s)
            abort();
        at_s = next_s;
    }
    tz_free(z);
    return 0;
}
