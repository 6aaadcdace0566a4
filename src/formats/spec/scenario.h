#ifndef KITH_SPEC_SCENARIO_H
#define KITH_SPEC_SCENARIO_H
/*
 * A scenario of the simulator: one YAML document with a timeline. kith-sim's flags override peers, seed and until.
 *
 *     peers: 5
 *     seed: 7
 *     until: 60s
 *     apply:
 *       - {at: 2s, file: shop.yaml}                    path relative to the scenario's own
 *     faults:
 *       - {at: 10s, kind: cut, who: [0, 1], to: [2, 3, 4]}
 *       - {at: 20s, kind: loss, who: all, value: 30%}
 *       - {at: 30s, kind: clock, who: 3, value: -5s}
 *       - {at: 40s, kind: heal}
 *
 * With `ways: 2` each peer listens by tcp and WebSocket, with 3 by ipc too (between any hosts, here):
 * {kind: close_way, who: 3, way: tcp} then closes one.
 *
 * Peers are numbered from 0; `who` and `to` are a number, a list of numbers and ranges ([3, 10..19]), a percentage (5%:
 * that many are chosen by the seed), or all. The keys that each kind takes (who, to, value and others) are listed next
 * to it below. Missing or extra keys are refused.
 *
 * With `race: true` a client at each peer races with the others for a key and a lock (src/sim/race.h).
 *
 * Scenarios for measurement have more keys:
 *
 *     peers: 1000
 *     until: 60s
 *     warm: true          all peers know each other from the start, as after a long uptime, without keys
 *     latency: planetlab  round trips measured between 490 hosts; default: a site generated from the seed
 *     check: off          no safety checkers: they hold all that was ever written
 *     services: none      no operator who applies services and changes them
 *     converge: off       the run ends at `until`; default: all faults heal then, and it must converge
 *     measure: 10s        bytes and frames are counted from here on
 *     faults:
 *       - {at: 20s, kind: power, who: 10%}
 *       - {at: 20s, kind: pauses, who: 5%, min: 200ms, max: 30s}
 *       - {at: 30s, kind: write, who: 7}
 */
#include "formats/spec/errors.h"
#include "lib/base/time.h"

#define SCENARIO_MAX_PEERS 10000
#define SCENARIO_MAX_STEPS 1000

enum scenario_kind {
    SCENARIO_KILL,              /* who: the daemon dies; the host and its services keep running */
    SCENARIO_RESTART,           /* who: a daemon or host that is down starts */
    SCENARIO_POWER,             /* who: the host loses power, which kills all its processes */
    SCENARIO_PAUSE,             /* who: the daemon is suspended */
    SCENARIO_RESUME,            /* who: a suspended daemon continues */
    SCENARIO_LEAVE,             /* who: the daemon announces that it leaves, and stops */
    SCENARIO_PARTITION,         /* who, to: partitions the two groups */
    SCENARIO_PARTITION_ONE_WAY, /* who, to: drops all traffic from `who` to `to` */
    SCENARIO_LOSS,              /* who, value: packet loss in ppm ("30%") */
    SCENARIO_LATENCY,           /* who, value: extra delay of outbound traffic in us ("50ms") */
    SCENARIO_BREAK,             /* who: its connections are reset */
    SCENARIO_CLOCK,         /* who, value: its wall clock is stepped, us, may be negative ("-5s") */
    SCENARIO_DISK_SLOW,     /* who */
    SCENARIO_DISK_FULL,     /* who */
    SCENARIO_EXIT,          /* who: one of its processes exits */
    SCENARIO_UNHEALTHY,     /* who: the checks of one of its processes fail */
    SCENARIO_PORT_TAKEN,    /* who: a foreign process occupies a port */
    SCENARIO_DROP_INBOUND,  /* who: drops only inbound traffic */
    SCENARIO_DROP_OUTBOUND, /* who: drops only outbound traffic */
    SCENARIO_CLOSE_TRANSPORT, /* who, way: blocks one transport (tcp, ws or ipc) in both directions */
    /* Who, min, max: suspends and resumes repeatedly, for random durations in this range. */
    SCENARIO_PAUSES,
    /* Who, value: each daemon is killed and restarted at some point within this duration. */
    SCENARIO_BOUNCE,
    SCENARIO_FORGET, /* who: an operator forgets the peer, on a host that considers it dead */
    /* Who: 1,250 of its metrics exceed the threshold of an alert rule from now on. */
    SCENARIO_FLOOD,
    /* Who: a client writes one record there, and its propagation to all peers is measured. */
    SCENARIO_WRITE,
    SCENARIO_HEAL, /* ends all partitions, packet loss, delays, pauses and disk faults */
    SCENARIO_KINDS
};

/* An inclusive range of peer numbers. */
struct scenario_range {
    uint32_t first, last;
};

struct scenario_peers {
    bool all;
    uint32_t share_ppm; /* if not 0: this fraction of the peers, chosen at random */
    const struct scenario_range *list;
    uint32_t list_n;
};

enum scenario_latency {
    SCENARIO_LATENCY_RANDOM,    /* generated from the seed: a rack, a campus or several cities */
    SCENARIO_LATENCY_PLANETLAB, /* measured */
};

enum scenario_transport { SCENARIO_TCP, SCENARIO_WS, SCENARIO_IPC };

enum scenario_switch { SCENARIO_ON, SCENARIO_OFF };

struct scenario_fault {
    kith_time at_us;
    enum scenario_kind kind;
    struct scenario_peers who;
    struct scenario_peers to;
    int64_t value;
    kith_time min_us, max_us;
    enum scenario_transport transport;
};

struct scenario_apply {
    kith_time at_us;
    struct bytes file;
};

struct scenario {
    uint32_t peers;      /* 0: not given */
    uint32_t transports; /* number of transports, in the order tcp, ws, ipc; 0: tcp only */
    bool has_seed;
    uint64_t seed;
    kith_time until_us;                  /* 0: not given */
    const struct scenario_fault *faults; /* sorted by time, then by position in the file */
    uint32_t faults_n;
    const struct scenario_apply *applies; /* sorted like `faults` */
    uint32_t applies_n;
    bool warm, race;
    enum scenario_switch check, converge, services;
    enum scenario_latency latency;
    kith_time measure_us;
};

const char *scenario_kind_name(enum scenario_kind kind); /* as in the file: "cut_one_way" */

/* The result is allocated in `mem`. Returns 0, SPEC_BAD with the reasons in `errors`, or a negative value if the
 * parser could not be created. */
int scenario_read(struct scenario *ret, struct bytes text, struct arena *mem,
                  struct spec_errors *errors);

#endif
