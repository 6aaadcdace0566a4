/* A chain of changes by people, scaling, rollback and placement: `kith service blame` names the cause of each. */
#include "core/control/requests/blame.h"

#include "commands/command_helpers.h"

#define CHAIN_MAX 40

/* What was done to the service, in order, and what blame is to say of it. */
struct story {
    struct world *w;
    struct {
        const char *by, *what;
        struct ulid cause;
    } expected[CHAIN_MAX];
    unsigned count;
};

static const struct ulid none;

static void expect(struct story *s, const char *by, const char *what, struct ulid cause)
{
    s->expected[s->count].by = by;
    s->expected[s->count].what = what;
    s->expected[s->count++].cause = cause;
}

/* A person's request was accepted. Then all comes to rest. */
static struct ulid by_person(struct story *s, const char *what, struct ulid cause)
{
    struct ulid id = accepted(s->w, "");

    expect(s, "tester", what, cause);
    world_pass(s->w, 40 * KITH_SEC);
    return id;
}

static struct ulid person_changes(struct story *s, const struct change *request, const char *what)
{
    ask(s->w, 0, WIRE_CHANGE, request);
    return by_person(s, what, request->command);
}

static struct ulid person_applies(struct story *s, const char *mode, uint32_t most,
                                  const char *what)
{
    struct service_spec spec = world_mode("web", 1, mode);

    spec.scale = (struct scale_spec){.min = most ? 1 : 0, .max = most};
    spec.rollback_ms = 10000;
    spec.ports_n = 0; /* so that it restarts where it is */
    spec.argv_n = 1;
    spec.check = (struct check_spec){.kind = CHECK_KIND_EXEC,
                                     .argv = spec.argv,
                                     .argv_n = 1,
                                     .interval_ms = 1000,
                                     .timeout_ms = 500,
                                     .failure_threshold = 1,
                                     .success_threshold = 1};
    world_apply(s->w, 0, &spec, 1);
    return by_person(s, what, none);
}

/* The first instance uses a whole CPU until a second instance exists. */
static void overload(struct world *w)
{
    struct metric_value cpu = {
        .series = bytes_str("instance/web/0/cpu"), .value = 100000, .unit = METRIC_UNIT_PERCENT};

    for (unsigned round = 0; round < 10 && count_of(w, 0, "web") == 1; round++) {
        for (unsigned k = 0; k < 2 * w->nodes_n; k++) {
            struct node *n = &w->nodes[k % w->nodes_n];
            struct turn t = world_begin(n);

            if (k < w->nodes_n)
                control_on_measurements(
                    n->control, &t,
                    &(struct event_measure){.metrics = &cpu,
                                            .metrics_n = world_running_on(w, k, "web")});
            else
                control_on_sample(n->control, &t);
            world_finish(n, &t);
            world_pass(w, KITH_SEC);
        }
    }
    assert_int_equal(count_of(w, 0, "web"), 2);
}

static void tell_the_story(struct story *s)
{
    struct world *w = s->w;
    struct ulid id = person_applies(s, "one", 0, "created web");

    expect(s, "placement", "slot 0 moves to", id);
    id = person_applies(s, "sick", 0, "changed web");
    expect(s, "rollback", "rolled back to the previous version", id);
    (void)person_applies(s, "two", 0, "changed web");
    (void)person_changes(s, CHANGE(ROLLBACK, "web", .cascade = false), "back to");
    (void)person_changes(s, CHANGE(RESTART, "web", .cascade = false), "restarts web");
    id = person_changes(s, CHANGE(MOVE, "web", .slot = bytes_str("0")), "web/0 moves");
    expect(s, "placement", "slot 0 moves to", id);
    id = person_applies(s, "three", 2, "changed web");
    overload(w);
    expect(s, "scaling", "from 1 to 2", id);
    expect(s, "placement", "slot 1 moves to", version_of(w, "web"));
    world_pass(w, 10 * KITH_SEC);
    struct slot second = slot_ordinal(1);
    unsigned host = catalog_placement(world_service(w, 0, "web"), &second)->row.node.b[2];

    world_power_off(w, host);
    world_pass(w, 2 * KITH_MIN);
    expect(s, "placement", "gone", none);
    world_restart(w, host);
    world_pass(w, 20 * KITH_SEC);
    id = person_applies(s, "three", 0, "changed web");
    expect(s, "placement", "slot 1 is withdrawn", id);
    host = world_host_of(w, "web");
    id = person_changes(s, CHANGE(DRAIN, "", .node = bytes_str(w->nodes[host].name)), "is drained");
    expect(s, "placement", "slot 0 moves to", id);
    id = person_changes(s, CHANGE(RENAME, "web", .name = bytes_str("shop")), "is renamed to shop");
    (void)person_changes(s, CHANGE(UNDO, "", .command = id), "is renamed to web");
    ask(w, 0, WIRE_SUBMIT_BATCH,
        &(struct submit_batch){
            .steps = &(struct batch_step){.change = CHANGE(RESTART, "web", .cascade = false)},
            .steps_n = 1});
    (void)by_person(s, "restarts web", accepted(w, ""));
}

static const struct blame *blame(struct world *w, const char *name, uint32_t limit)
{
    ask(w, 1, WIRE_GET_BLAME, &(struct get_blame){bytes_str(name), limit});
    return answer_of(w, WIRE_BLAME);
}

static void each_of_twenty_changes_has_its_cause(void **state)
{
    (void)state;
    struct story s = {.w = world_new(4)};

    tell_the_story(&s);
    (void)apply(s.w, world_spec("other", 1, NULL));
    assert_refused(s.w, CHANGE(SCALE, "web", .count = 99999), "at most");
    const struct blame *all = blame(s.w, "web", 0);

    assert_int_equal(s.count, 20);
    for (unsigned k = 0; k < s.count && k < all->entries_n; k++) {
        const struct blame_entry *e = &all->entries[k];

        assert_has(e->description, s.expected[k].what);
        assert_has(e->by, s.expected[k].by);
        if (!ulid_equal(&e->cause, &s.expected[k].cause))
            fail_msg("entry %u has another cause: " BYTES_FMT, k, BYTES_ARG(e->description));
        if (!ulid_is_zero(&e->cause)) /* the chain of causes leads to a user */
            assert_has(e->chain[e->chain_n - 1], "by tester");
    }
    assert_int_equal(all->entries_n, s.count);
    assert_int_equal(all->entries[11].chain_n, 2);
    assert_has(all->entries[11].chain[0], "scale by scaling");
    assert_int_equal(blame(s.w, "web", 3)->entries_n, 3);
    (void)change(s.w, CHANGE(RM, "web", .force = true));
    assert_has(blame(s.w, "web", 1)->entries[0].description, "removes web");
    ask(s.w, 1, WIRE_GET_BLAME, &(struct get_blame){bytes_str("nobody"), 0});
    assert_true(world_refused(s.w, "there is no service nobody"));
    world_free(s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_of_twenty_changes_has_its_cause)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
