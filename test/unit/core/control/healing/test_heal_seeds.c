/*
 * Seeded scenarios with three services, faults on some hosts, and daemon restarts. Unhealthy instances must recover
 * automatically, healthy ones must not be stopped, and no slot may get a step before the previous one has timed out.
 * KITH_SEEDS sets the number of scenarios, and KITH_SEED the first.
 */
#include "core/control/commands/cmd_txn.h"
#include "core/control/healing/heal_plan.h"
#include "core/control/healing/healing.h"
#include "world.h"

#include "test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SERVICES   3u
#define PLANTS     4u
#define SETTLES    4000u            /* seconds: all steps, and once more after HEAL_AGAIN */
#define APART_MS   (HEAL_SETTLE_MS) /* steps about one slot; more while the first has its time */
#define HEALS_MOST 64u

static const char *const names[SERVICES] = {"web", "api", "db"};

struct story {
    uint64_t seed;
    struct rng rng;
    struct world *w;
    uint32_t counts[SERVICES];
    bool ill[SERVICES][WORLD_NODES_MAX]; /* something of it is, or was, wrong there */
    size_t read;                         /* of the log */
};

static uint64_t number_of(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void blame(const struct story *s, const char *what, const char *of)
{
    if (number_of("KITH_SEEDS", 0) == 1)
        world_complain(s->w, what);
    fail_msg("%s: %s: KITH_SEEDS=1 KITH_SEED=%llu test-control-heal_seeds", what, of,
             (unsigned long long)s->seed);
}

/* ---- what may not happen ---- */

static uint32_t well(const struct world *w, const char *service)
{
    uint32_t n = 0;

    for (unsigned k = 0; k < w->nodes_n; k++) {
        const struct node *node = &w->nodes[k];
        bool ails = (node->ails && strcmp(node->ails, service) == 0) ||
                    (node->breaks && strcmp(node->breaks, service) == 0);

        for (const struct process *p = node->processes; p && !ails; p = p->next)
            n += p->running && !p->sick && strcmp(p->service, service) == 0;
    }
    return n;
}

/* "end web 0@b": of one that was ill there, or that is one too many. */
static void look_at_line(const struct story *s, const char *line)
{
    char service[32], slot[32], host;

    if (sscanf(line, "end %31s %31[^@]@%c", service, slot, &host) != 3)
        return;
    for (unsigned i = 0; i < SERVICES; i++) {
        if (strcmp(names[i], service) == 0 && !s->ill[i][host - 'a'] &&
            well(s->w, service) < s->counts[i])
            blame(s, "ended though it was well", line);
    }
}

static void look(struct story *s)
{
    const char *text = buf_cstr(&s->w->log);

    while (s->read < s->w->log.len) {
        const char *end = strchr(text + s->read, '\n');
        char line[200];

        snprintf(line, sizeof(line), "%.*s", (int)(end - text - (ptrdiff_t)s->read),
                 text + s->read);
        look_at_line(s, line);
        s->read = (size_t)(end - text) + 1;
    }
}

struct step {
    char slot[40];
    int64_t at_ms;
};

static int by_slot(const void *a, const void *b)
{
    const struct step *x = a, *y = b;
    int c = strcmp(x->slot, y->slot);

    return c ? c : (x->at_ms > y->at_ms) - (x->at_ms < y->at_ms);
}

/* Checks the cluster's command history, regardless of which host issued each command. */
static void steps_are_apart(const struct story *s)
{
    const struct state *state = s->w->nodes[0].state;
    struct step steps[HEALS_MOST];
    struct arena mem = {0};
    size_t n = 0;

    for (const struct row *r = state_first(state, TABLE_ID_COMMAND, (struct bytes){0}); r;
         r = state_next(state, r, (struct bytes){0})) {
        struct command_row says;
        struct command_event_row verdict;
        struct wire_error err;
        struct ulid id;

        assert_int_equal(command_row_decode(&says, r->value, &mem, &err), 0);
        memcpy(id.b, r->key.data, sizeof(id.b));
        if (!bytes_equal_str(says.author, "healing") || says.args_n < 2 || n == HEALS_MOST ||
            !cmd_txn_find_verdict(state, &id, &mem, &verdict) ||
            verdict.state == COMMAND_STATE_REJECTED)
            continue;
        snprintf(steps[n].slot, sizeof(steps[n].slot), BYTES_FMT "/" BYTES_FMT,
                 BYTES_ARG(says.args[0].value), BYTES_ARG(says.args[1].value));
        steps[n++].at_ms = says.at_ms;
    }
    qsort(steps, n, sizeof(*steps), by_slot);
    for (size_t i = 1; i < n; i++) {
        if (strcmp(steps[i].slot, steps[i - 1].slot) == 0 &&
            steps[i].at_ms - steps[i - 1].at_ms < APART_MS)
            blame(s, "two steps at once", steps[i].slot);
    }
    arena_deinit(&mem);
}

/* ---- the story ---- */

static void live(struct story *s, unsigned seconds)
{
    struct world *w = s->w;

    for (; seconds; seconds--) {
        for (unsigned k = 0; k < w->nodes_n; k++) {
            if (!w->nodes[k].up)
                continue;
            struct turn t = world_begin(&w->nodes[k]);

            control_on_sample(w->nodes[k].control, &t);
            world_finish(&w->nodes[k], &t);
        }
        world_pass(w, KITH_SEC);
        look(s);
    }
}

static struct process *any_of(struct node *n, const char *service)
{
    struct process *p = n->processes;

    while (p && (!p->running || strcmp(p->service, service) != 0))
        p = p->next;
    return p;
}

/* On fewer than half of the hosts a service is ill whenever it starts there. */
static void plant(struct story *s, unsigned number)
{
    unsigned service = (unsigned)rng_below(&s->rng, SERVICES);
    unsigned host = (unsigned)rng_below(&s->rng, s->w->nodes_n);
    struct node *n = &s->w->nodes[host];
    struct process *p = any_of(n, names[service]);
    uint64_t kind = rng_below(&s->rng, 5);

    if (kind == 0) {
        world_restart(s->w, host);
        return;
    }
    s->ill[service][host] = true;
    if (kind == 1 && p)
        p->sick = true;
    else if (kind == 2 && p)
        shell_exit(n, p, 1);
    else if (kind == 3 && number < s->w->nodes_n / 2 && !n->breaks)
        n->ails = names[service];
    else if (kind == 4 && number < s->w->nodes_n / 2 && !n->ails) {
        n->breaks = names[service];
        if (p)
            shell_exit(n, p, 7);
    }
}

static void switch_on(struct world *w)
{
    struct put_heal_flows request = {.toggle_only = true, .flows = {.enabled = true}};
    struct buf payload = {0};

    put_heal_flows_encode(&payload, &request);
    world_request(w, 0, WIRE_PUT_HEAL_FLOWS, buf_bytes(&payload));
    world_until(w, w->reply_kind == WIRE_DONE, KITH_SEC);
    buf_deinit(&payload);
}

static bool all_are_healthy(struct story *s)
{
    uint32_t n = 0;

    for (unsigned i = 0; i < SERVICES; i++)
        n += world_healthy(s->w, 0, names[i]) == s->counts[i] &&
             well(s->w, names[i]) >= s->counts[i];
    return n == SERVICES;
}

static void play(uint64_t seed)
{
    struct story s = {.seed = seed, .w = world_new(3 + (unsigned)(seed % 4))};
    struct service_spec specs[SERVICES];

    rng_seed(&s.rng, seed);
    for (unsigned i = 0; i < SERVICES; i++) {
        s.counts[i] = 1 + (uint32_t)rng_below(&s.rng, 3);
        specs[i] = world_spec(names[i], s.counts[i], NULL);
    }
    world_apply(s.w, 0, specs, SERVICES);
    world_until(s.w, all_are_healthy(&s), 20 * KITH_SEC);
    switch_on(s.w);
    s.read = s.w->log.len;
    live(&s, 20);
    for (unsigned i = 0; i < PLANTS; i++) {
        plant(&s, i);
        live(&s, 1 + (unsigned)rng_below(&s.rng, 90));
    }
    for (unsigned i = 0; i < SETTLES / 30 && !all_are_healthy(&s); i++)
        live(&s, 30);
    if (!all_are_healthy(&s))
        blame(&s, "not repaired", "at the end");
    steps_are_apart(&s);
    world_free(s.w);
}

static void remediation_fixes_faults_without_harming_healthy_instances(void **state)
{
    uint64_t first = number_of("KITH_SEED", 1), count = number_of("KITH_SEEDS", 20);

    (void)state;
    for (uint64_t i = 0; i < count; i++)
        play(first + i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(remediation_fixes_faults_without_harming_healthy_instances),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
