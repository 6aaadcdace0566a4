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
static const struct heal_step crashes[] = {
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = 2 * MINUTE_MS},
};
/* FRESH restarts the instance with an empty cache directory. */
static const struct heal_step hangs[] = {
    {.action = HEAL_ACTION_RESTART, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_FRESH, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS}, /* the second host may be faulty too */
    {.action = HEAL_ACTION_RESTART, .within_ms = 2 * MINUTE_MS},
};
static const struct heal_step unreachable[] = {
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_RESTART, .within_ms = 2 * MINUTE_MS},
};
static const struct heal_step stale_data[] = {
    {.action = HEAL_ACTION_FRESH, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_MOVE, .within_ms = 2 * MINUTE_MS},
};
/* REST quarantines the host. */
static const struct heal_step bad_host[] = {{.action = HEAL_ACTION_REST, .within_ms = MINUTE_MS}};

/* Cleaning removes only rotated logs and unused images. Anything more is left to the host's hook. */
static const struct heal_step disk[] = {
    {.action = HEAL_ACTION_CLEAN, .within_ms = 3 * MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .within_ms = 10 * MINUTE_MS},
    {.action = HEAL_ACTION_REST, .within_ms = 10 * MINUTE_MS},
};
static const struct heal_step by_hook[] = {
    {.action = HEAL_ACTION_HOOK, .within_ms = 10 * MINUTE_MS}};
static const struct heal_step clock[] = {
    {.action = HEAL_ACTION_HOOK, .within_ms = 5 * MINUTE_MS},
    {.action = HEAL_ACTION_REST, .within_ms = 10 * MINUTE_MS},
};
/* SPARE undrains a host that has the tag `spare`. */
static const struct heal_step lost_host[] = {
    {.action = HEAL_ACTION_SPARE, .within_ms = MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .within_ms = 15 * MINUTE_MS},
};
static const struct heal_step more_hosts[] = {
    {.action = HEAL_ACTION_SPARE, .within_ms = 2 * MINUTE_MS},
    {.action = HEAL_ACTION_HOOK, .within_ms = 15 * MINUTE_MS},
};
#define ALERT(rule_name) .trouble = HEAL_TROUBLE_ALERT, .rule = TEXT(rule_name)

/* Each workflow may run `budget` steps an hour in the whole cluster. */
static const struct heal_flow builtin_flows[] = {
    {.name = TEXT("crash-loop"),
     .trouble = HEAL_TROUBLE_CRASH_LOOP,
     STEPS(crashes),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("hung"),
     .trouble = HEAL_TROUBLE_HUNG,
     STEPS(hangs),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("unreachable"),
     .trouble = HEAL_TROUBLE_UNREACHABLE,
     STEPS(unreachable),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("stale-data"),
     .trouble = HEAL_TROUBLE_STALE_DATA,
     STEPS(stale_data),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("bad-host"),
     .trouble = HEAL_TROUBLE_BAD_HOST,
     STEPS(bad_host),
     .budget = 4,
     .per_ms = HOUR_MS},
    {.name = TEXT("disk-full"), ALERT("disk-full"), STEPS(disk), .budget = 20, .per_ms = HOUR_MS},
    {.name = TEXT("certificate"),
     ALERT("certificate-ends"),
     STEPS(by_hook),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("ingress-certificate"),
     ALERT("ingress-certificate"),
     STEPS(by_hook),
     .budget = 20,
     .per_ms = HOUR_MS},
    {.name = TEXT("clock"), ALERT("clock-off"), STEPS(clock), .budget = 20, .per_ms = HOUR_MS},
    {.name = TEXT("host-gone"),
     ALERT("host-gone"),
     STEPS(lost_host),
     .budget = 4,
     .per_ms = HOUR_MS},
    {.name = TEXT("no-room"), ALERT("no-room"), STEPS(more_hosts), .budget = 4, .per_ms = HOUR_MS},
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

const struct heal_flow *flows_builtin(uint32_t *ret_n)
{
    *ret_n = COUNT(builtin_flows);
    return builtin_flows;
}

void flows_load(struct flow_set *f, const struct state *state)
{
    struct heal_flows applied = {0};
    struct wire_error err;
    struct row row;

    flows_deinit(f);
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
    f->applied_n = applied.flows_n;
    f->enabled = applied.on;
}

void flows_deinit(struct flow_set *f)
{
    arena_deinit(&f->mem);
    *f = (struct flow_set){0};
}

const struct heal_flow *flows_find_by_problem(const struct flow_set *f, enum heal_trouble trouble)
{
    for (uint32_t i = 0; i < f->flows_n; i++) {
        if (!f->flows[i].off && f->flows[i].trouble == trouble)
            return &f->flows[i];
    }
    return NULL;
}

const struct heal_flow *flows_find_by_name(const struct flow_set *f, struct bytes name)
{
    return find_flow(f->flows, f->flows_n, name);
}
