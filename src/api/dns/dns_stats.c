#include "api/dns/dns_stats.h"

#include "lib/base/metric_text.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define PAGE_BYTES 4096 /* leaves room for the counters of later releases */
#define WORDS      (sizeof(struct dns_stats) / sizeof(uint64_t))

struct dns_stats_page {
    uint64_t words[PAGE_BYTES / sizeof(uint64_t)];
};

static_assert(sizeof(struct dns_stats) <= PAGE_BYTES, "the counters fit into the page");

int dns_stats_create_file(void)
{
    int fd = memfd_create("dns-stats", MFD_CLOEXEC | MFD_ALLOW_SEALING);

    if (fd < 0 || (ftruncate(fd, PAGE_BYTES) == 0 &&
                   fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0))
        return fd;
    close(fd);
    return -1;
}

struct dns_stats_page *dns_stats_map(int fd)
{
    void *page = mmap(NULL, PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

    if (page != MAP_FAILED)
        return page;
    /* cppcheck-suppress memleak ; nothing was mapped */
    return NULL;
}

void dns_stats_unmap(struct dns_stats_page *page)
{
    munmap(page, PAGE_BYTES);
}

void dns_stats_publish(struct dns_stats_page *page, const struct dns_stats *stats)
{
    uint64_t words[WORDS];

    memcpy(words, stats, sizeof(words));
    for (size_t i = 0; i < WORDS; i++)
        __atomic_store_n(&page->words[i], words[i], __ATOMIC_RELAXED);
}

void dns_stats_add(struct dns_stats *sum, const struct dns_stats_page *page)
{
    uint64_t words[WORDS];

    memcpy(words, sum, sizeof(words));
    for (size_t i = 0; i < WORDS; i++)
        words[i] += __atomic_load_n(&page->words[i], __ATOMIC_RELAXED);
    memcpy(sum, words, sizeof(words));
}

/* ---- metrics ---- */

static const char *const rcode_names[RESPOND_RCODES] = {
    "NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED", "other"};

static void write_counts(struct buf *out, const struct dns_stats *stats)
{
    const struct dns_context_counts *io = &stats->io;
    const struct respond_counts *r = &stats->respond;

    metric_text_write(out, "kith_dns_truncated_total", "counter", "Truncated answers (TC).",
                      r->truncated);
    metric_text_write(out, "kith_dns_stale_total", "counter", "Answers flagged as possibly stale.",
                      r->stale);
    metric_text_write(out, "kith_dns_cached_total", "counter", "Answers served from the cache.",
                      r->cached);
    metric_text_write(out, "kith_dns_made_total", "counter", "Answers built on a cache miss.",
                      r->built);
    metric_text_write(out, "kith_dns_ignored_total", "counter", "Messages that are not queries.",
                      r->ignored);
    metric_text_write(out, "kith_dns_limited_total", "counter",
                      "Queries dropped by the rate limit.", io->dropped);
    metric_text_write(out, "kith_dns_slipped_total", "counter",
                      "Queries that the rate limit sent to TCP.", io->slipped);
    metric_text_write(out, "kith_dns_connections", "gauge", "Open TCP connections.", io->streams);
    metric_text_write(out, "kith_dns_turned_away_total", "counter",
                      "Connections closed to make room for others.", io->evicted);
    metric_text_write(out, "kith_dns_forwarded_total", "counter", "Forwarded queries.",
                      io->forwarded);
    metric_text_write(out, "kith_dns_unforwarded_total", "counter",
                      "Queries that could not be forwarded, or got no answer.", io->forward_failed);
}

void dns_stats_write_metrics(struct buf *out, const struct dns_stats *stats)
{
    buf_printf(out,
               "# HELP kith_dns_queries_total Queries by transport.\n"
               "# TYPE kith_dns_queries_total counter\n"
               "kith_dns_queries_total{transport=\"udp\"} %" PRIu64
               "\nkith_dns_queries_total{transport=\"tcp\"} %" PRIu64 "\n",
               stats->io.udp, stats->io.tcp);
    buf_str(out, "# HELP kith_dns_answers_total Answers by response code.\n"
                 "# TYPE kith_dns_answers_total counter\n");
    for (size_t i = 0; i < RESPOND_RCODES; i++)
        buf_printf(out, "kith_dns_answers_total{rcode=\"%s\"} %" PRIu64 "\n", rcode_names[i],
                   stats->respond.rcodes[i]);
    write_counts(out, stats);
    times_write(out, "kith_dns_request_duration_seconds",
                "Time from receiving a batch of queries to sending its answers.", &stats->times);
}
