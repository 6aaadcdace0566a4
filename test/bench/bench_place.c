/*
 * bench-place HOSTS.csv TASKS.csv SEED LATE
 *
 * Fills a cluster from a published trace. Tasks arrive in random order, and repeat until they request 130 % of its
 * GPUs. A task that fits nowhere fails, and no task exits. Each decision is unaware of up to LATE recent placements,
 * and a host without enough capacity refuses. Prints the fraction of GPUs allocated, the p50 and p99 of a decision in
 * us, and the number of refusals.
 */
#include "core/control/placement/device_packing.h"
#include "device_release.h"
#include "lib/base/rng.h"
#include "lib/base/time.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HOSTS_MAX 4096
#define TASKS_MAX 65536
#define ASKED     130 /* percent */
#define LOOK      64  /* decisions by one count of what is asked for */
#define MIB       (1024 * 1024)

struct given {
    struct device_demand want;
    uint32_t host, units;
};

static struct free_resources hosts[HOSTS_MAX], empty[HOSTS_MAX];
static uint64_t lost[HOSTS_MAX]; /* device_fragmentation() each host now */
static int64_t cost[HOSTS_MAX];  /* of the task that is being placed, there */
static uint64_t left[HOSTS_MAX]; /* free CPU of each host when it was last evaluated */
static struct device_demand tasks[TASKS_MAX];
static struct given given[TASKS_MAX];
static uint32_t hosts_n, tasks_n, given_n, refusals, took_us[TASKS_MAX];
static char models[64][24];

static uint64_t model_bit(const char *name)
{
    uint32_t k = 0;

    while (k < 63 && models[k][0] && strcmp(models[k], name) != 0)
        k++;
    snprintf(models[k], sizeof(models[k]), "%s", name);
    return UINT64_C(1) << k;
}

static uint64_t models_of(char *names)
{
    uint64_t bits = 0;

    for (char *one; (one = strsep(&names, "|")) != NULL;)
        bits |= *one ? model_bit(one) : 0;
    return bits;
}

/* Calls `take` with the fields of each line after the first. */
static void read_lines(const char *path, void (*take)(char *fields[6]))
{
    FILE *f = fopen(path, "r");
    char line[512];

    for (bool title = true; f && fgets(line, sizeof(line), f); title = false) {
        char *rest = line, *fields[6] = {0};

        line[strcspn(line, "\r\n")] = '\0';
        for (unsigned k = 0; k < 6 && rest; k++)
            fields[k] = strsep(&rest, ",");
        if (!title && fields[4])
            take(fields);
    }
    if (!f) {
        perror(path);
        exit(1);
    }
    fclose(f);
}

static void take_host(char *fields[6])
{
    struct free_resources *h = &empty[hosts_n];

    if (hosts_n == HOSTS_MAX)
        return;
    hosts_n++;
    h->cpu_millis = strtoull(fields[1], NULL, 10);
    h->memory_bytes = strtoull(fields[2], NULL, 10) * MIB;
    h->units_n = (uint8_t)strtoul(fields[3], NULL, 10);
    for (uint32_t k = 0; k < h->units_n; k++)
        h->units[k] = DEVICE_WHOLE;
    h->model = models_of(fields[4]);
}

static void take_task(char *fields[6])
{
    uint32_t whole = (uint32_t)strtoul(fields[3], NULL, 10);

    if (tasks_n == TASKS_MAX / 2)
        return;
    tasks[tasks_n++] = (struct device_demand){
        .cpu_millis = strtoull(fields[1], NULL, 10),
        .memory_bytes = strtoull(fields[2], NULL, 10) * MIB,
        .devices = whole == 1 ? (uint32_t)strtoul(fields[4], NULL, 10) : whole * DEVICE_WHOLE,
        .models = fields[5] ? models_of(fields[5]) : 0};
}

static uint64_t asked_for(uint32_t from, uint32_t to)
{
    uint64_t sum = 0;

    for (uint32_t k = from; k < to; k++)
        sum += tasks[k].devices;
    return sum;
}

static void shuffle(struct rng *rng, uint64_t enough)
{
    uint32_t of = tasks_n;

    for (uint32_t k = tasks_n - 1; k > 0; k--) {
        uint32_t other = (uint32_t)rng_below(rng, k + 1);
        struct device_demand one = tasks[k];

        tasks[k] = tasks[other];
        tasks[other] = one;
    }
    for (uint64_t asked = asked_for(0, of); asked < enough && tasks_n < TASKS_MAX; tasks_n++) {
        tasks[tasks_n] = tasks[rng_below(rng, of)];
        asked += tasks[tasks_n].devices;
    }
}

static void look(const struct demand_mix *mix)
{
    for (uint32_t k = 0; k < hosts_n; k++)
        lost[k] = device_fragmentation(&hosts[k], mix);
}

/* What each host would cost; INT64_MAX where it does not fit. */
static void rate(const struct device_demand *want, const struct demand_mix *mix)
{
    uint32_t units;

    for (uint32_t k = 0; k < hosts_n; k++) {
        struct free_resources after = hosts[k];

        left[k] = hosts[k].cpu_millis;
        cost[k] =
            device_packing_fits(&after, want)
                ? device_packing_cost(lost[k], device_packing_reserve(&after, want, mix, &units))
                : INT64_MAX;
    }
}

/* Ties go to the host with the least free CPU. Returns HOSTS_MAX if no host fits. */
static uint32_t cheapest(void)
{
    uint32_t best = HOSTS_MAX;

    for (uint32_t k = 0; k < hosts_n; k++) {
        if (cost[k] != INT64_MAX && (best == HOSTS_MAX || cost[k] < cost[best] ||
                                     (cost[k] == cost[best] && left[k] < left[best])))
            best = k;
    }
    return best;
}

/* As somebody sees it who has not heard of the last ones yet; false: as it is again. */
static void forget(uint32_t n, const struct demand_mix *mix, bool on)
{
    for (uint32_t k = given_n - n; k < given_n; k++) {
        struct given *g = &given[k];
        uint32_t each = g->want.devices < DEVICE_WHOLE ? g->want.devices : DEVICE_WHOLE;

        if (on) {
            device_packing_release(&hosts[g->host], &g->want, g->units);
        } else {
            hosts[g->host].cpu_millis -= g->want.cpu_millis;
            hosts[g->host].memory_bytes -= g->want.memory_bytes;
            for (uint32_t u = 0; u < hosts[g->host].units_n; u++)
                hosts[g->host].units[u] =
                    (uint16_t)(hosts[g->host].units[u] - (g->units >> u & 1 ? each : 0));
        }
        lost[g->host] = device_fragmentation(&hosts[g->host], mix);
    }
}

/* The host is asked, and refuses what it has no room for: then the next best is. */
static uint64_t place(const struct device_demand *want, const struct demand_mix *mix, uint32_t late)
{
    uint32_t host;

    forget(late, mix, true);
    rate(want, mix);
    forget(late, mix, false);
    while ((host = cheapest()) != HOSTS_MAX && !device_packing_fits(&hosts[host], want)) {
        cost[host] = INT64_MAX;
        refusals++;
    }
    if (host == HOSTS_MAX)
        return 0;
    struct given *g = &given[given_n++];

    *g = (struct given){.want = *want, .host = host};
    lost[host] = device_packing_reserve(&hosts[host], want, mix, &g->units);
    return want->devices;
}

static int by_time(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

static int64_t now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

int main(int argc, char **argv)
{
    struct demand_mix seen = {0}, mix = {0};
    struct rng rng;
    uint64_t all = 0, used = 0;

    if (argc != 5) {
        fputs("usage: bench-place HOSTS.csv TASKS.csv SEED LATE\n", stderr);
        return 2;
    }
    read_lines(argv[1], take_host);
    read_lines(argv[2], take_task);
    rng_seed(&rng, strtoull(argv[3], NULL, 10));
    uint32_t late = (uint32_t)strtoul(argv[4], NULL, 10);

    memcpy(hosts, empty, sizeof(hosts));
    for (uint32_t k = 0; k < hosts_n; k++)
        all += (uint64_t)hosts[k].units_n * DEVICE_WHOLE;
    shuffle(&rng, all * ASKED / 100);
    for (uint32_t k = 0; k < tasks_n; k++) {
        int64_t begin_us = now_us();
        uint32_t missed = late ? (uint32_t)rng_below(&rng, late + 1) : 0;

        demand_mix_add(&seen, &tasks[k], 1);
        if (k % LOOK == 0) {
            mix = seen;
            look(&mix);
        }
        used += place(&tasks[k], &mix, missed < given_n ? missed : given_n);
        took_us[k] = (uint32_t)(now_us() - begin_us);
    }
    qsort(took_us, tasks_n, sizeof(took_us[0]), by_time);
    printf("%.3f %u %u %u\n", 100.0 * (double)used / (double)all, took_us[tasks_n / 2],
           took_us[tasks_n * 99 / 100], refusals);
    return 0;
}
