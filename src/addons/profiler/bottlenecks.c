#include "addons/profiler/bottlenecks.h"

#include "addons/profiler/profile_names.h"
#include "addons/profiler/profile_sum.h"

#include <string.h>

#define MIB         1048576.0
#define NOTABLE     0.1 /* fraction of one thread's time, or of the initial memory */
#define SATURATED   0.9
#define GROWTH_MIB  8
#define FAULTS_A_MS 0.02

struct look {
    const json_t *profile, *figures;
    double ms, cpu_ms;
    json_t *said;
};

static json_t *top_of(const struct look *l, const char *kind)
{
    return profile_sum_top(json_object_get(l->profile, kind), kind);
}

static void processor(struct look *l)
{
    double queued_ms = profile_number(l->figures, "queued_ms");
    double system_ms = profile_number(l->figures, "system_ms");

    if (l->cpu_ms >= NOTABLE * l->ms) {
        json_t *top = top_of(l, "cpu");
        const json_t *first = json_array_get(top, 0);

        if (first)
            json_array_append_new(l->said, json_sprintf("CPU: %.0f %% of its time is in %s.",
                                                        profile_number(first, "percent"),
                                                        profile_string(first, "name")));
        json_decref(top);
    }
    if (profile_number(l->figures, "busiest_ms") >= SATURATED * l->ms)
        json_array_append_new(
            l->said,
            json_string("One thread is busy all the time, so more cores will not make it faster."));
    if (l->cpu_ms >= NOTABLE * l->ms && system_ms >= l->cpu_ms / 2)
        json_array_append_new(
            l->said,
            json_sprintf(
                "Kernel: %.0f %% of its CPU time is spent in system calls and page faults.",
                100 * system_ms / l->cpu_ms));
    if (queued_ms >= NOTABLE * l->ms && queued_ms >= l->cpu_ms / 4)
        json_array_append_new(l->said,
                              json_sprintf("Too few cores: it waited %.1f s for one, and ran %.1f "
                                           "s. The host is busy, or its limit is too low.",
                                           queued_ms / 1000, l->cpu_ms / 1000));
}

static void waits(struct look *l, const char *what, const char *title, const char *verb)
{
    json_t *stacks = json_object(), *weight;
    const char *stack;
    double ms = 0;

    json_object_foreach(json_object_get(l->profile, "waits"), stack, weight)
    {
        const char *last = strrchr(stack, ';');

        if (last && strcmp(last + 1, what) == 0) {
            json_object_set(stacks, stack, weight);
            ms += json_number_value(weight) / 1000;
        }
    }
    json_t *top = profile_sum_top(stacks, "waits");

    if (ms >= NOTABLE * l->ms)
        json_array_append_new(
            l->said, json_sprintf("%s: its threads %s for %.1f s, mostly in %s.", title, verb,
                                  ms / 1000, profile_string(json_array_get(top, 0), "name")));
    json_decref(top);
    json_decref(stacks);
}

static void memory(struct look *l)
{
    double first = profile_number(l->figures, "memory_first") / MIB;
    double last = profile_number(l->figures, "memory_last") / MIB;
    double faults = profile_number(l->figures, "major_faults");

    if (last - first >= GROWTH_MIB && last - first >= NOTABLE * first) {
        json_t *top = top_of(l, "memory");
        const char *where = profile_string(json_array_get(top, 0), "name");

        json_array_append_new(
            l->said, json_sprintf("Memory: it grew from %.0f to %.0f MiB%s%s.", first, last,
                                  *where ? "; new pages were mostly first used in " : "", where));
        json_decref(top);
    }
    if (faults >= FAULTS_A_MS * l->ms)
        json_array_append_new(
            l->said, json_sprintf("Paging: %.0f pages had to be read from disk. It may have "
                                  "too little memory.",
                                  faults));
}

json_t *bottlenecks_of(const json_t *profile)
{
    struct look l = {
        .profile = profile, .figures = json_object_get(profile, "figures"), .said = json_array()};

    l.ms = profile_number(l.figures, "ms");
    l.cpu_ms = profile_number(l.figures, "user_ms") + profile_number(l.figures, "system_ms");
    if (l.ms > 0) {
        processor(&l);
        waits(&l, WAITS_DISK, "Disk", "waited for it");
        waits(&l, WAITS_OUTPUT, "Output", "waited for the other side to read");
        waits(&l, WAITS_STOP, "Stopped", "were held by a signal or a debugger");
        memory(&l);
    }
    if (!json_array_size(l.said))
        json_array_append_new(
            l.said, json_string("No bottleneck was found. The waits show where it sleeps."));
    return l.said;
}
