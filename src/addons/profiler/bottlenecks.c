#include "addons/profiler/bottlenecks.h"

#include "addons/profiler/profile_names.h"
#include "addons/profiler/profile_sum.h"

#include <string.h>

#define MIB           1048576.0
#define NOTABLE       0.1 /* fraction of one thread's time, or of the initial memory */
#define SATURATED     0.9
#define GROWTH_MIB    8
#define FAULTS_PER_MS 0.02

struct analysis {
    const json_t *profile, *metrics;
    double duration_ms, cpu_ms;
    json_t *findings;
};

static json_t *top_functions(const struct analysis *a, const char *kind)
{
    return profile_sum_top(json_object_get(a->profile, kind), kind);
}

static void check_cpu(struct analysis *a)
{
    double queued_ms = profile_number(a->metrics, "queued_ms");
    double system_ms = profile_number(a->metrics, "system_ms");

    if (a->cpu_ms >= NOTABLE * a->duration_ms) {
        json_t *top = top_functions(a, "cpu");
        const json_t *first = json_array_get(top, 0);

        if (first)
            json_array_append_new(a->findings, json_sprintf("CPU: %.0f %% of its time is in %s.",
                                                            profile_number(first, "percent"),
                                                            profile_string(first, "name")));
        json_decref(top);
    }
    if (profile_number(a->metrics, "busiest_ms") >= SATURATED * a->duration_ms)
        json_array_append_new(
            a->findings,
            json_string("One thread is busy all the time, so more cores will not make it faster."));
    if (a->cpu_ms >= NOTABLE * a->duration_ms && system_ms >= a->cpu_ms / 2)
        json_array_append_new(
            a->findings,
            json_sprintf(
                "Kernel: %.0f %% of its CPU time is spent in system calls and page faults.",
                100 * system_ms / a->cpu_ms));
    if (queued_ms >= NOTABLE * a->duration_ms && queued_ms >= a->cpu_ms / 4)
        json_array_append_new(a->findings,
                              json_sprintf("Too few cores: it waited %.1f s for one, and ran %.1f "
                                           "s. The host is busy, or its limit is too low.",
                                           queued_ms / 1000, a->cpu_ms / 1000));
}

static void check_waits(struct analysis *a, const char *wait_kind, const char *title,
                        const char *verb)
{
    json_t *stacks = json_object(), *weight;
    const char *stack;
    double ms = 0;

    json_object_foreach(json_object_get(a->profile, "waits"), stack, weight)
    {
        const char *last = strrchr(stack, ';');

        if (last && strcmp(last + 1, wait_kind) == 0) {
            json_object_set(stacks, stack, weight);
            ms += json_number_value(weight) / 1000;
        }
    }
    json_t *top = profile_sum_top(stacks, "waits");

    if (ms >= NOTABLE * a->duration_ms)
        json_array_append_new(
            a->findings, json_sprintf("%s: its threads %s for %.1f s, mostly in %s.", title, verb,
                                      ms / 1000, profile_string(json_array_get(top, 0), "name")));
    json_decref(top);
    json_decref(stacks);
}

static void check_memory(struct analysis *a)
{
    double first = profile_number(a->metrics, "memory_first") / MIB;
    double last = profile_number(a->metrics, "memory_last") / MIB;
    double faults = profile_number(a->metrics, "major_faults");

    if (last - first >= GROWTH_MIB && last - first >= NOTABLE * first) {
        json_t *top = top_functions(a, "memory");
        const char *where = profile_string(json_array_get(top, 0), "name");

        json_array_append_new(
            a->findings,
            json_sprintf("Memory: it grew from %.0f to %.0f MiB%s%s.", first, last,
                         *where ? "; new pages were mostly first used in " : "", where));
        json_decref(top);
    }
    if (faults >= FAULTS_PER_MS * a->duration_ms)
        json_array_append_new(
            a->findings, json_sprintf("Paging: %.0f pages had to be read from disk. It may have "
                                      "too little memory.",
                                      faults));
}

json_t *bottlenecks_find(const json_t *profile)
{
    struct analysis a = {.profile = profile,
                         .metrics = json_object_get(profile, "figures"),
                         .findings = json_array()};

    a.duration_ms = profile_number(a.metrics, "ms");
    a.cpu_ms = profile_number(a.metrics, "user_ms") + profile_number(a.metrics, "system_ms");
    if (a.duration_ms > 0) {
        check_cpu(&a);
        check_waits(&a, WAITS_DISK, "Disk", "waited for it");
        check_waits(&a, WAITS_OUTPUT, "Output", "waited for the other side to read");
        check_waits(&a, WAITS_STOP, "Stopped", "were held by a signal or a debugger");
        check_memory(&a);
    }
    if (!json_array_size(a.findings))
        json_array_append_new(
            a.findings, json_string("No bottleneck was found. The waits show where it sleeps."));
    return a.findings;
}
