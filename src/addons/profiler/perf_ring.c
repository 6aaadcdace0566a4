#include "addons/profiler/perf_ring.h"

#include "addons/profiler/profile_names.h"

#include <errno.h>
#include <linux/perf_event.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Holds 15 samples, which covers the time that the profiler waits for a CPU. */
#define RING_BYTES (512u << 10)
#define FAULTS_HZ  25
#define WORD       sizeof(uint64_t)

static size_t page_bytes(void)
{
    return (size_t)sysconf(_SC_PAGESIZE);
}

static int open_event(pid_t tid, bool faults)
{
    struct perf_event_attr attr = {
        .size = sizeof(attr),
        .type = PERF_TYPE_SOFTWARE,
        .config = faults ? PERF_COUNT_SW_PAGE_FAULTS : PERF_COUNT_SW_TASK_CLOCK,
        .sample_freq = faults ? FAULTS_HZ : PROFILE_HZ,
        .freq = 1,
        .sample_type = PERF_SAMPLE_IDENTIFIER | PERF_SAMPLE_IP | PERF_SAMPLE_PERIOD,
        .sample_regs_user = snapshot_perf_mask(),
        .sample_stack_user = SNAPSHOT_STACK,
        .wakeup_events = 1,
        .exclude_hv = 1};

    if (attr.sample_regs_user)
        attr.sample_type |= PERF_SAMPLE_REGS_USER | PERF_SAMPLE_STACK_USER;
    long fd = syscall(SYS_perf_event_open, &attr, tid, -1, -1, PERF_FLAG_FD_CLOEXEC);

    if (fd < 0 && (errno == EACCES || errno == EPERM)) { /* perf_event_paranoid 2 */
        attr.exclude_kernel = 1;
        fd = syscall(SYS_perf_event_open, &attr, tid, -1, -1, PERF_FLAG_FD_CLOEXEC);
    }
    return (int)fd;
}

bool perf_ring_open(struct perf_ring *ret, pid_t tid)
{
    *ret = (struct perf_ring){.fd = open_event(tid, /* faults= */ false), .faults_fd = -1};
    if (ret->fd < 0)
        return false;
    void *map =
        mmap(NULL, page_bytes() + RING_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, ret->fd, 0);

    if (map == MAP_FAILED) {
        perf_ring_close(ret);
        errno = ENOMEM; /* mmap() reports the locked-memory limit as EPERM */
        return false;
    }
    ret->map = map;
    ioctl(ret->fd, PERF_EVENT_IOC_ID, &ret->clock_id);
    ret->faults_fd = open_event(tid, /* faults= */ true);
    if (ret->faults_fd >= 0)
        ioctl(ret->faults_fd, PERF_EVENT_IOC_SET_OUTPUT, ret->fd);
    return true;
}

void perf_ring_close(struct perf_ring *r)
{
    if (r->map)
        munmap(r->map, page_bytes() + RING_BYTES);
    if (r->faults_fd >= 0)
        close(r->faults_fd);
    if (r->fd >= 0)
        close(r->fd);
    *r = (struct perf_ring){.fd = -1, .faults_fd = -1};
}

/* A record may wrap around the end of the ring. */
static void read_bytes(const struct perf_ring *r, uint64_t *at, void *ret, size_t len)
{
    const uint8_t *data = r->map + page_bytes();
    size_t from = *at % RING_BYTES, first = len < RING_BYTES - from ? len : RING_BYTES - from;

    memcpy(ret, data + from, first);
    memcpy((uint8_t *)ret + first, data, len - first);
    *at += len;
}

static uint64_t read_word(const struct perf_ring *r, uint64_t *at)
{
    uint64_t ret;

    read_bytes(r, at, &ret, WORD);
    return ret;
}

static void read_sample(const struct perf_ring *r, uint64_t at, struct perf_sample *ret,
                        struct snapshot *snapshot)
{
    uint64_t regs[SNAPSHOT_REGS + 1], mask = snapshot_perf_mask();

    ret->fault = read_word(r, &at) != r->clock_id;
    snapshot->pc = read_word(r, &at);
    snapshot->known = 0;
    snapshot->stack_len = 0;
    ret->weight = read_word(r, &at) / (ret->fault ? 1 : 1000);
    if (!mask || read_word(r, &at) != PERF_SAMPLE_REGS_ABI_64)
        return;
    read_bytes(r, &at, regs, WORD * (size_t)__builtin_popcountll(mask));
    snapshot_of_perf(snapshot, regs);
    uint64_t reserved = read_word(r, &at), stack_end = at + reserved;
    uint64_t len = reserved ? read_word(r, &stack_end) : 0;

    snapshot->stack_len = len < SNAPSHOT_STACK ? len : SNAPSHOT_STACK;
    read_bytes(r, &at, snapshot->stack, snapshot->stack_len);
}

bool perf_ring_next(struct perf_ring *r, struct perf_sample *ret, struct snapshot *ret_snapshot,
                    uint64_t *lost)
{
    struct perf_event_mmap_page *page = (void *)r->map;
    struct perf_event_header header = {0};

    while (page && header.type != PERF_RECORD_SAMPLE &&
           page->data_tail != __atomic_load_n(&page->data_head, __ATOMIC_ACQUIRE)) {
        uint64_t at = page->data_tail;

        read_bytes(r, &at, &header, sizeof(header));
        if (header.type == PERF_RECORD_SAMPLE) {
            read_sample(r, at, ret, ret_snapshot);
        } else if (header.type == PERF_RECORD_LOST) {
            at += WORD; /* skip the event id */
            *lost += read_word(r, &at);
        }
        __atomic_store_n(&page->data_tail, page->data_tail + header.size, __ATOMIC_RELEASE);
    }
    return header.type == PERF_RECORD_SAMPLE;
}
