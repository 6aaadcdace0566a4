#ifndef KITH_SIM_MEASURE_INTERNAL_H
#define KITH_SIM_MEASURE_INTERNAL_H
/* The data that measure.c collects and measure_result.c reports. */
#include "lib/base/tree.h"
#include "sim/measure.h"
#include "sim/spread.h"

#define MEASURE_LANES   8
#define MEASURE_KINDS   256
#define MEASURE_SOCKETS (NET_PUB + 1)
/* Copies of a change are counted for this long after it. */
#define MEASURE_COPIES_FOR (60 * KITH_SEC)
/* A peer with this packet loss or more is impaired. */
#define MEASURE_LOSSY_PPM 500000u

/* Histogram buckets of a tenth of a second. The last one also holds all greater ages. */
#define MEASURE_AGES 601
struct age_histogram {
    uint64_t counts[MEASURE_AGES];
    uint64_t missing;
};

struct measured_host {
    TREE_ENTRY(measured_host) by_node;
    struct ulid node;
    uint32_t index;
    bool running, paused;
    kith_time running_since_us;
    kith_time restart_after_us; /* it must restart after this time; -1 if not */
    uint16_t incarnation;       /* at its start; 1 until known */
    kith_time resumed_us;       /* -1: never paused */
    uint32_t wrong_views;       /* number of hosts of which it has a wrong view */
    uint32_t connections, connections_max;
    /* by role; outgoing and incoming */
    uint16_t open[MEASURE_SOCKETS][2], open_max[MEASURE_SOCKETS][2];
    uint64_t lane_bytes[MEASURE_LANES];
    uint64_t load_bytes;
    uint64_t kind_bytes[MEASURE_KINDS];
    kith_time next_sample_us; /* time of its next load sample */
    uint64_t bytes, frames;
    struct death *death;      /* set while it is down */
    struct verdict *verdicts; /* against it, newest first */
};

TREE_HEAD(host_tree, measured_host);

/* `suspected` and `known` hold microseconds since at_us, plus 1. 0 means not yet. */
struct death {
    struct death *next;
    uint32_t host;
    bool restarted;
    kith_time at_us;
    uint32_t suspected; /* time of the first failure report */
    uint32_t known[];
};

struct verdict {
    struct verdict *next;
    uint64_t incarnation;
    bool is_false;
    struct measure_false_verdict about;
};

struct tracked_write {
    struct tracked_write *next;
    uint32_t host;
    kith_time at_us;
    struct bytes key, record; /* `record` is empty until it is written */
    uint16_t *copies;
    uint32_t arrived[]; /* per host: when it wrote the row, encoded as in struct death */
};

struct view_timer {
    struct view_timer *next;
    const char *what;
    kith_time at_us;
    /* Time until all hosts have the correct view of the members; -1 while pending. */
    kith_time elapsed_us;
};

struct measure {
    uint32_t hosts_n;
    struct measured_host *hosts;
    struct host_tree nodes;
    const struct net *net;
    kith_time from_us;
    bool counting;   /* traffic counting has started */
    uint16_t *views; /* [observer * hosts_n + subject]: the incarnation considered alive, or 0 */
    uint8_t *flaps;  /* [observer * hosts_n + subject] */
    uint64_t wrong_views; /* wrong views over all running hosts */
    struct death *deaths;
    struct tracked_write *writes;
    struct view_timer *view_timers;
    bool partitioned;
    kith_time partition_us; /* start of the latest partition */
    kith_time split_us; /* time from then until the last host declared an unreachable host dead */
    /* At healing: partitioned pairs, and those still considered alive. */
    uint64_t split_pairs, split_unseen;
    struct age_histogram load_ages, needed_ages;
    /* Counts of verdicts (declarations of death): all; the false ones; the false ones that were not within a second
     * of the subject resuming from a pause; and acceptances of false ones by other hosts. */
    uint64_t verdicts, false_n, false_late_n, false_accepted;
    kith_time applied_us;            /* time of the last apply; 0 if none */
    struct spread *placed, *healthy; /* of slots; NULL before the first apply */
    uint64_t kind_frames[MEASURE_KINDS];
};

#endif
