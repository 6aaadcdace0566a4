#include "sim/disturb.h"

#include "sim/sim_leases.h"
#include "sim/sim_view.h"
#include "sim/site.h"

#define HANGUP 1 /* SIGHUP requests a reload, not a stop */

static uint32_t find_host_index(const struct site_world *w, const struct ulid *node)
{
    uint32_t i = 0;

    while (i < w->sites_n && !ulid_equal(site_node(w->sites[i]), node))
        i++;
    return i;
}

/* Returns whether `other` can replace the stopping instance: it is in the same slot, healthy, reachable, and not
 * younger. It may be younger if it was restarted in place while its host's report was in flight. */
static bool is_successor(const struct site_world *w, uint32_t host,
                         const struct sim_view_stop *stop, const struct sim_view_sibling *other,
                         kith_time now_us)
{
    uint32_t other_host = find_host_index(w, &other->node);
    bool net_changed = now_us < net_changed_us(w->net) + DISTURB_GRACE;

    return other->same_slot && other_host < w->sites_n &&
           (net_changed || site_can_reach(w, host, other_host)) &&
           (other->started_ms <= stop->started_ms || other->restarted) &&
           sim_procs_was_healthy(site_procs(w->sites[other_host]), &other->instance,
                                 now_us - DISTURB_GRACE, now_us);
}

static bool are_all_alive(const struct members *members)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE)
            return false;
    }
    return true;
}

/* It includes the stopping instance. */
static uint32_t count_healthy(const struct sim_view_stop *stop)
{
    uint32_t healthy = 1;

    for (size_t i = 0; i < stop->others_n; i++)
        healthy += stop->others[i].healthy;
    return healthy;
}

/* Checks an instance that is stopped for a new version. */
static void check_update_stop(struct site_world *w, uint32_t host, const struct sim_view_stop *stop,
                              kith_time now_us)
{
    uint32_t before = stop->healthy_before < stop->count ? stop->healthy_before : stop->count;
    uint32_t healthy = count_healthy(stop);

    if (healthy < before && are_all_alive(peer_members(site_peer(w->sites[host]))))
        check_violation(w->check, host, now_us,
                        "%s slot %u is ended for a new version, though %u are healthy of %u before",
                        stop->service, stop->slot, healthy, before);
}

void disturb_on_drain(struct site_world *w, uint32_t host, const struct ulid *instance,
                      kith_time now_us)
{
    const struct peer *peer = site_peer(w->sites[host]);
    struct arena mem = {0};
    struct sim_view_stop stop;

    if (sim_view_describe_stop(peer_state(peer), peer_members(peer), site_node(w->sites[host]),
                               instance, &stop, &mem) &&
        count_healthy(&stop) > stop.count)
        sim_procs_mark_surplus(site_procs(w->sites[host]), instance, now_us);
    arena_deinit(&mem);
}

void disturb_check(struct site_world *w, uint32_t host, const struct effect_signal *signal,
                   kith_time now_us)
{
    const struct peer *peer = site_peer(w->sites[host]);
    struct arena mem = {0};
    struct sim_view_stop stop;
    bool replaced = false;

    if (signal->signal == HANGUP ||
        !sim_procs_is_healthy(site_procs(w->sites[host]), &signal->instance, now_us - DISTURB_GRACE,
                              now_us) ||
        !sim_view_describe_stop(peer_state(peer), peer_members(peer), site_node(w->sites[host]),
                                &signal->instance, &stop, &mem)) {
        arena_deinit(&mem);
        return;
    }
    if (sim_procs_lease_expires(site_procs(w->sites[host]), &signal->instance,
                                now_us + DISTURB_GRACE)) {
        sim_leases_on_expiry(w, host, &signal->instance, now_us);
        stop.expected = true;
    }
    if (stop.for_update)
        check_update_stop(w, host, &stop, now_us);
    if (stop.expected) {
        arena_deinit(&mem);
        return;
    }
    uint32_t healthy = count_healthy(&stop);
    bool is_surplus =
        healthy > stop.count || sim_procs_was_surplus(site_procs(w->sites[host]), &signal->instance,
                                                      now_us - DISTURB_GRACE);

    for (size_t i = 0; i < stop.others_n; i++)
        replaced = replaced || is_successor(w, host, &stop, &stop.others[i], now_us);
    if (!replaced || !is_surplus)
        check_violation(w->check, host, now_us,
                        "%s slot %u is ended though it was well: %u healthy of %u%s", stop.service,
                        stop.slot, healthy, stop.count,
                        replaced ? "" : ", no older one in its slot");
    arena_deinit(&mem);
}
