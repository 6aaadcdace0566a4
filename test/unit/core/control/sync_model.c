#include "sync_model.h"

#include "lib/base/mem.h"
#include "pool_disks.h"

#define TICK           (200 * KITH_MS)
#define SENDER_TIMEOUT (3 * KITH_SEC)
#define CHECKPOINTS    (1500 * KITH_MS)
#define GATE_TIMEOUT   (30 * KITH_SEC)

struct server {
    struct ulid instance;
    uint32_t pid;
    const uint32_t *contents;
    struct ulid role, gate; /* the sessions that they are for */
    kith_time role_us, gate_us;
    bool commits_wait;
    struct ulid sender; /* the session that is connected */
    unsigned receiver;  /* its host */
    kith_time heard_us;
};

struct receiver {
    struct ulid session;
    uint32_t first, contents;
    unsigned home;
    bool is_running, is_sealed, has_rebooted;
};

struct sync_model {
    struct server servers[WORLD_NODES_MAX];
    struct receiver receivers[WORLD_NODES_MAX];
    uint32_t acknowledged;
    struct sync_counts counts;
};

static struct sync_model *model_of(const struct node *n)
{
    return *pool_disks_sync_model(n->world);
}

struct sync_counts *sync_model_counts(struct world *w)
{
    return &model_of(w->nodes)->counts;
}

void sync_model_forget_commits(struct world *w)
{
    if (model_of(w->nodes))
        model_of(w->nodes)->acknowledged = 0;
}

static const struct process *find_process(struct node *n)
{
    const struct server *s = &model_of(n)->servers[n->index];
    const struct process *p = s->pid ? shell_find(n, &s->instance) : NULL;

    return p && p->running && p->pid == s->pid ? p : NULL;
}

static bool are_linked(const struct world *w, unsigned a, unsigned b)
{
    return !w->nodes[a].cut_from[b] && !w->nodes[b].cut_from[a];
}

static bool has_failed_disk(struct world *w, unsigned node)
{
    return pool_disks_settings(w)->faults[node] == DISK_FAILS;
}

static bool reaches_receiver(struct node *n)
{
    const struct server *s = &model_of(n)->servers[n->index];
    const struct receiver *r = &model_of(n)->receivers[s->receiver];

    return !ulid_is_zero(&s->sender) && r->is_running && ulid_equal(&r->session, &s->sender) &&
           are_linked(n->world, n->index, s->receiver);
}

/* A failed disk makes the server restart its processes. */
static void update_connection(struct node *n)
{
    struct sync_model *m = model_of(n);
    struct server *s = &m->servers[n->index];
    struct receiver *r = &m->receivers[n->index];
    const struct process *p = find_process(n);

    if (reaches_receiver(n))
        s->heard_us = n->world->now_us;
    if (!p || has_failed_disk(n->world, n->index) ||
        (!p->lease.frozen && n->world->now_us >= s->heard_us + SENDER_TIMEOUT))
        s->sender = (struct ulid){0};
    if (has_failed_disk(n->world, n->index) ||
        (are_linked(n->world, n->index, r->home) &&
         !ulid_equal(&m->servers[r->home].sender, &r->session)))
        r->is_running = false;
}

static void tick(struct node *n, uint64_t arg)
{
    update_connection(n);
    pool_disks_commit(n);
    world_timer(n, TICK, tick, arg);
}

struct sync_model *sync_model_new(struct world *w)
{
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_timer(&w->nodes[k], TICK, tick, 0);
    return *pool_disks_sync_model(w) = mem_alloc(sizeof(struct sync_model));
}

/* ---- commits ---- */

void sync_model_on_start(struct node *n, const struct ulid *instance, const uint32_t *contents)
{
    model_of(n)->servers[n->index] =
        (struct server){.instance = *instance, .pid = n->processes->pid, .contents = contents};
    sync_model_on_commit(n, contents);
}

void sync_model_on_commit(struct node *n, const uint32_t *contents)
{
    struct sync_model *m = model_of(n);
    const struct server *s = m ? &m->servers[n->index] : NULL;

    if (!s || contents != s->contents || !find_process(n))
        return;
    if (!pool_disks_includes(n->world, *contents, m->acknowledged)) {
        world_say(n->world, "WRONG an acknowledged commit is lost@%s", n->name);
        m->acknowledged = 0;
    }
    if (pool_disks_settings(n->world)->faults[n->index] ||
        (s->commits_wait && !reaches_receiver(n)))
        return;
    if (s->commits_wait)
        m->receivers[s->receiver].contents = *contents;
    m->acknowledged = *contents;
    if (m->counts.acknowledged++)
        m->counts.longest_stall_us =
            kith_time_max(m->counts.longest_stall_us, n->world->now_us - m->counts.acknowledged_us);
    m->counts.acknowledged_us = n->world->now_us;
}

void sync_model_on_power_off(struct node *n)
{
    struct receiver *r = model_of(n) ? &model_of(n)->receivers[n->index] : NULL;

    if (!r)
        return;
    r->is_running = false;
    r->has_rebooted = true;
    if (!r->is_sealed)
        r->contents = r->first;
}

/* ---- steps ---- */

/* Returns false while it has to wait. */
static bool run_on_server(struct node *n, const struct sync_order *order, struct sync_report *ret,
                          const char **ret_error)
{
    struct server *s = &model_of(n)->servers[n->index];
    const struct ulid *session = &order->offer.session;
    const struct process *p = find_process(n);
    kith_time now_us = n->world->now_us;

    if (!p || (order->step == SYNC_STEP_WATCH && !ulid_equal(&s->sender, session))) {
        *ret_error = p ? "the connection to the standby has ended" : "it is not running";
        return true;
    }
    if (order->step == SYNC_STEP_UNGATE) {
        s->gate = s->sender = (struct ulid){0};
        s->commits_wait = false;
        return true;
    }
    if (p->lease.frozen || order->step == SYNC_STEP_WATCH)
        return false;
    if (order->step == SYNC_STEP_CHECK) {
        model_of(n)->counts.checks++;
        s->role = *session;
        s->role_us = now_us;
        ret->offer = (struct sync_offer){.password = bytes_str("secret"),
                                         .volume = pool_disks_volume_at(n, s->contents)};
        return true;
    }
    if (order->step == SYNC_STEP_BARRIER)
        return s->commits_wait =
                   now_us >= s->gate_us + CHECKPOINTS * pool_disks_settings(n->world)->slowdown;
    if (!ulid_equal(&s->sender, session)) {
        *ret_error = "the standby's receiver has not connected";
        return now_us >= s->role_us + GATE_TIMEOUT;
    }
    s->role = (struct ulid){0};
    s->gate = *session;
    s->gate_us = now_us;
    ret->offer.sender = 77;
    return true;
}

static void start_receiver(struct node *n, const struct ulid *session)
{
    struct sync_model *m = model_of(n);
    struct receiver *r = &m->receivers[n->index];

    *r = (struct receiver){.session = *session};
    for (unsigned k = 0; k < n->world->nodes_n; k++) {
        struct server *s = &m->servers[k];

        if (!ulid_equal(&s->role, session) || !find_process(&n->world->nodes[k]) ||
            !are_linked(n->world, k, n->index))
            continue;
        *r = (struct receiver){*session, *s->contents, *s->contents, k, true, false, false};
        s->sender = *session;
        s->receiver = n->index;
        s->heard_us = n->world->now_us;
        m->counts.sessions++;
    }
}

static bool run_on_standby(struct node *n, const struct sync_order *order, uint32_t snapshot,
                           struct sync_report *ret)
{
    struct receiver *r = &model_of(n)->receivers[n->index];

    if (order->step == SYNC_STEP_DISCARD) {
        *r = (struct receiver){0};
        return true;
    }
    if (order->receiver.len && !ulid_equal(&r->session, &order->offer.session))
        start_receiver(n, &order->offer.session);
    ret->lost = !ulid_equal(&r->session, &order->offer.session) || r->has_rebooted;
    ret->error = bytes_str(ret->lost ? "it has rebooted" : "its receiver has exited");
    if (ret->lost || order->step == SYNC_STEP_RECEIVE)
        return ret->lost || !r->is_running;
    r->is_running = false;
    r->is_sealed = true;
    ret->lost = !pool_disks_includes(n->world, snapshot, r->first);
    return true;
}

bool sync_model_run_step(struct node *n, const struct pool_order *order, uint32_t snapshot,
                         struct sync_report *ret, const char **ret_error)
{
    const struct pool_settings *disks = pool_disks_settings(n->world);
    enum sync_step step = order->sync.step;

    update_connection(n);
    pool_disks_commit(n);
    if (step != SYNC_STEP_WATCH && step != SYNC_STEP_RECEIVE &&
        (disks->faults[n->index] || (step == SYNC_STEP_PROBE && disks->is_full[n->index]))) {
        *ret_error = "input/output error";
        return true;
    }
    if (step == SYNC_STEP_PROBE)
        return true;
    return step <= SYNC_STEP_WATCH ? run_on_server(n, &order->sync, ret, ret_error)
                                   : run_on_standby(n, &order->sync, snapshot, ret);
}

const char *sync_model_merge(struct node *n, const struct ulid *session, uint32_t *contents)
{
    struct sync_model *m = model_of(n);
    const struct receiver *r = &m->receivers[n->index];

    if (!ulid_equal(&r->session, session)) {
        world_say(n->world, "WRONG the WAL of a promoted copy is gone@%s", n->name);
        return "it has none of the WAL of that session";
    }
    if (pool_disks_includes(n->world, r->contents, *contents))
        *contents = r->contents;
    else if (!pool_disks_includes(n->world, *contents, r->contents))
        world_say(n->world, "WRONG the WAL of other data is merged@%s", n->name);
    m->counts.merges++;
    return NULL;
}
