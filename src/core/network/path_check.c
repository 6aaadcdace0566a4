#include "core/network/path_check.h"

#include "lib/base/mem.h"

#define SMALL_SIZE    64u
#define NARROW_ROUNDS 2u /* in which only small probes pass, before the MTU is lowered */
/* Fewer than PATH_CHECK_MISSES: when all hosts fail together, none still appears to work once the faults are known. */
#define UNREACHED_MISSES 3u

/* WireGuard pads packets to a multiple of 16 bytes. */
static const uint16_t sizes[] = {1408, 1392, 1376, 1360, 1328, 1296,        1280,
                                 1248, 1200, 1120, 1024, 800,  PATH_MTU_MIN};

struct peer_path {
    uint32_t block;
    uint32_t mtu; /* 0: not lowered */
    bool probed, reached;
    bool in_round, diagnosed; /* it was probed in this round; with all kinds */
    bool replied[PATH_PROBE_KINDS];
    uint32_t
        largest; /* the largest PATH_PROBE_SIZE that passed, during `narrow_rounds` and this round */
    uint32_t rounds, misses, narrow_rounds;
    enum path_fault fault;
};

void path_check_deinit(struct path_check *c)
{
    mem_free(c->peers);
    *c = (struct path_check){0};
}

static struct peer_path *find_peer(const struct path_check *c, uint32_t block)
{
    uint32_t from = 0, to = c->peers_n;

    while (from < to) {
        uint32_t middle = from + (to - from) / 2;

        if (c->peers[middle].block < block)
            from = middle + 1;
        else
            to = middle;
    }
    return from < c->peers_n && c->peers[from].block == block ? &c->peers[from] : NULL;
}

void path_check_update(struct path_check *c, const struct tunnel_peer *peers, uint32_t n,
                       struct path_limits limits)
{
    struct peer_path *paths = n ? mem_alloc(n * sizeof(*paths)) : NULL;

    for (uint32_t k = 0; k < n; k++) {
        const struct peer_path *known = find_peer(c, peers[k].block);
        struct peer_path *p = &paths[k];

        if (known && peers[k].probed)
            *p = *known;
        else if (known) /* its containers may outlive its daemon */
            p->mtu = known->mtu;
        else if (peers[k].probed)
            p->mtu = limits.initial_mtu;
        p->block = peers[k].block;
        p->probed = peers[k].probed;
        if (limits.fixed || p->mtu >= limits.max_mtu)
            p->mtu = 0;
    }
    mem_free(c->peers);
    c->peers = paths;
    c->peers_n = n;
    c->limits = limits;
}

uint32_t path_check_mtu(const struct path_check *c)
{
    uint32_t mtu = c->limits.max_mtu;

    for (uint32_t k = 0; k < c->peers_n; k++) {
        if (c->peers[k].mtu && c->peers[k].mtu < mtu)
            mtu = c->peers[k].mtu;
    }
    return mtu;
}

/* ---- replies ---- */

void path_check_on_reply(struct path_check *c, const struct path_probe *probe)
{
    struct peer_path *p = find_peer(c, probe->block);

    if (!p || !p->in_round || probe->kind >= PATH_PROBE_KINDS || probe->size > c->limits.max_mtu)
        return;
    p->replied[probe->kind] = true;
    if (probe->kind == PATH_PROBE_SIZE && probe->size >= PATH_MTU_MIN && probe->size > p->largest)
        p->largest = probe->size;
}

static void record_success(const struct path_check *c, struct peer_path *p)
{
    if (p->mtu && p->largest > p->mtu)
        p->mtu = p->largest < c->limits.max_mtu ? p->largest : 0;
    p->misses = p->narrow_rounds = p->largest = 0;
    p->reached = true;
    p->fault = PATH_FAULT_NONE;
}

static void record_miss(struct peer_path *p, uint32_t mtu)
{
    p->misses++;
    if (!p->replied[PATH_PROBE_SMALL]) {
        p->narrow_rounds = p->largest = 0;
    } else if (++p->narrow_rounds == NARROW_ROUNDS) {
        if (p->largest && p->largest < mtu) {
            p->mtu = p->largest;
            p->misses = 0;
        }
        p->narrow_rounds = p->largest = 0;
    }
    p->reached = p->reached && p->misses < UNREACHED_MISSES;
    if (p->misses >= PATH_CHECK_MISSES && p->diagnosed)
        p->fault = p->replied[PATH_PROBE_SMALL]    ? PATH_FAULT_MTU
                   : p->replied[PATH_PROBE_TUNNEL] ? PATH_FAULT_FORWARDING
                                                   : PATH_FAULT_TUNNEL;
}

static bool reaches_any_peer(const struct path_check *c)
{
    for (uint32_t k = 0; k < c->peers_n; k++) {
        if (c->peers[k].reached)
            return true;
    }
    return false;
}

bool path_check_end_round(struct path_check *c)
{
    uint32_t mtu = path_check_mtu(c);
    bool reached = reaches_any_peer(c), changed = false;

    for (uint32_t k = 0; k < c->peers_n; k++) {
        struct peer_path *p = &c->peers[k];
        enum path_fault before = p->fault;

        if (!p->in_round)
            continue;
        if (p->replied[PATH_PROBE_FULL])
            record_success(c, p);
        else
            record_miss(p, mtu);
        changed = changed || p->fault != before;
        p->in_round = false;
    }
    return changed || path_check_mtu(c) != mtu || reaches_any_peer(c) != reached;
}

/* ---- probes ---- */

struct round {
    struct path_limits limits;
    uint32_t mtu;
    path_probe_sender *send;
    void *arg;
};

static void send_probe(const struct round *r, const struct peer_path *p, enum path_probe_kind kind,
                       uint32_t size)
{
    r->send(r->arg, &(struct path_probe){p->block, kind, size});
}

static void probe_sizes_above(const struct round *r, const struct peer_path *p, uint32_t floor)
{
    if (r->limits.fixed)
        return;
    send_probe(r, p, PATH_PROBE_SIZE, r->limits.max_mtu);
    for (size_t k = 0; k < sizeof(sizes) / sizeof(*sizes) && sizes[k] > floor; k++) {
        if (sizes[k] < r->limits.max_mtu)
            send_probe(r, p, PATH_PROBE_SIZE, sizes[k]);
    }
}

static void probe_peer(const struct round *r, struct peer_path *p, bool diagnose)
{
    for (size_t k = 0; k < PATH_PROBE_KINDS; k++)
        p->replied[k] = false;
    p->in_round = true;
    p->diagnosed = diagnose;
    send_probe(r, p, PATH_PROBE_FULL, r->mtu);
    if (diagnose) {
        send_probe(r, p, PATH_PROBE_SMALL, SMALL_SIZE);
        send_probe(r, p, PATH_PROBE_TUNNEL, SMALL_SIZE);
        probe_sizes_above(r, p, 0);
    } else if (p->mtu && p->rounds++ % PATH_CHECK_RAISE_ROUNDS == 0) {
        probe_sizes_above(r, p, p->mtu);
    }
}

void path_check_start_round(struct path_check *c, path_probe_sender *send, void *arg)
{
    struct round r = {c->limits, path_check_mtu(c), send, arg};
    uint32_t diagnosed_n = 0;

    /* A diagnosis continues until the path works, so that it reaches a result when many paths fail. */
    for (uint32_t k = 0; k < c->peers_n; k++)
        diagnosed_n += c->peers[k].misses && c->peers[k].diagnosed;
    for (uint32_t k = 0; k < c->peers_n; k++) {
        struct peer_path *p = &c->peers[k];

        if (p->misses && (p->diagnosed || ++diagnosed_n <= PATH_CHECK_PEERS))
            probe_peer(&r, p, /* diagnose= */ true);
    }
    for (uint32_t k = 0, n = 0; k < c->peers_n && n < PATH_CHECK_PEERS; k++) {
        c->cursor = (c->cursor + 1) % c->peers_n;
        if (c->peers[c->cursor].probed && !c->peers[c->cursor].in_round) {
            probe_peer(&r, &c->peers[c->cursor], /* diagnose= */ false);
            n++;
        }
    }
}

void path_check_fill_status(const struct path_check *c, struct network_status *status,
                            struct arena *mem)
{
    struct broken_path *broken = arena_array(mem, PATH_CHECK_PEERS, sizeof(*broken));
    uint32_t n = 0;

    for (uint32_t k = 0; k < c->peers_n && n < PATH_CHECK_PEERS; k++) {
        if (c->peers[k].fault != PATH_FAULT_NONE)
            broken[n++] = (struct broken_path){c->peers[k].block, c->peers[k].fault};
    }
    status->broken_paths = broken;
    status->broken_paths_n = n;
    status->reaches_peers = reaches_any_peer(c);
}
