#include "control/host/run_here.h"

#include "control/catalog/claims.h"
#include "control/host/lifecycle.h"
#include "control/host/local.h"
#include "control/placement/runs.h"

/* Who was granted it; zero: nobody. */
static struct ulid holder_of(const struct turn *t, const struct local *i)
{
    struct arena mem = {0};
    struct job_row row = claims_read(t->state, &i->service, &mem);
    const struct job_run *run = claims_find(&row, &i->id);
    struct ulid node = run ? run->node : (struct ulid){0};

    arena_deinit(&mem);
    return node;
}

/* It was granted the run, and says that it will not start it. */
static bool has_refused(const struct context *c, const struct ulid *node, const struct ulid *run)
{
    const struct instance *i = catalog_instance(&c->catalog, node, run);
    struct arena mem = {0};
    bool has = i && i->state == INSTANCE_STATE_REFUSED && !instance_says(i, &mem)->started_ms;

    arena_deinit(&mem);
    return has;
}

/* Another host has it, and may start it. */
static bool is_taken(const struct context *c, const struct ulid *holder, const struct local *i)
{
    return !ulid_is_zero(holder) && !ulid_equal(holder, &c->self) &&
           !has_refused(c, holder, &i->id);
}

bool run_here_has_chance(const struct context *c, const struct turn *t, const struct local *i)
{
    if (i->state != INSTANCE_STATE_STOPPED || i->started_ms || !local_named(c, i))
        return false;
    struct ulid holder = holder_of(t, i);

    return !is_taken(c, &holder, i);
}

/* Who is missing is of interest only when they are too few: else it takes some milliseconds. */
static void say_wait(const struct context *c, struct local *i)
{
    struct arena mem = {0};
    bool enough = quorum_lives(quorum_of(&c->catalog));

    local_say(i, "waits until more than half of the voters know that it runs here%s",
              enough ? "" : quorum_say(&mem, &c->catalog, ": ", ""));
    arena_deinit(&mem);
}

bool run_here_may_start(struct locals *locals, struct context *c, struct turn *t, struct local *i)
{
    struct ulid holder = holder_of(t, i);

    if (!i->run_looked)
        i->run_retried = !ulid_is_zero(&holder);
    i->run_looked = true;
    if (ulid_equal(&holder, &c->self))
        return true;
    if (is_taken(c, &holder, i)) {
        local_say(i, "another host runs it");
        lifecycle_rest(locals, c, t, i, INSTANCE_STATE_STOPPED);
        return false;
    }
    i->run_former = holder;
    locals->claims = i->claims = true;
    say_wait(c, i);
    local_write(c, t, i);
    return false;
}

bool run_here_is_witness(const struct context *c, const struct turn *t, const struct local *i)
{
    bool unstarted = i->state == INSTANCE_STATE_STOPPED && !i->started_ms && !i->done;

    if (!i->run_ms || (i->state != INSTANCE_STATE_REFUSED && !unstarted))
        return false;
    struct ulid holder = holder_of(t, i);

    return ulid_equal(&holder, &c->self);
}

bool run_here_is_hopeless(const struct turn *t, const struct local *i)
{
    return i->run_retried && t->wall_us >= i->run_ms * KITH_MS + RUNS_AVOID;
}

bool run_here_is_over(const struct context *c, const struct turn *t, const struct local *i)
{
    if (i->phase != PHASE_IDLE || i->state != INSTANCE_STATE_PENDING || local_named(c, i))
        return false;
    struct ulid holder = holder_of(t, i);

    return !ulid_equal(&holder, &c->self);
}

bool run_here_is_kept(const struct locals *locals, const struct local *i)
{
    uint32_t later = 0;
    struct local *other;

    if (!i->done)
        return false;
    TREE_FOREACH_FROM(other, local_tree, locals_first(locals))
    {
        later +=
            other->done && other->run_ms > i->run_ms && ulid_equal(&other->service, &i->service);
    }
    return later < RUN_HERE_KEPT;
}
