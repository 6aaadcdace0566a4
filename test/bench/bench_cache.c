/*
 * Measures libkith's cache (include/kith/cache.h). Prints one result per line.
 *
 *   bench-cache zipf KEYS REQUESTS  miss rate in % of a first tier that fits 10 % of the keys
 *   bench-cache get DIR SERVICE     p50 in us of a local hit, of a redis hit, and until another
 *                                   client's change is visible
 *
 * A missed key is inserted, as applications do. The first half of the requests warms the cache and is not counted.
 */
#include "client/libkith/cache_tier.h"
#include "kith/cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ROUNDS 100000
#define ASKED  2000 /* of redis */

static uint64_t drawn = 88172645463325252u;

static double draw(void) /* xorshift; 0 to 1 */
{
    drawn ^= drawn << 13;
    drawn ^= drawn >> 7;
    drawn ^= drawn << 17;
    return (double)(drawn >> 11) / 9007199254740992.0;
}

static int zipf(unsigned keys, long requests)
{
    double *sums = calloc(keys + 1, sizeof(*sums));
    struct tier *t = tier_new(keys / 10, (size_t)1 << 30);
    char value[100] = "", out[100];
    long misses = 0;

    for (unsigned i = 1; i <= keys; i++)
        sums[i] = sums[i - 1] + 1.0 / i;
    for (long n = 0; n < requests; n++) {
        double at = draw() * sums[keys];
        unsigned low = 1, high = keys;

        while (low < high) {
            unsigned middle = (low + high) / 2;

            if (sums[middle] < at)
                low = middle + 1;
            else
                high = middle;
        }
        uint64_t hash = tier_hash(t, &low, sizeof(low));

        if (tier_get(t, hash, &low, sizeof(low), out, sizeof(out), 0) >= 0)
            continue;
        misses += n >= requests / 2;
        tier_put(t, hash, &low, sizeof(low), value, sizeof(value), INT64_MAX);
    }
    printf("%.3f\n", 200.0 * (double)misses / (double)requests);
    tier_free(t);
    free(sums);
    return 0;
}

static double now_us(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static double median(double *all, size_t n)
{
    qsort(all, n, sizeof(*all), compare);
    return all[n / 2];
}

/* Another process's change, until this one sees it. */
static double seen_us(struct kith_cache *c, struct kith_cache *other, unsigned round)
{
    unsigned is = 0;

    kith_cache_get(c, "changes", 7, &is, sizeof(is));
    if (kith_cache_set(other, "changes", 7, &round, sizeof(round), 0))
        return -1;
    double began = now_us();

    while (is != round)
        kith_cache_get(c, "changes", 7, &is, sizeof(is));
    return now_us() - began;
}

static int get(const char *dir, const char *service)
{
    static double took[ROUNDS];
    struct kith_reader *k = kith_open(dir);
    struct kith_cache *c = kith_cache_open(k, service, NULL),
                      *other = kith_cache_open(k, service, NULL);
    char value[200] = "value", out[200];

    for (unsigned key = 0; key < 1000; key++) {
        if (kith_cache_set(c, &key, sizeof(key), value, sizeof(value), 0)) {
            fprintf(stderr, "bench-cache: redis cannot be reached\n");
            return 1;
        }
        kith_cache_get(c, &key, sizeof(key), out, sizeof(out));
    }
    for (unsigned i = 0; i < ROUNDS; i++) {
        unsigned key = (unsigned)(draw() * 1000);
        double began = now_us();

        kith_cache_get(c, &key, sizeof(key), out, sizeof(out));
        took[i] = now_us() - began;
    }
    printf("%.3f\n", median(took, ROUNDS));
    for (unsigned i = 0; i < ASKED; i++) {
        unsigned key = 100000 + i; /* there is none */
        double began = now_us();

        kith_cache_get(c, &key, sizeof(key), out, sizeof(out));
        took[i] = now_us() - began;
    }
    printf("%.3f\n", median(took, ASKED));
    for (unsigned i = 0; i < ASKED / 4; i++)
        took[i] = seen_us(c, other, i + 1);
    printf("%.3f\n", median(took, ASKED / 4));
    kith_cache_close(other);
    kith_cache_close(c);
    kith_close(k);
    return 0;
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "zipf") == 0)
        return zipf((unsigned)atoi(argv[2]), atol(argv[3]));
    if (argc == 4 && strcmp(argv[1], "get") == 0)
        return get(argv[2], argv[3]);
    fprintf(stderr, "bench-cache: see the top of test/bench/bench_cache.c\n");
    return 2;
}
