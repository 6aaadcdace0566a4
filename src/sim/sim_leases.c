#include "sim/sim_leases.h"

#include "core/control/catalog/voters.h"
#include "core/control/host/launch.h"
#include "lib/base/ascii.h"
#include "lib/base/mem.h"
#include "sim/site.h"

#include <string.h>

struct fence { /* a slot's last fencing number */
    char *slot;
    uint64_t number;
};

struct sim_leases {
    struct fence *fences;
    size_t fences_n;
    kith_time last_fault_us;
};

struct sim_leases *sim_leases_new(void)
{
    return mem_alloc(sizeof(struct sim_leases));
}

void sim_leases_free(struct sim_leases *l)
{
    if (!l)
        return;
    for (size_t i = 0; i < l->fences_n; i++)
        mem_free(l->fences[i].slot);
    mem_free(l->fences);
    mem_free(l);
}

static enum partition policy_of(size_t i)
{
    static const enum partition policies[] = {PARTITION_AVAILABLE, PARTITION_QUORUM,
                                              PARTITION_QUORUM, PARTITION_OWNER};
    return policies[i % 4];
}

void sim_leases_assign_modes(struct service_spec *specs, size_t n)
{
    for (size_t i = 0; i < n; i++)
        specs[i].partition = policy_of(i);
}

/* The operator's services are s0, s1, ... */
static enum partition partition_of(struct bytes service)
{
    return service.len == 2 ? policy_of((size_t)(service.data[1] - '0')) : PARTITION_AVAILABLE;
}

void sim_leases_on_fault(struct site_world *w, kith_time now_us)
{
    if (w->leases)
        w->leases->last_fault_us = now_us;
}

/* ---- starts ---- */

static uint64_t fence_of(const struct effect_start *e)
{
    uint64_t number = 0;
    for (uint32_t i = 0; i < e->env_n; i++) {
        if (bytes_equal_str(e->env[i].key, LAUNCH_FENCE_ENV))
            (void)ascii_read_number(e->env[i].value, UINT64_MAX, &number);
    }
    return number;
}

static void check_fence(struct site_world *w, uint32_t host, const char *slot, uint64_t number,
                        kith_time now_us)
{
    struct sim_leases *l = w->leases;
    size_t i = 0;
    while (i < l->fences_n && strcmp(l->fences[i].slot, slot) != 0)
        i++;
    if (i == l->fences_n) {
        l->fences = mem_grow(l->fences, l->fences_n + 1, sizeof(*l->fences));
        l->fences[l->fences_n++] = (struct fence){.slot = mem_str(slot)};
    }
    if (number <= l->fences[i].number)
        check_violation(w->check, host, now_us, "%s starts with fencing number %llu after %llu",
                        slot, (unsigned long long)number, (unsigned long long)l->fences[i].number);
    l->fences[i].number = number;
}

/* Returns another host with a live process of this slot, or sites_n if there is none. */
static uint32_t find_other_holder(struct site_world *w, uint32_t host, const char *slot,
                                  kith_time now_us)
{
    uint32_t i = 0;
    while (i < w->sites_n &&
           (i == host || !sim_procs_find_live(site_procs(w->sites[i]), slot, now_us)))
        i++;
    return i;
}

void sim_leases_on_start(struct site_world *w, uint32_t host, const struct effect_start *e,
                         kith_time now_us)
{
    enum partition policy = partition_of(e->service);
    struct buf slot = {0};
    if (!w->leases || policy == PARTITION_AVAILABLE)
        return;
    sim_procs_print_slot(&slot, e);
    uint32_t other = find_other_holder(w, host, buf_cstr(&slot), now_us);
    if (other < w->sites_n && (policy == PARTITION_QUORUM || !site_can_reach(w, host, other)))
        check_violation(w->check, host, now_us, "%s starts while it lives on host %u",
                        buf_cstr(&slot), other + 1);
    if (policy == PARTITION_QUORUM)
        check_fence(w, host, buf_cstr(&slot), fence_of(e), now_us);
    if (policy == PARTITION_QUORUM && !e->lease_us)
        check_violation(w->check, host, now_us, "%s starts without a lease", buf_cstr(&slot));
    buf_deinit(&slot);
}

/* ---- lease expiry ---- */

static bool is_working(const struct site_world *w, uint32_t host)
{
    return site_is_working(w->sites[host]);
}

/* A host that knows it was declared dead cannot vote until it has refuted that. It delays the refutation if that
 * happened twice within minutes (core/gossip/membership/self_member.h). */
static bool is_declared_dead(const struct site_world *w, uint32_t host)
{
    const struct member *m =
        members_get(peer_members(site_peer(w->sites[host])), site_node(w->sites[host]));
    return m && m->state == MEMBER_STATE_DEAD;
}

/* Returns the newest voter set that any running host has; n is 0 if there is none. */
static struct voters newest_voter_set(const struct site_world *w)
{
    struct voters newest = {0};
    uint64_t major = 0;
    for (uint32_t i = 0; i < w->sites_n; i++) {
        const struct row *row = site_is_running(w->sites[i])
                                    ? state_get(peer_state(site_peer(w->sites[i])), TABLE_ID_VOTERS,
                                                bytes_str(VOTERS_KEY))
                                    : NULL;
        if (!row || row->version.major <= major)
            continue;
        major = row->version.major;
        voters_on_row(&newest, row);
    }
    return newest;
}

bool sim_leases_can_spare(const struct site_world *w, uint32_t host)
{
    struct voters set = newest_voter_set(w);
    uint32_t left = 0;
    for (uint32_t i = 0; i < w->sites_n; i++)
        left += i != host && voters_find(&set, site_node(w->sites[i])) < set.n;
    return 2 * left > set.n;
}

/* Returns whether the hosts that `host` reaches all reach each other, and include a majority of the voters. */
static bool has_majority(const struct site_world *w, uint32_t host)
{
    struct voters set = newest_voter_set(w);
    uint32_t count = 0;
    for (uint32_t i = 0; i < w->sites_n; i++) {
        if (!is_working(w, i) || !site_can_reach(w, host, i))
            continue;
        if (!is_declared_dead(w, i))
            count += !set.n || voters_find(&set, site_node(w->sites[i])) < set.n;
        for (uint32_t j = 0; j < i; j++) {
            if (is_working(w, j) && site_can_reach(w, host, j) && !site_can_reach(w, i, j))
                return false;
        }
    }
    return 2 * count > (set.n ? set.n : w->sites_n);
}

void sim_leases_on_expiry(struct site_world *w, uint32_t host, const struct ulid *instance,
                          kith_time now_us)
{
    if (w->leases && now_us >= w->leases->last_fault_us + LEASES_QUIET_TIME &&
        is_working(w, host) && has_majority(w, host))
        check_violation(w->check, host, now_us,
                        "%s loses its lease, though its host could have renewed it",
                        ulid_text(instance).s);
}
