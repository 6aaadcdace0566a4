/* How many instances run, where, in which order, and what happens when one exits. */
#include "core/wire/container_rules.h"
#include "formats/compose/translation.h"
#include "lib/base/name_syntax.h"

#include "formats/spec/service_file.h"

#include <stdlib.h>
#include <string.h>

#define CPU_PERIOD_US   100000 /* the kernel's default */
#define MIN_UP_MS       1000u  /* Docker counts a container as up when it runs */
#define ROLLBACK_MS     300000u
#define RETRY_WINDOW_MS (7u * 24 * 3600 * 1000) /* Docker counts retries without a window */
#define UNLIMITED_SWAP  (UINT64_C(1) << 46)     /* more than any host has */

/* Docker's restart backoff, which doubles from 100 ms up to a minute. */
static const uint32_t backoff_ms[] = {100,  200,   400,   800,   1600, 3200,
                                      6400, 12800, 25600, 51200, 60000};

static const struct tree *find_either(const struct tree *service, const char *path,
                                      const char *other)
{
    return tree_find(service, path) ? tree_find(service, path) : tree_find(service, other);
}

/* Returns the value times `unit`, clamped to 0..max. Negative values mean unlimited, which is 0 here. */
static uint64_t scaled_value(const struct tree *node, double unit, uint64_t max)
{
    double value = node ? strtod(node->text, NULL) * unit + 0.5 : 0;

    return value < 1 ? 0 : value >= (double)max ? max : (uint64_t)value;
}

void translate_resources(const struct tree *service, struct service_spec *spec)
{
    const struct tree *replicas = find_either(service, "deploy.replicas", "scale");
    const struct tree *cpus = find_either(service, "deploy.resources.limits.cpus", "cpus");

    if (replicas)
        spec->count = (uint32_t)scaled_value(replicas, 1, UINT32_MAX);
    spec->every_host = tree_is(service, "deploy.mode", "global");
    spec->limits.cpu_millis =
        cpus ? scaled_value(cpus, 1000, UINT32_MAX)
             : scaled_value(tree_get(service, "cpu_quota"),
                            1000.0 / (double)tree_int(service, "cpu_period", CPU_PERIOD_US),
                            UINT32_MAX);
    spec->limits.memory_bytes = scaled_value(
        find_either(service, "deploy.resources.limits.memory", "mem_limit"), 1, INT64_MAX);
    spec->limits.processes = (uint32_t)scaled_value(
        find_either(service, "deploy.resources.limits.pids", "pids_limit"), 1, 1u << 22);
    spec->resources.cpu_millis =
        scaled_value(tree_find(service, "deploy.resources.reservations.cpus"), 1000, UINT32_MAX);
    spec->resources.memory_bytes = scaled_value(
        find_either(service, "deploy.resources.reservations.memory", "mem_reservation"), 1,
        INT64_MAX);
}

/* memswap_limit is the sum of memory and swap, or -1. */
static void translate_swap(struct translation *t)
{
    const struct tree *node = translation_get_unless_ignored(t, "memswap_limit");
    struct usage_limits *limits = &t->spec->limits;
    int64_t total = node ? tree_int(t->service, node->key, 0) : 0;

    if (!node || !total)
        return;
    if (total < 0)
        limits->swap_bytes = limits->memory_bytes ? UNLIMITED_SWAP : 0;
    else if (limits->memory_bytes && (uint64_t)total >= limits->memory_bytes)
        limits->swap_bytes = (uint64_t)total - limits->memory_bytes;
    else
        compose_error(t->c, node->key_at,
                      "memswap_limit counts memory and swap: set a mem_limit that is not larger");
}

static void translate_cpu_shares(struct translation *t)
{
    const struct tree *node = translation_get_unless_ignored(t, "cpu_shares");
    uint32_t shares = (uint32_t)scaled_value(node, 1, CPU_SHARES_MAX);

    if (node && tree_int(t->service, node->key, 0) < 0)
        compose_error(t->c, node->at, "cpu_shares must not be negative");
    t->spec->limits.cpu_shares = shares && shares < CPU_SHARES_MIN ? CPU_SHARES_MIN : shares;
}

static void translate_restart(struct translation *t)
{
    const struct tree *policy = tree_find(t->service, "deploy.restart_policy");
    const struct tree *node = find_either(t->service, "deploy.restart_policy.condition", "restart");
    const char *text = node ? node->text : arena_printf(t->mem, "%s", policy ? "any" : "no");
    struct restart_policy *restart = &t->spec->restart;
    char *end = NULL;

    restart->backoff_ms = backoff_ms;
    restart->backoff_ms_n = sizeof(backoff_ms) / sizeof(*backoff_ms);
    if (strncmp(text, "on-failure:", 11) == 0)
        restart->max = (uint16_t)strtoul(text + 11, &end, 10);
    if (!strcmp(text, "on-failure") || (end && !*end) ||
        (!node && tree_is(t->service, "deploy.mode", "replicated-job")))
        t->spec->on_exit = ON_EXIT_ON_FAILURE;
    else if (!strcmp(text, "no") || !strcmp(text, "none") || !strcmp(text, "false"))
        t->spec->on_exit = ON_EXIT_NEVER;
    else if (node && strcmp(text, "always") != 0 && strcmp(text, "unless-stopped") != 0 &&
             strcmp(text, "any") != 0)
        compose_error(t->c, node->at,
                      "restart must be no, always, unless-stopped or on-failure[:N]");
    if (tree_get(policy, "max_attempts"))
        restart->max = (uint32_t)scaled_value(tree_get(policy, "max_attempts"), 1, UINT16_MAX);
    if (restart->max)
        restart->window_ms = translation_ms(policy, "window", RETRY_WINDOW_MS);
    if (translation_ms(policy, "delay", 0)) {
        uint32_t *delay = arena_alloc(t->mem, sizeof(*delay));

        *delay = translation_ms(policy, "delay", 0);
        restart->backoff_ms = delay;
        restart->backoff_ms_n = 1;
    }
}

static char *without_spaces(struct arena *mem, const char *text)
{
    char *plain = arena_alloc(mem, strlen(text) + 1);

    for (size_t len = 0; *text; text++) {
        if (*text != ' ')
            plain[len++] = *text;
    }
    return plain;
}

static void translate_constraints(struct translation *t, const struct tree *constraints)
{
    struct pair *require = arena_array(t->mem, tree_count(constraints), sizeof(*require));
    const struct tree *item;

    t->spec->require = require;
    TREE_EACH (item, constraints) {
        char *text = without_spaces(t->mem, item->text), *equals = strstr(text, "==");

        if (equals && strncmp(text, "node.labels.", 12) == 0)
            require[t->spec->require_n++] = (struct pair){
                bytes_of(text + 12, (size_t)(equals - text - 12)), bytes_str(equals + 2)};
        else if (equals && bytes_starts(bytes_str(text), bytes_str(HOST_NAME_TAG "==")))
            require[t->spec->require_n++] =
                (struct pair){bytes_str(HOST_NAME_TAG), bytes_str(equals + 2)};
        else if (strncmp(text, "node.role", 9) == 0)
            translation_note(t, "`%s` matches every host, because hosts have no roles", item->text);
        else if (strcmp(text, "node.platform.os==linux") != 0)
            translation_refuse(
                t, item, "deploy.placement.constraints",
                "write node.hostname == HOST, or tag the hosts and write node.labels.TAG == VALUE");
    }
}

static void translate_placement(struct translation *t, const struct tree *placement)
{
    const struct tree *limit = tree_get(placement, "max_replicas_per_node"), *item;
    uint64_t per_host = scaled_value(limit, 1, UINT32_MAX);

    translate_constraints(t, tree_get(placement, "constraints"));
    TREE_EACH (item, tree_get(placement, "preferences")) {
        const char *spread = tree_text(item, "spread");

        if (item_i == 0 && strncmp(spread, "node.labels.", 12) == 0)
            t->spec->spread_tag = bytes_str(spread + 12);
        else
            translation_refuse(t, item, "deploy.placement.preferences",
                               "Kith spreads over one tag: node.labels.TAG");
    }
    t->spec->distinct_hosts = per_host == 1;
    if (per_host > 1 && per_host < t->spec->count)
        translation_refuse(t, limit, "deploy.placement.max_replicas_per_node",
                           "Kith supports only 1; it spreads replicas evenly by default");
}

static void translate_update(struct translation *t, const struct tree *update)
{
    const struct check_spec *check = &t->spec->check;
    uint64_t startup_ms =
        check->start_period_ms + (uint64_t)check->failure_threshold * check->interval_ms;

    t->spec->min_up_ms = translation_ms(update, "monitor", MIN_UP_MS);
    if (tree_get(update, "order"))
        t->spec->order = tree_is(update, "order", "start-first") ? UPDATE_ORDER_START_FIRST
                                                                 : UPDATE_ORDER_STOP_FIRST;
    if (tree_get(update, "parallelism")) {
        int64_t n = tree_int(update, "parallelism", 1);

        t->spec->parallelism = n < 1 || n > SERVICE_FILE_MAX_COUNT
                                   ? SERVICE_FILE_MAX_COUNT /* all */
                               : n == 1 ? 0
                                        : (uint32_t)n;
    }
    if (tree_get(update, "failure_action") && !tree_is(update, "failure_action", "rollback"))
        t->spec->rollback_ms = UINT32_MAX;
    else if (startup_ms > ROLLBACK_MS) /* the health check allows a longer startup */
        t->spec->rollback_ms = startup_ms < UINT32_MAX ? (uint32_t)startup_ms : UINT32_MAX;
}

static void translate_dependencies(struct translation *t)
{
    const struct tree *all = tree_get(t->service, "depends_on"), *item;
    struct start_dependency *list = arena_array(t->mem, tree_count(all), sizeof(*list));

    t->spec->depends_on = list;
    TREE_EACH (item, all)
        list[t->spec->depends_on_n++] = (struct start_dependency){
            .service = translation_full_name(t, item->key),
            .condition = tree_is(item, "condition", "service_started") ? START_CONDITION_STARTED
                         : tree_is(item, "condition", "service_healthy")
                             ? START_CONDITION_HEALTHY
                             : START_CONDITION_COMPLETED,
            .optional = !tree_is_true(item, "required")};
}

void translate_scheduling(struct translation *t)
{
    const struct tree *deploy = tree_get(t->service, "deploy"), *mode = tree_get(deploy, "mode");
    const struct tree *endpoints = tree_get(deploy, "endpoint_mode");

    translate_resources(t->service, t->spec);
    if (tree_int(deploy, "replicas", tree_int(t->service, "scale", 0)) < 0 ||
        t->spec->count > SERVICE_FILE_MAX_COUNT)
        compose_error(t->c, t->service->key_at, "%s: replicas must be from 0 to %d",
                      t->service->key, SERVICE_FILE_MAX_COUNT);
    if (mode && !t->spec->every_host && strcmp(mode->text, "replicated") != 0 &&
        strcmp(mode->text, "replicated-job") != 0)
        translation_refuse(t, mode, "deploy.mode", "use replicated, global or replicated-job");
    if (endpoints && strcmp(endpoints->text, "vip") != 0)
        translation_refuse(t, endpoints, "deploy.endpoint_mode", "a name resolves to one address");
    translate_swap(t);
    translate_cpu_shares(t);
    translate_restart(t);
    translate_placement(t, tree_get(deploy, "placement"));
    translate_update(t, tree_get(deploy, "update_config"));
    translate_dependencies(t);
}
