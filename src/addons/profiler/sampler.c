#include "addons/profiler/sampler.h"

#include "addons/profiler/perf_ring.h"
#include "addons/profiler/profile_names.h"
#include "addons/profiler/stacks.h"
#include "addons/profiler/task_files.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <time.h>
#include <uthash.h>

#define FEW_SAMPLES          30
#define TICK_US              (KITH_SEC / PROFILE_HZ)
#define SCAN_INTERVAL_FACTOR 20
#define EAGER_RINGS          16u /* up to this many threads get a ring before they have run */

struct process {
    struct stacks stacks;
    struct task_usage usage; /* at the last scan */
    uint64_t scan;           /* number of the last scan that found the process */
    UT_hash_handle hh;       /* by stacks.pid */
};

struct thread {
    pid_t tid, ns_tid;
    struct process *process;
    struct task_state state;
    struct task_times first, last;
    struct perf_ring ring;
    bool no_ring;          /* no perf ring is available, so sample through /proc */
    bool active;           /* was running at the last scan, or had run since the scan before */
    uint64_t sampled_us;   /* without a ring: CPU time at the last sample */
    struct buf wait_stack; /* stack in which it slept at the last scan; empty if it was running */
    uint64_t scan;
    UT_hash_handle hh;
};

struct sampler {
    const struct sampler_config *config;
    struct process *processes;
    struct thread *threads;
    uint64_t scan;
    kith_time now_us, scanned_us;
    unsigned rings;
    int ring_error; /* errno of the last failed perf_ring_open() */
    bool any_ring, unreadable, ptrace_failed, unsupported_python, too_many_threads;
    json_t *cpu, *waits, *memory;
    uint64_t counts[TASK_COUNTS], queued_us, busiest_us, lost_samples;
    uint64_t resident, memory_first, memory_last, memory_peak;
    unsigned processes_peak, threads_peak;
    struct buf stack;
    struct snapshot snapshot;
};

static void fold_stack(struct sampler *s, struct thread *t, const struct snapshot *snapshot,
                       struct buf *ret)
{
    struct stacks *stacks = &t->process->stacks;

    stacks_refresh(stacks, s->now_us);
    stacks_fold(stacks, t->state.name, t->ns_tid, snapshot, ret);
    s->unsupported_python =
        s->unsupported_python || (stacks->python.runtime && !stacks->python.layout);
    if (!stacks->unwinder && !s->unreadable)
        s->unreadable = task_read_state(stacks->pid, t->tid).letter && s->scan == 1;
}

/* ---- running threads ---- */

static void drain_ring(struct sampler *s, struct thread *t)
{
    struct perf_sample sample;

    while (perf_ring_next(&t->ring, &sample, &s->snapshot, &s->lost_samples)) {
        fold_stack(s, t, &s->snapshot, &s->stack);
        stacks_add_weight(sample.fault ? s->memory : s->cpu, buf_cstr(&s->stack), sample.weight);
    }
}

static void close_ring(struct sampler *s, struct thread *t)
{
    drain_ring(s, t);
    s->rings -= t->ring.fd >= 0;
    perf_ring_close(&t->ring);
}

static void open_ring(struct sampler *s, struct thread *t)
{
    if (t->ring.fd >= 0 || t->no_ring)
        return;
    t->no_ring = s->config->no_perf || s->rings == SAMPLER_RINGS_MAX;
    if (t->no_ring)
        return;
    t->no_ring = !perf_ring_open(&t->ring, t->tid);
    if (t->no_ring && errno != ESRCH)
        s->ring_error = errno;
    s->rings += !t->no_ring;
    s->any_ring = s->any_ring || !t->no_ring;
}

/* The sample is weighted by the thread's CPU time since its previous sample. */
static void sample_by_proc(struct sampler *s, struct thread *t)
{
    struct stacks *stacks = &t->process->stacks;

    if (task_read_state(stacks->pid, t->tid).letter != 'R')
        return;
    uint64_t ran_us = task_read_times(stacks->pid, t->tid).ran_us;

    if (ran_us <= t->sampled_us)
        return;
    stacks_refresh(stacks, s->now_us);
    bool stopped = !stacks->python.layout && snapshot_by_ptrace(&s->snapshot, t->tid);

    if (!stacks->python.layout && !stopped && task_read_state(stacks->pid, t->tid).letter)
        s->ptrace_failed = true;
    fold_stack(s, t, stopped ? &s->snapshot : NULL, &s->stack);
    stacks_add_weight(s->cpu, buf_cstr(&s->stack), ran_us - t->sampled_us);
    t->sampled_us = ran_us;
}

/* Returns false if no thread needs sampling through /proc. */
static bool sample_ringless_threads(struct sampler *s)
{
    bool needed = false;

    for (struct thread *t = s->threads; t; t = t->hh.next) {
        if (t->no_ring && t->active) {
            sample_by_proc(s, t);
            needed = true;
        }
    }
    return needed;
}

static void wait_for_samples(struct sampler *s, kith_time until_us)
{
    struct pollfd fds[SAMPLER_RINGS_MAX];
    struct thread *owners[SAMPLER_RINGS_MAX];
    kith_time us = until_us - clock_now_us();
    struct timespec time = {0};
    nfds_t n = 0;

    if (us > 0)
        time = (struct timespec){us / KITH_SEC, us % KITH_SEC * 1000};
    for (struct thread *t = s->threads; t; t = t->hh.next) {
        if (t->ring.fd >= 0) {
            owners[n] = t;
            fds[n++] = (struct pollfd){.fd = t->ring.fd, .events = POLLIN};
        }
    }
    if (ppoll(fds, n, &time, NULL) <= 0)
        return;
    for (nfds_t i = 0; i < n; i++) {
        if (fds[i].revents & (POLLHUP | POLLERR))
            close_ring(s, owners[i]);
        else if (fds[i].revents)
            drain_ring(s, owners[i]);
    }
}

/* ---- periodic scan ---- */

static void record_wait_stack(struct sampler *s, struct thread *t)
{
    pid_t pid = t->process->stacks.pid;

    t->state = task_read_state(pid, t->tid);
    buf_reset(&t->wait_stack);
    if (t->state.letter == 'R' || !t->state.letter)
        return;
    struct task_wait wait = task_read_wait(pid, t->tid, t->state.letter);

    snapshot_of_sleeper(&s->snapshot, pid, wait.sp, wait.pc);
    fold_stack(s, t, wait.pc ? &s->snapshot : NULL, &t->wait_stack);
    buf_printf(&t->wait_stack, ";%s", wait.reason);
}

static struct thread *ensure_thread(struct sampler *s, struct process *p, pid_t tid)
{
    struct thread *t;

    HASH_FIND_INT(s->threads, &tid, t);
    if (t && t->process == p)
        return t;
    s->too_many_threads = s->too_many_threads || HASH_COUNT(s->threads) == SAMPLER_THREADS_MAX;
    if (t || HASH_COUNT(s->threads) == SAMPLER_THREADS_MAX)
        return NULL;
    t = mem_alloc(sizeof(*t));
    *t = (struct thread){.tid = tid,
                         .ns_tid = task_ns_tid(p->stacks.pid, tid),
                         .process = p,
                         .ring = {.fd = -1, .faults_fd = -1},
                         .first = task_read_times(p->stacks.pid, tid)};
    t->last = t->first;
    t->sampled_us = t->first.ran_us;
    HASH_ADD_INT(s->threads, tid, t);
    return t;
}

/* A thread that has not run since the last scan has the same stack, so an idle thread costs only one file read. */
static void scan_thread(struct sampler *s, struct thread *t)
{
    struct task_times now = task_read_times(t->process->stacks.pid, t->tid);
    bool ran = now.ran_us != t->last.ran_us || now.timeslices != t->last.timeslices;

    if (ran || !t->wait_stack.len || !now.timeslices)
        record_wait_stack(s, t);
    if (now.timeslices)
        t->last = now;
    t->active = ran || !t->wait_stack.len;
    if (t->active || s->rings < EAGER_RINGS)
        open_ring(s, t);
    if (t->wait_stack.len && t->scan)
        stacks_add_weight(s->waits, buf_cstr(&t->wait_stack),
                          (uint64_t)(s->now_us - s->scanned_us));
    t->scan = s->scan;
}

/* Returns NULL if the process has exited, or this scan has already visited it. For a process found after the first
 * scan, all usage since its start counts. */
static struct process *update_usage(struct sampler *s, pid_t pid)
{
    struct task_usage now;
    struct process *p;

    HASH_FIND_INT(s->processes, &pid, p);
    if ((p && p->scan == s->scan) || !task_read_usage(pid, &now) || !now.resident_bytes)
        return NULL;
    if (!p) {
        p = mem_alloc(sizeof(*p));
        p->stacks.pid = pid;
        if (s->scan == 1)
            p->usage = now;
        HASH_ADD_INT(s->processes, stacks.pid, p);
    }
    for (unsigned i = 0; i < TASK_COUNTS; i++) {
        if (now.counts[i] > p->usage.counts[i])
            s->counts[i] += now.counts[i] - p->usage.counts[i];
    }
    p->usage = now;
    p->scan = s->scan;
    s->resident += now.resident_bytes;
    return p;
}

static pid_t pid_at(const struct buf *list, size_t at)
{
    pid_t pid;

    memcpy(&pid, list->data + at, sizeof(pid));
    return pid;
}

/* When profiling descendants, appends the process's children to the work list `pids`. */
static void scan_process(struct sampler *s, pid_t pid, struct buf *pids)
{
    struct process *p = update_usage(s, pid);
    struct buf tids = {0};

    if (p)
        task_list_threads(pid, &tids);
    for (size_t at = 0; at < tids.len; at += sizeof(pid_t)) {
        struct thread *t = ensure_thread(s, p, pid_at(&tids, at));

        if (t)
            scan_thread(s, t);
        if (t && s->config->ancestor)
            task_list_children(pid, t->tid, pids);
    }
    buf_deinit(&tids);
}

static void drop_thread(struct sampler *s, struct thread *t)
{
    uint64_t ran_us = t->last.ran_us - t->first.ran_us;

    close_ring(s, t);
    s->queued_us += t->last.queued_us - t->first.queued_us;
    if (ran_us > s->busiest_us)
        s->busiest_us = ran_us;
    HASH_DEL(s->threads, t);
    buf_deinit(&t->wait_stack);
    mem_free(t);
}

static void drop_unseen(struct sampler *s)
{
    struct process *p, *next_process;
    struct thread *t, *next_thread;

    HASH_ITER (hh, s->threads, t, next_thread) {
        /* cppcheck-suppress uninitvar ; it does not see that the table sets it */
        if (t->scan != s->scan)
            drop_thread(s, t);
    }
    HASH_ITER (hh, s->processes, p, next_process) {
        /* cppcheck-suppress uninitvar ; it does not see that the table sets it */
        if (p->scan == s->scan)
            continue;
        HASH_DEL(s->processes, p);
        stacks_deinit(&p->stacks);
        mem_free(p);
    }
}

static void record_sizes(struct sampler *s)
{
    if (s->scan == 1)
        s->memory_first = s->resident;
    if (s->resident)
        s->memory_last = s->resident;
    if (s->resident > s->memory_peak)
        s->memory_peak = s->resident;
    if (HASH_COUNT(s->processes) > s->processes_peak)
        s->processes_peak = HASH_COUNT(s->processes);
    if (HASH_COUNT(s->threads) > s->threads_peak)
        s->threads_peak = HASH_COUNT(s->threads);
}

/* Returns when the next scan is due. */
static kith_time scan_processes(struct sampler *s)
{
    kith_time began_us = clock_thread_cpu_us();
    pid_t ancestor = s->config->ancestor, first = s->config->pid;
    struct buf pids = {0};
    struct process *known;

    s->scan++;
    s->resident = 0;
    HASH_FIND_INT(s->processes, &first, known);
    if (s->scan == 1 || known) /* once the process has exited, its pid may be reused */
        buf_append(&pids, &first, sizeof(first));
    if (ancestor && ancestor != first && pids.len)
        task_list_children(ancestor, ancestor, &pids);
    for (size_t at = 0; at < pids.len; at += sizeof(pid_t))
        scan_process(s, pid_at(&pids, at), &pids);
    buf_deinit(&pids);
    drop_unseen(s);
    record_sizes(s);
    s->scanned_us = s->now_us;
    kith_time interval_us =
        s->scan > 1 ? SCAN_INTERVAL_FACTOR * (clock_thread_cpu_us() - began_us) : 0;

    return s->now_us +
           (interval_us > SAMPLER_SCAN_US ? kith_time_min(interval_us, KITH_SEC) : SAMPLER_SCAN_US);
}

/* ---- the profile ---- */

static json_t *build_metrics(const struct sampler *s, kith_time took_us)
{
    const struct {
        const char *name;
        uint64_t value;
    } metrics[] = {
        {"ms", (uint64_t)took_us / 1000},         {"user_ms", s->counts[TASK_USER_MS]},
        {"system_ms", s->counts[TASK_SYSTEM_MS]}, {"queued_ms", s->queued_us / 1000},
        {"busiest_ms", s->busiest_us / 1000},     {"major_faults", s->counts[TASK_MAJOR_FAULTS]},
        {"disk_read", s->counts[TASK_DISK_READ]}, {"disk_written", s->counts[TASK_DISK_WRITTEN]},
        {"read", s->counts[TASK_READ]},           {"written", s->counts[TASK_WRITTEN]},
        {"io_calls", s->counts[TASK_IO_CALLS]},   {"memory_first", s->memory_first},
        {"memory_last", s->memory_last},          {"memory_most", s->memory_peak},
        {"processes", s->processes_peak},         {"threads", s->threads_peak}};
    json_t *ret = json_object();

    for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++)
        json_object_set_new(ret, metrics[i].name, json_integer((json_int_t)metrics[i].value));
    return ret;
}

static json_t *build_notes(const struct sampler *s, bool exited)
{
    const struct {
        bool applies;
        const char *text;
    } notes[] = {
        {exited, "The process exited before the profile was complete."},
        {s->unreadable, "Its memory may not be read, so functions have no names. kithd needs to be "
                        "root, or to have CAP_SYS_PTRACE."},
        {s->ptrace_failed && !s->unreadable,
         "Neither perf events nor ptrace are allowed, so CPU time is shown by thread only."},
        {s->unsupported_python, "Python functions are named for CPython 3.11 to 3.13 only."},
        {s->too_many_threads, "It has more than 4096 threads, and the rest are omitted."}};
    uint64_t samples = (s->counts[TASK_USER_MS] + s->counts[TASK_SYSTEM_MS]) * PROFILE_HZ / 1000;
    json_t *ret = json_array();

    if (s->ring_error)
        json_array_append_new(
            ret, json_sprintf("Perf events were refused (%s), so /proc was sampled in their place.",
                              strerror(s->ring_error)));
    if (s->lost_samples)
        json_array_append_new(ret,
                              json_sprintf("%llu samples were lost, because the host is too busy.",
                                           (unsigned long long)s->lost_samples));
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        if (notes[i].applies)
            json_array_append_new(ret, json_string(notes[i].text));
    }
    if (samples && samples < FEW_SAMPLES)
        json_array_append_new(ret, json_sprintf("Only about %llu samples were taken, so CPU "
                                                "percentages are rough: profile it for longer.",
                                                (unsigned long long)samples));
    return ret;
}

/* Returns the elapsed time. */
static kith_time run_sampling_loop(struct sampler *s)
{
    kith_time began_us = s->now_us = clock_now_us(), end_us = began_us + s->config->duration_us;
    kith_time scan_us = scan_processes(s), tick_us = began_us;

    while (s->processes && s->now_us < end_us) {
        wait_for_samples(s, kith_time_min(end_us, kith_time_min(scan_us, tick_us)));
        s->now_us = clock_now_us();
        if (s->now_us >= scan_us || s->now_us >= end_us) {
            scan_us = scan_processes(s);
            tick_us = kith_time_min(tick_us, s->now_us + TICK_US);
        }
        if (s->now_us >= tick_us)
            tick_us = sample_ringless_threads(s) ? s->now_us + TICK_US : KITH_NEVER;
    }
    return s->now_us - began_us;
}

json_t *sampler_run(const struct sampler_config *config)
{
    struct sampler *s = mem_alloc(sizeof(*s));

    s->config = config;
    s->cpu = json_object();
    s->waits = json_object();
    s->memory = json_object();
    kith_time took_us = run_sampling_loop(s);
    bool exited = !s->processes;

    s->scan++;
    drop_unseen(s);
    json_t *profile =
        json_pack("{s:s, s:o, s:o, s:o, s:o, s:o}", "method", s->any_ring ? "perf" : "proc",
                  "figures", build_metrics(s, took_us), "cpu", s->cpu, "waits", s->waits, "memory",
                  s->memory, "notes", build_notes(s, exited));

    if (!s->processes_peak) {
        json_decref(profile);
        profile = NULL;
    }
    buf_deinit(&s->stack);
    mem_free(s);
    return profile;
}
