/* The memory trend on traces of real servers. With sanitizers this takes minutes. */
#include "memory_replay.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_trace(FILE *file, struct trace *ret)
{
    static char line[SAMPLES * 12];
    char *rest = fgets(line, sizeof line, file);
    if (rest == NULL)
        return false;
    *ret = (struct trace){0};
    snprintf(ret->name, sizeof ret->name, "%s", strsep(&rest, " "));
    for (unsigned i = 0; i < SAMPLES; i++) {
        ret->bytes[i] = strtoull(rest, &rest, 10) << 10;
        ret->peak = ret->bytes[i] > ret->peak ? ret->bytes[i] : ret->peak;
    }
    return true;
}

/* A leak needs a warning while a twentieth of the process's life is left, and the others need none. Returns false if
 * the replay says nothing, because a sudden allocation has killed the process before its leak did. */
static bool judge(const struct trace *trace, uint64_t length_s, unsigned limit_percent)
{
    struct replay r = begin_replay();
    struct outcome o = run_process(&r, trace, length_s, trace->peak * limit_percent / 100);
    end_replay(&r);
    printf(
        "%-16s %4u h, limit %3u %% of the peak: %u warnings, the first at %7u s, killed at %7u s%s\n",
        trace->name, (unsigned)(length_s / HOUR_S), limit_percent, o.warnings, (unsigned)o.warned_s,
        (unsigned)o.killed_s, o.killed_by_jump ? " by a jump" : "");
    if (limit_percent > 100)
        assert_int_equal(o.warnings, 0);
    else if (!o.killed_by_jump)
        assert_in_range(o.warned_s, 1, o.killed_s - o.killed_s / 20);
    return !o.killed_by_jump;
}

/* Returns the number of replays that say nothing. */
static unsigned replay_set(const char *path)
{
    static const uint64_t lengths_s[] = {HOUR_S, 8 * HOUR_S, 3 * DAY_S, 28 * DAY_S};
    static const unsigned fatal_percent[] = {70, 85, 99}, ample_percent[] = {115, 130, 200};
    FILE *file = fopen(path, "r");
    unsigned traces = 0, jumps = 0;
    assert_non_null(file);
    for (struct trace trace; read_trace(file, &trace); traces++) {
        const unsigned *percent = strstr(trace.name, "leak") ? fatal_percent : ample_percent;
        for (size_t i = 0; i < sizeof lengths_s / sizeof *lengths_s; i++) {
            for (size_t k = 0; k < sizeof fatal_percent / sizeof *fatal_percent; k++)
                jumps += !judge(&trace, lengths_s[i], percent[k]);
        }
    }
    fclose(file);
    assert_int_equal(traces, 8);
    return jumps;
}

#define TRACES KITH_SOURCE_ROOT "/test/unit/daemon/metrics/memory_traces/"

static void only_recorded_leaks_are_announced(void **unused)
{
    (void)unused;
    /* At the tightest limit, a worker of PostgreSQL's autovacuum can reach it long before the leak does. */
    assert_int_equal(replay_set(TRACES "tuning.txt"), 3);
    assert_int_equal(replay_set(TRACES "second_tuning.txt"), 0);
    assert_int_equal(replay_set(TRACES "holdout.txt"), 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_recorded_leaks_are_announced)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
