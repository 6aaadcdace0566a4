#include "sim/sim_alerts.h"

#include "core/control/alerts/alert_rows.h"
#include "core/control/alerts/alerts.h"
#include "lib/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

#define MEASURE_INTERVAL (10 * KITH_SEC)

struct received_alert { /* the last notification of an alert */
    uint64_t id;
    uint32_t host;
    bool firing;
};

struct sim_alerts {
    struct arena mem;
    struct metric_value *metrics; /* shared by all hosts */
    bool *floods;
    kith_time *next_us;
    uint32_t flooded, hosts;
    struct received_alert *received;
    size_t received_n, received_cap;
};

struct sim_alerts *sim_alerts_new(uint32_t hosts)
{
    struct sim_alerts *a = mem_alloc(sizeof(*a));
    a->hosts = hosts;
    a->floods = mem_alloc(hosts * sizeof(*a->floods));
    a->next_us = mem_alloc(hosts * sizeof(*a->next_us));
    return a;
}

void sim_alerts_free(struct sim_alerts *a)
{
    mem_free(a->floods);
    mem_free(a->next_us);
    mem_free(a->received);
    arena_deinit(&a->mem);
    mem_free(a);
}

struct put_alert_rules sim_alerts_make_rules(struct arena *mem)
{
    struct alert_rule *rule = arena_alloc(mem, sizeof(*rule));
    struct alert_receiver *to = arena_alloc(mem, sizeof(*to));
    *rule =
        (struct alert_rule){.name = bytes_str("flood"), .series = bytes_str("instance/*/*/cpu")};
    *to =
        (struct alert_receiver){.name = bytes_str("people"), .mail = bytes_str("ops@example.org")};
    return (struct put_alert_rules){
        .rules = {
            .rules = rule, .rules_n = 1, .receivers = to, .receivers_n = 1, .no_defaults = true}};
}

void sim_alerts_flood(struct sim_alerts *a, uint32_t host)
{
    a->flooded += !a->floods[host];
    a->floods[host] = true;
    if (a->metrics)
        return;
    a->metrics = arena_array(&a->mem, SIM_ALERTS_PER_HOST, sizeof(*a->metrics));
    for (uint32_t i = 0; i < SIM_ALERTS_PER_HOST; i++)
        a->metrics[i] = (struct metric_value){
            .series = bytes_str(arena_printf(&a->mem, "instance/flood/%" PRIu32 "/cpu", i)),
            .value = 1000,
            .unit = METRIC_UNIT_PERCENT};
}

bool sim_alerts_measure(struct sim_alerts *a, uint32_t host, kith_time now_us, struct event *ret)
{
    if (!a->floods[host] || now_us < a->next_us[host])
        return false;
    a->next_us[host] = now_us + MEASURE_INTERVAL;
    *ret = (struct event){.kind = EVENT_MEASURE};
    ret->measure = (struct event_measure){.metrics = a->metrics, .metrics_n = SIM_ALERTS_PER_HOST};
    return true;
}

/* ---- the receiver ---- */

/* Returns the alert's position or insertion point in `received`. */
static size_t find_position(const struct sim_alerts *a, uint64_t id)
{
    size_t low = 0, high = a->received_n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (a->received[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void receive_alert(struct site_world *w, uint32_t host, const struct alert_info *info,
                          kith_time now_us)
{
    struct sim_alerts *a = w->alerts;
    uint64_t id = 0;
    if (!alert_id_parse(info->id, &id))
        return;
    size_t at = find_position(a, id);
    bool known = at < a->received_n && a->received[at].id == id;
    if (known && a->received[at].firing && !info->resolved_ms &&
        (a->received[at].host == host || !net_is_partitioned(w->net, a->received[at].host, host)))
        check_violation(w->check, host, now_us,
                        "tells of an alert again that host %" PRIu32 " told of",
                        a->received[at].host);
    if (!known) {
        MEM_RESERVE_ONE(a->received, a->received_n, a->received_cap);
        for (size_t i = a->received_n++; i > at; i--)
            a->received[i] = a->received[i - 1];
    }
    a->received[at] = (struct received_alert){.id = id, .host = host, .firing = !info->resolved_ms};
}

void sim_alerts_on_notify(struct site_world *w, uint32_t host, uint32_t run,
                          const struct effect_notify *e, kith_time now_us)
{
    struct sim_item item = {.at_us = now_us + 5 * KITH_MS,
                            .kind = SIM_NOTIFIED,
                            .host = host,
                            .run = run,
                            .a = e->number};
    struct alert_list list;
    struct arena mem = {0};
    struct wire_error err;
    if (alert_list_decode(&list, e->alerts, &mem, &err) != 0)
        check_violation(w->check, host, now_us, "tells of alerts with garbage: %s", err.why);
    else
        for (uint32_t i = 0; i < list.alerts_n; i++)
            receive_alert(w, host, &list.alerts[i], now_us);
    sim_queue_add(w->queue, &item);
    arena_deinit(&mem);
}

/* ---- final checks ---- */

void sim_alerts_check_final(struct site_world *w, kith_time now_us)
{
    const struct sim_alerts *a = w->alerts;
    uint32_t total = a->flooded * SIM_ALERTS_PER_HOST;
    if (a->received_n < (total < ALERTS_MAX ? total : ALERTS_MAX))
        check_violation(w->check, 0, now_us, "people heard of %zu alerts only", a->received_n);
    for (uint32_t host = 0; a->flooded && host < w->sites_n; host++) {
        struct arena mem = {0};
        uint32_t n = 0, firing = 0;
        if (!site_peer(w->sites[host]))
            continue;
        const struct state *state = peer_state(site_peer(w->sites[host]));
        const struct alert *rows = alert_rows_load(state, &mem, &n);
        for (uint32_t i = 0; i < n; i++)
            firing += !rows[i].row.resolved_ms;
        uint32_t overflow = alert_rows_count_overflow(state, &mem);
        if (firing > ALERTS_MAX || firing < (total < ALERTS_MAX ? total : ALERTS_MAX) ||
            firing + overflow != total)
            check_violation(w->check, host, now_us,
                            "keeps %" PRIu32 " alerts and counts %" PRIu32 ", of %" PRIu32, firing,
                            overflow, total);
        arena_deinit(&mem);
    }
}
