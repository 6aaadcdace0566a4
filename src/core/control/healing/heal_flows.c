#include "core/control/healing/heal_flows.h"

#define COUNT(array) ((uint32_t)(sizeof(array) / sizeof((array)[0])))
#define TEXT(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define STEPS(array) .steps = (array), .steps_n = COUNT(array)
#define MINUTE_MS    (60u * 1000)
#define HOUR_MS      (60 * MINUTE_MS)

/* On another host the instance starts without backoff, and a corrupt program file may be intact there. */
static const struct heal_step crash_loop_steps[] = {
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = 2 * MINUTE_MS},
};
/* FRESH restarts the instance with an empty cache directory. */
static const struct heal_step hung_steps[] = {
    {.action = HEAL_ACTION_RESTART, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_RESTART_EMPTY, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS}, /* the second host may be faulty too */
    {.action = HEAL_ACTION_RESTART, .timeout_ms = 2 * MINUTE_MS},
};
static const struct heal_step unreachable_steps[] = {
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_RESTART, .timeout_ms = 2 * MINUTE_MS},
};
static const struct heal_step stale_data_steps[] = {
    {.action = HEAL_ACTION_RESTART_EMPTY, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .timeout_ms = 2 * MINUTE_MS},
};
/* REST quarantines the host. */
static const struct heal_step bad_host_steps[] = {
    {.action = HEAL_ACTION_QUARANTINE, .timeout_ms = MINUTE_MS}};

/* Cleaning removes only rotated logs and unused images. Anything more is left to the host's hook. */
static const struct heal_step disk_full_steps[] = {
    {.action = HEAL_ACTION_CLEAN, .timeout_ms = 3 * MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .timeout_ms = 10 * MINUTE_MS},
    {.action = HEAL_ACTION_QUARANTINE, .timeout_ms = 10 * MINUTE_MS},
};
static const struct heal_step hook_only_steps[] = {
    {.action = HEAL_ACTION_HOOK, .timeout_ms = 10 * MINUTE_MS}};
static const struct heal_step clock_skew_steps[] = {
    {.action = HEAL_ACTION_HOOK, .timeout_ms = 5 * MINUTE_MS},
    {.action = HEAL_ACTION_QUARANTINE, .timeout_ms = 10 * MINUTE_MS},
};
/* SPARE undrains a host that has the tag `spare`. */
static const struct heal_step lost_host_steps[] = {
    {.action = HEAL_ACTION_USE_SPARE, .timeout_ms = MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .timeout_ms = 15 * MINUTE_MS},
};
static const struct heal_step no_capacity_steps[] = {
    {.action = HEAL_ACTION_USE_SPARE, .timeout_ms = 2 * MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .timeout_ms = 15 * MINUTE_MS},
};
/* Only a person can open the firewall, so the alert lasts. */
static const struct heal_step cut_off_steps[] = {
    {.action = HEAL_ACTION_DRAIN, .timeout_ms = 30 * MINUTE_MS}};
#define ALERT(rule_name) .trigger = HEAL_TRIGGER_ALERT, .rule = TEXT(rule_name)

/* Each workflow may run `budget` steps an hour in the whole cluster. */
static const struct heal_flow builtin_flows[] = {
    {.name = TEXT("crash-loop"),
     .trigger = HEAL_TRIGGER_CRASH_LOOP,
     STEPS(crash_loop_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("hung"),
     .trigger = HEAL_TRIGGER_HUNG,
     STEPS(hung_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("unreachable"),
     .trigger = HEAL_TRIGGER_UNREACHABLE,
     STEPS(unreachable_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("stale-data"),
     .trigger = HEAL_TRIGGER_STALE_DATA,
     STEPS(stale_data_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("bad-host"),
     .trigger = HEAL_TRIGGER_BAD_HOST,
     STEPS(bad_host_steps),
     .budget = 4,
     .window_ms = HOUR_MS},
    {.name = TEXT("disk-full"),
     ALERT("disk-full"),
     STEPS(disk_full_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("certificate"),
     ALERT("certificate-ends"),
     STEPS(hook_only_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("ingress-certificate"),
     ALERT("ingress-certificate"),
     STEPS(hook_only_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("clock"),
     ALERT("clock-off"),
     STEPS(clock_skew_steps),
     .budget = 20,
     .window_ms = HOUR_MS},
    {.name = TEXT("host-gone"),
     ALERT("host-gone"),
     STEPS(lost_host_steps),
     .budget = 4,
     .window_ms = HOUR_MS},
    {.name = TEXT("no-room"),
     ALERT("no-room"),
     STEPS(no_capacity_steps),
     .budget = 4,
     .window_ms = HOUR_MS},
    {.name = TEXT("cut-off"),
     ALERT("containers-cut-off"),
     STEPS(cut_off_steps),
     .budget = 4,
     .window_ms = HOUR_MS},
};

static const struct heal_flow *find_flow(const struct heal_flow *flows, uint32_t n,
                                         struct bytes name)
{
    for (uint32_t i = 0; i < n; i++) {
        if (bytes_equal(flows[i].name, name))
            return &flows[i];
    }
    return NULL;
}

const struct heal_flow *flow_set_builtin(uint32_t *ret_n)
{
    *ret_n = COUNT(builtin_flows);
    return builtin_flows;
}

void flow_set_load(struct flow_set *f, const struct state *state)
{
    struct heal_flows applied = {0};
    struct wire_error err;
    struct row row;

    flow_set_deinit(f);
    if (!state_get_into(state, TABLE_ID_ALERT, bytes_str(HEAL_KEY_FLOWS), &row) ||
        heal_flows_decode(&applied, arena_bytes(&f->mem, row.value), &f->mem, &err) != 0)
        return;
    struct heal_flow *flows =
        arena_array(&f->mem, applied.flows_n + COUNT(builtin_flows), sizeof(*flows));

    for (uint32_t i = 0; i < applied.flows_n; i++)
        flows[f->flows_n++] = applied.flows[i];
    for (uint32_t i = 0; i < COUNT(builtin_flows); i++) {
        if (!find_flow(applied.flows, applied.flows_n, builtin_flows[i].name))
            flows[f->flows_n++] = builtin_flows[i];
    }
    f->flows = flows;
    f->custom_n = applied.flows_n;
    f->enabled = applied.enabled;
}

void flow_set_deinit(struct flow_set *f)
{
    arena_deinit(&f->mem);
    *f = (struct flow_set){0};
}

const struct heal_flow *flow_set_find_by_problem(const struct flow_set *f,
                                                 enum heal_trigger trouble)
{
    for (uint32_t i = 0; i < f->flows_n; i++) {
        if (!f->flows[i].disabled && f->flows[i].trigger == trouble)
            return &f->flows[i];
    }
    return NULL;
}

const struct heal_flow *flow_set_find_by_name(const struct flow_set *f, struct bytes name)
{
    return find_flow(f->flows, f->flows_n, name);
}
