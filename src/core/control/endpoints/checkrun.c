#include "core/control/endpoints/checkrun.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/check_text.h"
#include "core/control/common/context.h"
#include "core/control/endpoints/checklist.h"
#include "core/control/endpoints/checktarget.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/control/endpoints/registrar.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <string.h>

struct checkrun_entry {
    TREE_ENTRY(checkrun_entry) by_id, by_time;
    /* The next run, or when the pending result counts as lost. KITH_NEVER if not in `deadlines`. */
    kith_time at_us;
    kith_time last_due_us; /* Scheduled time of the last run. */
    kith_time written_us;
    uint64_t run_id;                        /* Sequence number of the pending run, or 0. */
    uint32_t every_ms, successes, failures; /* The counts are of consecutive results. */
    bool is_alias;
    struct ulid registration;
    struct bytes id; /* Stored right after the struct. */
};

static inline int compare_ids(const struct checkrun_entry *a, const struct checkrun_entry *b)
{
    return bytes_compare(a->id, b->id);
}

static inline int compare_times(const struct checkrun_entry *a, const struct checkrun_entry *b)
{
    if (a->at_us != b->at_us)
        return a->at_us < b->at_us ? -1 : 1;
    return compare_ids(a, b);
}

TREE_FUNCTIONS(checkrun_ids, checkrun_entry, by_id, compare_ids)
TREE_FUNCTIONS(checkrun_times, checkrun_entry, by_time, compare_times)

/* ---- entries ---- */

static struct checkrun_entry *find_entry(const struct endpoint_set *ep, struct bytes id)
{
    struct checkrun_entry key = {.id = id};

    return TREE_FIND(checkrun_ids, (struct checkrun_ids *)(uintptr_t)&ep->check_runner.ids, &key);
}

static void set_deadline(struct endpoint_set *ep, struct context *c, struct checkrun_entry *e,
                         kith_time at_us)
{
    if (e->at_us != KITH_NEVER)
        TREE_REMOVE(checkrun_times, &ep->check_runner.deadlines, e);
    e->at_us = at_us;
    if (at_us == KITH_NEVER)
        return;
    TREE_INSERT(checkrun_times, &ep->check_runner.deadlines, e);
    c->deadline_us = kith_time_min(c->deadline_us, at_us);
}

static void remove_entry(struct endpoint_set *ep, struct context *c, struct checkrun_entry *e)
{
    set_deadline(ep, c, e, KITH_NEVER);
    TREE_REMOVE(checkrun_ids, &ep->check_runner.ids, e);
    ep->check_runner.aliases_n -= e->is_alias;
    mem_free(e);
}

void checkrun_deinit(struct checkrun *r)
{
    struct checkrun_entry *e, *next;

    TREE_FOREACH_SAFE(e, checkrun_ids, &r->ids, next)
    {
        TREE_REMOVE(checkrun_ids, &r->ids, e);
        mem_free(e);
    }
    *r = (struct checkrun){0};
}

/* ---- tracking registrations ---- */

static const struct check_plan *find_plan(const struct registration_row *row, struct bytes id)
{
    for (uint32_t i = 0; row && i < row->checks_n; i++) {
        if (bytes_equal(row->checks[i].id, id))
            return row->checks[i].plan;
    }
    return NULL;
}

static uint32_t interval_ms_of(const struct check_plan *plan)
{
    uint32_t every_ms =
        plan->interval_ms ? plan->interval_ms : (uint32_t)(CHECKRUN_INTERVAL / KITH_MS);

    return every_ms < CHECKRUN_INTERVAL_MIN_MS ? CHECKRUN_INTERVAL_MIN_MS : every_ms;
}

static void add_entry(struct endpoint_set *ep, struct context *c, const struct turn *t,
                      const struct ulid *registration, const struct endpoint_check *check)
{
    struct checkrun_entry *e = mem_alloc(sizeof(*e) + check->id.len);
    kith_time first_us = t->now_us;

    memcpy(e + 1, check->id.data, check->id.len);
    e->id = bytes_of(e + 1, check->id.len);
    e->registration = *registration;
    e->every_ms = interval_ms_of(check->plan);
    e->is_alias = check->plan->kind == CHECK_PLAN_KIND_ALIAS;
    e->at_us = KITH_NEVER;
    ep->check_runner.aliases_n += e->is_alias;
    /* At startup, spread the first runs over the interval. */
    if (!c->has_reconciled)
        first_us += (kith_time)(hash64(e->id) % e->every_ms) * KITH_MS;
    e->last_due_us = first_us - e->every_ms * KITH_MS;
    TREE_INSERT(checkrun_ids, &ep->check_runner.ids, e);
    set_deadline(ep, c, e, first_us);
}

static bool same_plan(const struct check_plan *a, const struct check_plan *b)
{
    struct buf x = {0}, y = {0};

    if (!a || !b)
        return false;
    check_plan_encode(&x, a);
    check_plan_encode(&y, b);
    bool same = bytes_equal(buf_bytes(&x), buf_bytes(&y));

    buf_deinit(&x);
    buf_deinit(&y);
    return same;
}

/* A check whose plan changed runs immediately. */
static void update_entry(struct endpoint_set *ep, struct context *c, const struct turn *t,
                         const struct ulid *registration, const struct endpoint_check *check,
                         const struct registration_row *old_row)
{
    struct checkrun_entry *e = find_entry(ep, check->id);

    if (e && same_plan(check->plan, find_plan(old_row, check->id)))
        return;
    if (e)
        remove_entry(ep, c, e);
    add_entry(ep, c, t, registration, check);
}

void checkrun_update(struct endpoint_set *ep, struct context *c, const struct turn *t,
                     const struct ulid *registration, const struct registration_row *old_row,
                     const struct registration_row *new_row)
{
    for (uint32_t i = 0; old_row && i < old_row->checks_n; i++) {
        struct checkrun_entry *e = find_plan(new_row, old_row->checks[i].id)
                                       ? NULL
                                       : find_entry(ep, old_row->checks[i].id);

        if (e && ulid_equal(&e->registration, registration))
            remove_entry(ep, c, e);
    }
    for (uint32_t i = 0; new_row && i < new_row->checks_n; i++) {
        if (new_row->checks[i].plan)
            update_entry(ep, c, t, registration, &new_row->checks[i], old_row);
    }
}

void checkrun_mark_aliases_dirty(struct endpoint_set *ep, struct context *c)
{
    ep->check_runner.aliases_dirty = ep->check_runner.aliases_dirty || ep->check_runner.aliases_n;
    c->dirty = c->dirty || ep->check_runner.aliases_dirty;
}

/* ---- permitted checks ---- */

/* Whether `host` is an address or the name of this host. */
static bool is_this_host(const struct context *c, struct bytes host)
{
    struct bytes name = node_name(&c->catalog, &c->self);

    return checktarget_is_loopback(host) || bytes_equal_str(host, c->host.advertised) ||
           hostaddr_has(&c->host, host) || bytes_equal(host, name);
}

const char *checkrun_validate_plan(const struct endpoint_set *ep, const struct context *c,
                                   const struct check_plan *plan, struct bytes addr)
{
    struct checktarget target;
    const char *why = NULL;

    if (plan->kind == CHECK_PLAN_KIND_ALIAS)
        return plan->target.len || plan->node.len ? NULL : "an alias needs the ID of a service";
    if (plan->kind == CHECK_PLAN_KIND_SCRIPT && !plan->argv_n)
        return "a script needs the program and its arguments";
    if (plan->kind == CHECK_PLAN_KIND_SCRIPT)
        return ep->check_runner.allow_scripts
                   ? NULL
                   : "checks that run programs need kithd --check-scripts at this host";
    if (checktarget_parse(&target, plan, &why))
        return why;
    if (ep->check_runner.allow_other_hosts || is_this_host(c, target.host) ||
        (bytes_equal(target.host, addr) && !checktarget_is_link_local(target.host)))
        return NULL;
    return "a check must target the service's own host; other targets need kithd --check-other-hosts on this host";
}

/* ---- results ---- */

static void write_result(struct endpoint_set *ep, struct context *c, struct turn *t,
                         struct checkrun_entry *e, enum endpoint_health health, struct bytes text)
{
    const struct registration *r = registrations_find(ep, c, &e->registration);
    struct arena mem = {0};

    if (!r)
        return;
    struct registration_row row = *registration_read(r, &mem);
    struct checklist list = checklist_of(&row, &mem);
    struct endpoint_check *check = checklist_find(&list, e->id);
    /* Keep only the result, since the program's output may contain secrets. The result of a script has one part
     * ("exit status 1"), and the others have two ("HTTP GET URL: 503"). */
    bool script = !check || !check->plan || check->plan->kind == CHECK_PLAN_KIND_SCRIPT;
    struct bytes result = check_text_result(text, script ? 1 : 2);
    struct bytes output = wire_text_clip(result, ENDPOINT_CHECK_OUTPUT_MAX);
    bool new_output = check && !bytes_equal(check->output, output);

    if (check && (check->health != health ||
                  (new_output &&
                   (!check->output.len || t->now_us >= e->written_us + CHECKRUN_OUTPUT_SYNC)))) {
        if (result.len < text.len)
            effect_log(t->out, LOG_INFO_, "check " BYTES_FMT ": " BYTES_FMT, BYTES_ARG(e->id),
                       BYTES_ARG(text));
        e->written_us = t->now_us;
        check->health = health;
        check->output = output;
        checklist_store(&row, &list, &mem);
        (void)registrations_rewrite(ep, c, t, r, &row);
    }
    arena_deinit(&mem);
}

static uint32_t threshold_or_one(uint32_t n)
{
    return n ? n : 1;
}

/* A warning counts as a success, as in Consul. */
static void count_result(struct endpoint_set *ep, struct context *c, struct turn *t,
                         struct checkrun_entry *e, const struct check_plan *plan,
                         const struct event_checked *result)
{
    bool good = result->ok || result->warning;

    e->successes = good ? e->successes + 1 : 0;
    e->failures = good ? 0 : e->failures + 1;
    if (good && e->successes >= threshold_or_one(plan->success_threshold))
        write_result(ep, c, t, e, result->ok ? ENDPOINT_HEALTH_PASSING : ENDPOINT_HEALTH_WARNING,
                     result->text);
    else if (!good && e->failures >= threshold_or_one(plan->failure_threshold))
        write_result(ep, c, t, e, ENDPOINT_HEALTH_CRITICAL, result->text);
}

/* Returns the time of the next run. Missed runs are skipped. */
static kith_time next_run_us(const struct checkrun_entry *e, kith_time now_us)
{
    kith_time next_us = e->last_due_us + e->every_ms * KITH_MS;

    return next_us > now_us ? next_us : now_us;
}

bool checkrun_on_result(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct event_checked *result)
{
    bool is_host_check = ulid_equal(&result->instance, &c->self);
    const struct ulid id = is_host_check ? (struct ulid){0} : result->instance;
    const struct registration *r =
        TREE_EMPTY(&ep->check_runner.ids) ? NULL : registrations_find(ep, c, &id);
    struct arena mem = {0};

    if (!r)
        return false;
    const struct registration_row *row = registration_read(r, &mem);

    for (uint32_t i = 0; i < row->checks_n; i++) {
        struct checkrun_entry *e = row->checks[i].plan ? find_entry(ep, row->checks[i].id) : NULL;

        if (!e || !e->run_id || e->run_id != result->number)
            continue;
        e->run_id = 0;
        set_deadline(ep, c, e, next_run_us(e, t->now_us));
        count_result(ep, c, t, e, row->checks[i].plan, result);
        break;
    }
    arena_deinit(&mem);
    return true;
}

/* ---- aliases ---- */

/* Returns the health of the aliased registration and its host, or only of the host if the plan has no target. */
static enum endpoint_health alias_health(struct endpoint_set *ep, struct context *c,
                                         const struct turn *t, const struct check_plan *plan,
                                         const char **ret_text)
{
    const struct member *m =
        members_find(c->catalog.members, plan->node.len ? plan->node : ulid_bytes(&c->self));
    struct ulid key[2] = {c->self, registrar_id_of_name(plan->target)};
    struct registration_row target = {0};
    struct arena mem = {0};
    struct wire_error err;

    if (plan->node.len && (!m || m->state != MEMBER_STATE_ALIVE)) {
        *ret_text = "the host is not alive";
        return ENDPOINT_HEALTH_CRITICAL;
    }
    key[0] = m ? m->id : c->self;
    enum endpoint_health worst = registrations_host_health(ep, &key[0]);
    const struct row *row =
        plan->target.len ? state_get(t->state, TABLE_ID_REGISTRATION, bytes_of(key, sizeof(key)))
                         : NULL;
    bool missing =
        plan->target.len && (!row || registration_row_decode(&target, row->value, &mem, &err) != 0);

    *ret_text = "All checks passing.";
    if (missing) {
        *ret_text = "the aliased service is not registered there";
        worst = ENDPOINT_HEALTH_CRITICAL;
    } else {
        worst = target.health > worst ? target.health : worst;
        if (worst != ENDPOINT_HEALTH_PASSING)
            *ret_text = "a check of the aliased service, or of its host, is not passing";
    }
    arena_deinit(&mem);
    return worst;
}

static void schedule_aliases(struct endpoint_set *ep, struct context *c)
{
    struct checkrun_entry *e;

    ep->check_runner.aliases_dirty = false;
    TREE_FOREACH (e, checkrun_ids, &ep->check_runner.ids) {
        if (e->is_alias)
            set_deadline(ep, c, e, 0);
    }
}

/* ---- running ---- */

static void start_check(struct endpoint_set *ep, struct context *c, struct turn *t,
                        struct checkrun_entry *e, const struct registration_row *row,
                        const struct check_plan *plan)
{
    const char *why = checkrun_validate_plan(ep, c, plan, row->addr);
    kith_time timeout_us = plan->timeout_ms ? plan->timeout_ms * KITH_MS : CHECKRUN_TIMEOUT;

    /* Host checks use the node id, because lost_hosts.h uses the zero id. */
    bool is_host_check = ulid_is_zero(&e->registration);

    e->last_due_us = e->at_us;
    if (why) { /* The daemon was restarted with stricter flags. */
        set_deadline(ep, c, e, next_run_us(e, t->now_us));
        write_result(ep, c, t, e, ENDPOINT_HEALTH_CRITICAL, bytes_str(why));
        return;
    }
    e->run_id = ++ep->check_runner.last_run_id;
    set_deadline(ep, c, e, t->now_us + timeout_us + CHECKRUN_RESULT_GRACE);
    effects_add(t->out, &(struct effect){
                            .kind = EFFECT_CHECK,
                            .check = {.instance = is_host_check ? c->self : e->registration,
                                      .number = e->run_id,
                                      .plan = plan,
                                      .allow_other_hosts = ep->check_runner.allow_other_hosts,
                                      .timeout_ms = (uint32_t)(timeout_us / KITH_MS)},
                        });
}

static void on_timer(struct endpoint_set *ep, struct context *c, struct turn *t,
                     struct checkrun_entry *e)
{
    const struct registration *r = registrations_find(ep, c, &e->registration);
    struct arena mem = {0};
    const struct registration_row *row = r ? registration_read(r, &mem) : NULL;
    const struct check_plan *plan = find_plan(row, e->id);
    const char *text;

    if (!row || !plan) {
        set_deadline(ep, c, e, KITH_NEVER);
    } else if (e->is_alias) {
        set_deadline(ep, c, e, KITH_NEVER);
        enum endpoint_health health = alias_health(ep, c, t, plan, &text);

        write_result(ep, c, t, e, health, bytes_str(text));
    } else if (e->run_id) { /* The result was lost. */
        e->run_id = 0;
        set_deadline(ep, c, e, next_run_us(e, t->now_us));
        count_result(ep, c, t, e, plan, &(struct event_checked){.text = bytes_str("no response")});
    } else {
        start_check(ep, c, t, e, row, plan);
    }
    arena_deinit(&mem);
}

kith_time checkrun_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct checkrun_entry *e;

    if (ep->check_runner.aliases_dirty)
        schedule_aliases(ep, c);
    while ((e = TREE_FIRST(checkrun_times, &ep->check_runner.deadlines)) != NULL &&
           e->at_us <= t->now_us)
        on_timer(ep, c, t, e);
    return e ? e->at_us : KITH_NEVER;
}
