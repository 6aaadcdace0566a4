/*
 * Compares the cost of picking an endpoint in libkith with a lookup of ten endpoints. Run by scripts/bench mesh
 * (test/bench/bench_mesh.py).
 *
 *   bench-pick DIR ENDPOINTS THREADS SECONDS
 *
 * Each thread repeatedly looks up one service, picks an endpoint of another, and completes the request. Each step is
 * timed. Prints {"lookup_p50_us", "lookup_p99_us", the same for "pick" and "done", "failed"}.
 */
#include "bench_services.h"
#include "kith/kith.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAMPLES     2000000
#define WARM_UP     20000
#define LOOKED_UP   "looked-up"
#define CHOSEN_FROM "chosen-from"

enum way { LOOKUP, PICK, DONE, WAYS };

struct thread {
    struct kith_reader *kith;
    pthread_t id;
    double seconds;
    uint32_t *ns[WAYS];
    size_t count;
    uint64_t failed;
};

static int put(struct lookup_file *f, const char *name, unsigned count)
{
    struct lookup_endpoint *list = calloc(count, sizeof(*list));
    char(*addr)[32] = calloc(count, sizeof(*addr));

    uint64_t seed = count;

    if (!list || !addr)
        return 1;
    for (unsigned i = 0; i < count; i++) {
        snprintf(addr[i], sizeof(addr[i]), "10.0.%u.%u", i / 250, i % 250 + 1);
        list[i] = (struct lookup_endpoint){.node_name = bytes_str(addr[i]),
                                           .addr = bytes_str(addr[i]),
                                           .port_name = bytes_str("http"),
                                           .port = (uint16_t)(SERVICE_FIRST_PORT + i),
                                           .weight = 100,
                                           .rtt_us = 300};
        for (size_t k = 0; k < sizeof(list[i].instance.b); k++)
            list[i].instance.b[k] = (uint8_t)next_random(&seed);
    }
    int r = lookup_file_put(f, &(struct lookup_service){.name_space = bytes_str("default"),
                                                        .name = bytes_str(name),
                                                        .endpoints = list,
                                                        .endpoints_n = count});

    free(addr);
    free(list);
    return r;
}

static void look(struct thread *t)
{
    struct kith_endpoint e[SERVICE_ENDPOINTS];

    t->failed +=
        kith_lookup(t->kith, LOOKED_UP, NULL, e, SERVICE_ENDPOINTS, NULL) != SERVICE_ENDPOINTS;
}

static void choose(struct thread *t, struct kith_call *call)
{
    call->key = NULL;
    t->failed += kith_pick(t->kith, CHOSEN_FROM, NULL, call) <= 0;
}

static void *run(void *arg)
{
    struct thread *t = arg;
    struct kith_call call;

    for (int i = 0; i < WARM_UP; i++) {
        look(t);
        choose(t, &call);
        kith_done(t->kith, &call, KITH_GOOD);
    }
    uint64_t end_ns = now_ns() + (uint64_t)(t->seconds * 1e9), ns[WAYS + 1] = {0};

    while (ns[WAYS] < end_ns && t->count < SAMPLES) {
        ns[0] = now_ns();
        look(t);
        ns[1] = now_ns();
        choose(t, &call);
        ns[2] = now_ns();
        kith_done(t->kith, &call, KITH_GOOD);
        ns[3] = now_ns();
        for (int way = 0; way < WAYS; way++)
            t->ns[way][t->count] = (uint32_t)(ns[way + 1] - ns[way]);
        t->count++;
    }
    return NULL;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

static void print(const struct thread *threads, unsigned count)
{
    static const char *const names[] = {"lookup", "pick", "done"};
    uint64_t failed = 0;

    for (int way = 0; way < WAYS; way++) {
        uint32_t *all = malloc(count * sizeof(*all) * SAMPLES);
        size_t n = 0;

        if (!all)
            exit(1);
        for (unsigned i = 0; i < count; i++) {
            memcpy(all + n, threads[i].ns[way], threads[i].count * sizeof(*all));
            n += threads[i].count;
            failed += way ? 0 : threads[i].failed;
        }
        qsort(all, n, sizeof(*all), by_number);
        printf("%s\"%s_p50_us\": %.3f, \"%s_p99_us\": %.3f", way ? ", " : "{", names[way],
               (double)all[n / 2] / 1e3, names[way], (double)all[n * 99 / 100] / 1e3);
        free(all);
    }
    printf(", \"failed\": %llu}\n", (unsigned long long)failed);
}

int main(int argc, char **argv)
{
    if (argc != 5) {
        fprintf(stderr, "bench-pick: see the top of test/bench/bench_pick.c\n");
        return 2;
    }
    struct lookup_file_config config = {.dir = argv[1]};
    struct lookup_file *file;
    struct buf why = {0};
    unsigned count = (unsigned)atoi(argv[3]);
    struct thread *threads = calloc(count, sizeof(*threads));

    if (!threads || lookup_file_open(&file, &config, &why) || lookup_file_begin(file) ||
        put(file, LOOKED_UP, SERVICE_ENDPOINTS) ||
        put(file, CHOSEN_FROM, (unsigned)atoi(argv[2])) || lookup_file_publish(file)) {
        fprintf(stderr, "bench-pick: %s\n", buf_cstr(&why));
        return 1;
    }
    struct kith_reader *kith = kith_open(argv[1]);

    for (unsigned i = 0; i < count; i++) {
        struct thread *t = &threads[i];

        t->kith = kith;
        t->seconds = strtod(argv[4], NULL);
        for (int way = 0; way < WAYS; way++)
            t->ns[way] = calloc(SAMPLES, sizeof(uint32_t));
        pthread_create(&t->id, NULL, run, t);
    }
    for (unsigned i = 0; i < count; i++)
        pthread_join(threads[i].id, NULL);
    print(threads, count);
    return 0; /* the system takes back what threads and handles hold */
}
