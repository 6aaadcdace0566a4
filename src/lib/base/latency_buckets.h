#ifndef KITH_BASE_LATENCY_BUCKETS_H
#define KITH_BASE_LATENCY_BUCKETS_H
/* The buckets of the exported histograms of requests. Dashboards add them up over all hosts, so they never change. */

#define LATENCY_BUCKETS 14 /* the last one has no bound */
#define LATENCY_BOUNDS_US                                                                          \
    1000, 2500, 5000, 10000, 25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 5000000,      \
        10000000

#endif
