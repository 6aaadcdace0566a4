#include "daemon/metrics/oom_ranking.h"

#include "core/wire/oom_scores.h"
#include "daemon/metrics/usage.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "lib/os/procfs.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/memory_group.h"
#include "workload/runtime/oom_score.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LOW_DIVISOR      4
#define SHORT_DIVISOR    8
#define ROUTINE_INTERVAL (1 * KITH_MIN)
#define EVICTION_PAUSE                                                                             \
    (5 * KITH_SEC)    /* for the victim to exit, and the others to load their code again */
#define SCORE_STEP 50 /* so that a score rarely changes */
/* After a scan, as a multiple of its CPU time. A host may be short of memory all the time. */
#define PAUSE_FACTOR 100
/* Of the host's memory: see is_large() and should_kill_all(). */
#define LARGE_INSTANCE_DIVISOR 10
#define SMALL_PROCESS_DIVISOR  20

struct footprint {
    uint64_t bytes;
    uint64_t largest_bytes; /* the most that killing one process would free */
};

struct kill_counter {
    struct memory_group group;
    uint64_t kills;
};

struct ranked_instance {
    struct ranked_process process;
    uint64_t start_time;         /* of its process, whose pid may be reused */
    struct kill_counter counter; /* only for a cgroup of its own without a limit */
    int score;                   /* the last one written */
    bool is_settled; /* it was written twice, which covers a fork during the first time */
    bool kills_all;  /* see should_kill_all() */
    uint64_t bytes;  /* at the last scan */
};

struct oom_ranking {
    struct ranked_instance *instances;
    uint32_t instances_n;
    struct usage *usage;
    struct kill_counter own; /* kithd's cgroup, which processes without limits share */
    struct memory_gauge gauge;
    uint64_t all_kills;
    kith_time routine_us, earliest_us; /* of the next scan */
    kith_time next_eviction_us;
};

static bool has_new_kills(struct kill_counter *c)
{
    uint64_t before = c->kills;

    c->kills = memory_group_count_kills(&c->group);
    return c->kills > before;
}

struct oom_ranking *oom_ranking_new(void)
{
    struct oom_ranking *r = mem_alloc(sizeof(*r));

    r->usage = usage_new();
    r->own.group = memory_group_find("", getpid());
    r->own.kills = memory_group_count_kills(&r->own.group);
    r->gauge = memory_gauge_open("", &r->own.group);
    return r;
}

static void free_instances(struct oom_ranking *r)
{
    for (uint32_t k = 0; k < r->instances_n; k++)
        memory_group_deinit(&r->instances[k].counter.group);
    mem_free(r->instances);
}

void oom_ranking_free(struct oom_ranking *r)
{
    free_instances(r);
    memory_gauge_close(&r->gauge);
    memory_group_deinit(&r->own.group);
    usage_free(r->usage);
    mem_free(r);
}

/* Moves the instance's record out of the current list, or makes one. */
static struct ranked_instance take_instance(struct oom_ranking *r, const struct ranked_process *p)
{
    struct ranked_instance i = {0};

    for (uint32_t k = 0; k < r->instances_n; k++) {
        if (r->instances[k].process.pid == p->pid &&
            ulid_equal(&r->instances[k].process.instance, &p->instance)) {
            i = r->instances[k];
            r->instances[k] = (struct ranked_instance){0};
            return i;
        }
    }
    i.start_time = procfs_start_time((pid_t)p->pid);
    if (!p->has_limit)
        i.counter.group = memory_group_find("", (pid_t)p->pid);
    if (i.counter.group.dir && !strstr(i.counter.group.dir, ulid_text(&p->instance).s))
        memory_group_deinit(&i.counter.group);
    i.counter.kills = memory_group_count_kills(&i.counter.group);
    return i;
}

void oom_ranking_set_instances(struct oom_ranking *r, const struct effect_rank_memory *e)
{
    struct ranked_instance *all = mem_alloc((e->processes_n + 1) * sizeof(*all));

    for (uint32_t k = 0; k < e->processes_n; k++) {
        all[k] = take_instance(r, &e->processes[k]);
        all[k].process = e->processes[k];
    }
    free_instances(r);
    r->instances = all;
    r->instances_n = e->processes_n;
}

/* The processes of a database map the same buffers, so only the largest shared part counts. */
static struct footprint measure_instance(const struct oom_ranking *r, uint32_t index)
{
    uint64_t private_pages = 0, shared_pages = 0, largest_pages = 0;
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    size_t cursor = 0;

    for (pid_t pid; (pid = usage_next_process(r->usage, index, &cursor)) != 0;) {
        uint64_t resident, shared;
        char path[32];

        snprintf(path, sizeof(path), "/proc/%d/statm", (int)pid);
        FILE *file = fopen(path, "re");

        if (!file)
            continue;
        if (fscanf(file, "%*u %" SCNu64 " %" SCNu64, &resident, &shared) == 2) {
            private_pages += resident - shared;
            largest_pages = resident - shared > largest_pages ? resident - shared : largest_pages;
            shared_pages = shared > shared_pages ? shared : shared_pages;
        }
        fclose(file);
    }
    return (struct footprint){(private_pages + shared_pages) * page_bytes,
                              largest_pages * page_bytes};
}

static bool is_large(const struct ranked_process *p, uint64_t bytes, uint64_t total_bytes)
{
    return p->score_beyond >= OOM_SCORE_OTHER &&
           bytes > p->reserved_bytes + total_bytes / LARGE_INSTANCE_DIVISOR;
}

/* The kernel drops the cached code of all programs before each kill. If a kill frees too little to load that again,
 * the host thrashes for minutes, and its volumes fail over. */
static bool should_kill_all(const struct ranked_process *p, struct footprint used,
                            uint64_t total_bytes)
{
    return is_large(p, used.bytes, total_bytes) &&
           used.largest_bytes < total_bytes / SMALL_PROCESS_DIVISOR;
}

static int choose_score(const struct ranked_process *p, uint64_t bytes, uint64_t total_bytes)
{
    if (bytes <= p->reserved_bytes)
        return p->score_within;
    if (p->score_beyond < OOM_SCORE_OTHER)
        return p->score_beyond;
    uint64_t share = (bytes - p->reserved_bytes) * OOM_SCORE_MAX / total_bytes;
    uint64_t score = p->score_beyond + share / SCORE_STEP * SCORE_STEP;

    return score < OOM_SCORE_MAX ? (int)score : OOM_SCORE_MAX;
}

static void apply_score(struct oom_ranking *r, uint32_t index, int score)
{
    struct ranked_instance *i = &r->instances[index];
    size_t cursor = 0;

    if (!score || (score == i->score && i->is_settled))
        return;
    i->is_settled = score == i->score;
    i->score = score;
    score = oom_score_clamp(score);
    for (pid_t pid; (pid = usage_next_process(r->usage, index, &cursor)) != 0;)
        oom_score_write(pid, score);
}

/* An instance consists of all descendants of its process's parent. For an orphan, that would be the whole host. */
static bool is_supervised(const struct ranked_instance *i)
{
    char path[32], line[64] = "";
    int parent = 0;

    snprintf(path, sizeof(path), "/proc/%" PRIu32 "/status", i->process.pid);
    FILE *file = fopen(path, "re");

    if (!file)
        return false;
    while (fgets(line, sizeof(line), file) && sscanf(line, "PPid: %d", &parent) != 1)
        continue;
    fclose(file);
    snprintf(path, sizeof(path), "/proc/%d/comm", parent);
    struct buf name = {0};
    bool is_runner = file_read(&name, path, sizeof(line)) == 0 &&
                     bytes_equal_str(buf_bytes(&name), "kith-run\n");

    buf_deinit(&name);
    return is_runner && procfs_start_time((pid_t)i->process.pid) == i->start_time;
}

static struct metric_usage *rank_instances(struct oom_ranking *r, uint64_t total_bytes,
                                           struct arena *mem)
{
    struct metric_process *processes = arena_array(mem, r->instances_n, sizeof(*processes));
    struct metric_usage *usages = arena_array(mem, r->instances_n, sizeof(*usages));

    for (uint32_t k = 0; k < r->instances_n; k++)
        processes[k].pid = r->instances[k].process.pid;
    usage_sample(r->usage, processes, r->instances_n,
                 arena_array(mem, r->instances_n, sizeof(struct usage_sum)));
    for (uint32_t k = 0; k < r->instances_n; k++) {
        const struct ranked_process *p = &r->instances[k].process;

        usages[k].instance = p->instance;
        if (!is_supervised(&r->instances[k]))
            continue;
        struct footprint used = measure_instance(r, k);

        usages[k].memory_bytes = r->instances[k].bytes = used.bytes;
        r->instances[k].kills_all = should_kill_all(p, used, total_bytes);
        memory_group_set_kill_all(&r->instances[k].counter.group, r->instances[k].kills_all);
        apply_score(r, k, choose_score(p, used.bytes, total_bytes));
    }
    return usages;
}

/* As the kernel would rank the instance if it were one process. */
static uint64_t rank_as_victim(const struct ranked_instance *i, uint64_t total_bytes)
{
    return (uint64_t)choose_score(&i->process, i->bytes, total_bytes) +
           i->bytes * OOM_SCORE_MAX / total_bytes;
}

/* The kernel kills only once it has no page cache left to drop, and until then the host can stall for many seconds. If
 * the next victim may not be evicted, no other takes its place. This bypasses the core and runc, which stall too. */
static bool evict_next_victim(struct oom_ranking *r, uint64_t total_bytes, kith_time now_us)
{
    struct ranked_instance *next = r->instances;

    for (uint32_t k = 1; k < r->instances_n; k++) {
        if (rank_as_victim(&r->instances[k], total_bytes) > rank_as_victim(next, total_bytes))
            next = &r->instances[k];
    }
    if (!r->instances_n || !next->process.is_evictable || !next->counter.group.dir ||
        !is_large(&next->process, next->bytes, total_bytes) || !is_supervised(next))
        return false;
    memory_group_record_kill(&next->counter.group);
    confine_kill_group(next->counter.group.dir);
    log_line(LOG_WARN_, "killed instance %s, because this host is thrashing for lack of memory",
             ulid_text(&next->process.instance).s);
    r->next_eviction_us = now_us + EVICTION_PAUSE;
    return true;
}

/* A group without a limit loses a process only if the host runs out. */
static void find_victims(struct oom_ranking *r, bool has_evicted, struct event_pressure *ret,
                         struct arena *mem)
{
    uint64_t before = r->all_kills;

    r->all_kills = memory_gauge_count_kills(&r->gauge);
    if (r->all_kills == before && !has_evicted)
        return;
    struct ulid *victims = arena_array(mem, r->instances_n, sizeof(*victims));

    for (uint32_t k = 0; k < r->instances_n; k++) {
        struct ranked_instance *i = &r->instances[k];

        if (!has_new_kills(&i->counter))
            continue;
        victims[ret->oom_victims_n++] = i->process.instance;
        if (i->kills_all && !i->counter.group.v2) /* with v2, the kernel has done that */
            confine_kill_group(i->counter.group.dir);
    }
    ret->oom_victims = victims;
    ret->host_oom = has_new_kills(&r->own) || ret->oom_victims_n;
}

static kith_time read_cpu_time(void)
{
    struct timespec used = {0};

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return used.tv_sec * KITH_SEC + used.tv_nsec / 1000;
}

/* Measures again, because memory that an instance has freed during the scan is missing from its usage. */
static uint64_t measure_other_users(struct oom_ranking *r, struct memory_level before,
                                    const struct metric_usage *usages, kith_time now_us)
{
    struct memory_level after = memory_gauge_measure(&r->gauge, now_us);
    struct memory_level level = after.available_bytes > before.available_bytes ? after : before;
    uint64_t bytes = level.total_bytes - level.available_bytes;

    for (uint32_t k = 0; k < r->instances_n; k++)
        bytes -= usages[k].memory_bytes < bytes ? usages[k].memory_bytes : bytes;
    return bytes;
}

bool oom_ranking_poll(struct oom_ranking *r, kith_time now_us, struct event_pressure *ret,
                      struct arena *mem)
{
    struct memory_level level = memory_gauge_measure(&r->gauge, now_us);
    bool is_low = level.available_bytes < level.total_bytes / LOW_DIVISOR;

    ret->memory_short = level.available_bytes < level.total_bytes / SHORT_DIVISOR;
    if (r->instances_n && level.total_bytes &&
        now_us >= (is_low ? r->earliest_us : r->routine_us)) {
        kith_time cpu_us = read_cpu_time();
        const struct metric_usage *usages = rank_instances(r, level.total_bytes, mem);

        r->earliest_us = now_us + (read_cpu_time() - cpu_us) * PAUSE_FACTOR;
        r->routine_us = now_us + ROUTINE_INTERVAL;
        if (is_low) {
            ret->usages = usages;
            ret->usages_n = r->instances_n;
            ret->other_bytes = measure_other_users(r, level, usages, now_us);
        }
    }
    bool has_evicted = memory_gauge_detect_thrashing(&r->gauge, level, now_us) &&
                       level.total_bytes && now_us >= r->next_eviction_us &&
                       evict_next_victim(r, level.total_bytes, now_us);

    /* After the scan, so that a kill that has distorted it is in the same report. */
    find_victims(r, has_evicted, ret, mem);
    return ret->host_oom || ret->usages_n;
}
