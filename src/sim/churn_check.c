#include "sim/churn_check.h"

#include "core/control/kv/paxos/acceptor.h"
#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/state/votes.h"
#include "core/wire/print.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include "sim/churn.h"

#include <string.h>

struct proposal { /* one record */
    TREE_ENTRY(proposal) by_hash;
    uint64_t hash;
    uint32_t accepted; /* a bit for each host */
    bool decided;
};

static int compare_proposals(const struct proposal *a, const struct proposal *b)
{
    return (a->hash > b->hash) - (a->hash < b->hash);
}

TREE_DEFINE(proposals, proposal, by_hash, compare_proposals)

struct run {
    struct run *next;
    struct ulid id;
    uint32_t hosts; /* a bit for each host that has written an instance row for it */
    bool granted, started, reported;
};

struct host_view {
    uint64_t set_version; /* version of the host's voter set; 0 if it has none */
    uint32_t voters;      /* size of that set */
    bool lost_data;       /* lost its data, and the set may still list its old entry */
    uint32_t daemon_run;  /* the site_generation() that `events` refers to */
    uint64_t events;      /* position in its journal */
};

struct churn_check {
    struct site_world *w;
    struct host_view hosts[CHURN_HOSTS_MAX];
    struct proposals proposals;
    struct run *runs;
    struct voters_row newest; /* its list is in `mem` */
    uint64_t newest_version;
    struct arena mem;
};

struct churn_check *churn_check_new(struct site_world *w)
{
    struct churn_check *c = mem_alloc(sizeof(*c));

    c->w = w;
    return c;
}

void churn_check_free(struct churn_check *c)
{
    arena_deinit(&c->mem);
    mem_free(c);
}

/* ---- majorities ---- */

static struct proposal *find_or_add_proposal(struct churn_check *c, struct bytes record)
{
    struct proposal key = {.hash = hash64(record)}, *p = TREE_FIND(proposals, &c->proposals, &key);

    if (!p) {
        p = arena_alloc(&c->mem, sizeof(*p));
        p->hash = key.hash;
        TREE_INSERT(proposals, &c->proposals, p);
    }
    return p;
}

/* `value` is a acceptor_row: the Paxos proposal that the host has accepted. */
static void note_accepted(struct churn_check *c, uint32_t host, struct bytes value,
                          struct arena *mem)
{
    struct acceptor_row accepted;
    struct wire_error err;

    if (acceptor_row_decode(&accepted, value, mem, &err) != 0)
        return;
    for (uint32_t i = 0; i < accepted.records_n; i++)
        find_or_add_proposal(c, accepted.records[i])->accepted |= 1u << host;
}

static uint32_t count_bits(uint32_t bits)
{
    uint32_t n = 0;

    for (; bits; bits &= bits - 1)
        n++;
    return n;
}

static uint32_t count_missing(const struct voters_row *of, const struct voters_row *in)
{
    uint32_t missing = of->voters_n;

    for (uint32_t i = 0; i < of->voters_n; i++) {
        for (uint32_t k = 0; k < in->voters_n; k++)
            missing -= ulid_equal(&of->voters[i].node, &in->voters[k].node);
    }
    return missing;
}

static void check_new_set(struct churn_check *c, uint32_t host, const struct record *r,
                          kith_time now_us)
{
    struct voters_row set;
    struct wire_error err;

    if (voters_row_decode(&set, r->value, &c->mem, &err) != 0)
        return;
    uint32_t changes = count_missing(&set, &c->newest) + count_missing(&c->newest, &set);

    if (r->version.major != c->newest_version + 1 || (c->newest_version && changes != 1))
        check_violation(c->w->check, host, now_us,
                        "two majorities: voter set %llu follows set %llu with %u changes",
                        (unsigned long long)r->version.major, (unsigned long long)c->newest_version,
                        changes);
    c->newest = set;
    c->newest_version = r->version.major;
}

static bool needs_majority(const struct record *r)
{
    return !(r->flags & ROW_TOMBSTONE) &&
           (r->table == TABLE_ID_VOTERS || r->table == TABLE_ID_LOCK || r->table == TABLE_ID_JOB ||
            r->table == TABLE_ID_LEASE ||
            (r->table == TABLE_ID_KEY && bytes_equal_str(r->key, CHURN_DECIDED_KEY)));
}

/* `voters` is the smaller size of the host's voter set before and after this step, or 0 if it had none. */
static void check_decided(struct churn_check *c, uint32_t host, uint32_t voters,
                          const struct record *r, struct bytes record, kith_time now_us)
{
    struct proposal *p = find_or_add_proposal(c, record);
    uint32_t accepted = count_bits(p->accepted | 1u << host);

    if (p->decided)
        return;
    p->decided = true;
    if (voters ? accepted <= voters / 2 : c->newest_version != 0)
        check_violation(c->w->check, host, now_us,
                        "two majorities: a row of table %s is decided by %u of %u voters",
                        table_id_name(r->table), accepted, voters ? voters : c->newest.voters_n);
    if (r->table == TABLE_ID_VOTERS)
        check_new_set(c, host, r, now_us);
}

/* Updates the host's view. Returns the `voters` argument for check_decided(). */
static uint32_t update_voter_view(struct churn_check *c, uint32_t host, struct arena *mem)
{
    struct host_view *h = &c->hosts[host];
    uint32_t before = h->voters;
    struct voters_row set;
    struct wire_error err;
    struct row row;

    if (state_get_into(peer_state(site_peer(c->w->sites[host])), TABLE_ID_VOTERS,
                       bytes_str(VOTERS_KEY), &row) &&
        row.version.major != h->set_version && voters_row_decode(&set, row.value, mem, &err) == 0) {
        h->set_version = row.version.major;
        h->voters = set.voters_n;
    }
    return before < h->voters ? before : h->voters;
}

void churn_check_on_data_lost(struct churn_check *c, uint32_t host)
{
    c->hosts[host] = (struct host_view){.lost_data = true};
    for (struct run *run = c->runs; run; run = run->next) /* only that host knew the outcome */
        run->reported = run->reported || (run->hosts >> host & 1);
}

static bool is_listed(const struct churn_check *c, uint32_t host)
{
    for (uint32_t i = 0; i < c->newest.voters_n; i++) {
        if (ulid_equal(&c->newest.voters[i].node, site_node(c->w->sites[host])))
            return true;
    }
    return false;
}

bool churn_check_all_are_voters(const struct churn_check *c)
{
    for (uint32_t i = 0; i < c->w->sites_n; i++) {
        if (c->hosts[i].set_version != c->newest_version || c->hosts[i].lost_data ||
            !is_listed(c, i))
            return false;
    }
    return c->newest.voters_n == c->w->sites_n;
}

/* ---- runs and leases ---- */

static struct run *find_run(const struct churn_check *c, const struct ulid *id)
{
    struct run *run = c->runs;

    while (run && !ulid_equal(&run->id, id))
        run = run->next;
    return run;
}

static struct run *find_or_add_run(struct churn_check *c, const struct ulid *id)
{
    struct run *run = find_run(c, id);

    if (!run) {
        run = arena_alloc(&c->mem, sizeof(*run));
        *run = (struct run){.next = c->runs, .id = *id};
        c->runs = run;
    }
    return run;
}

static void note_runs(struct churn_check *c, uint32_t host, const struct record *r,
                      struct arena *mem)
{
    struct job_row granted;
    struct instance_row instance;
    struct wire_error err;
    struct ulid id;

    if (r->flags & ROW_TOMBSTONE)
        return;
    if (r->table == TABLE_ID_JOB && job_row_decode(&granted, r->value, mem, &err) == 0) {
        for (uint32_t i = 0; i < granted.runs_n; i++)
            find_or_add_run(c, &granted.runs[i].id)->granted = true;
    }
    if (r->table == TABLE_ID_INSTANCE && instance_row_decode(&instance, r->value, mem, &err) == 0 &&
        instance.scheduled_ms) {
        memcpy(id.b, r->key.data + sizeof(id.b), sizeof(id.b));
        struct run *run = find_or_add_run(c, &id);

        run->reported = run->reported || instance.ended_ms;
        run->hosts |= (uint32_t)ulid_equal(&r->origin, site_node(c->w->sites[host])) << host;
    }
}

static void note_events(struct churn_check *c, uint32_t host, struct arena *mem)
{
    struct host_view *h = &c->hosts[host];
    struct events all;

    if (h->daemon_run != site_generation(c->w->sites[host]))
        h->events = 0;
    h->daemon_run = site_generation(c->w->sites[host]);
    journal_read(peer_journal(site_peer(c->w->sites[host])), h->events, JOURNAL_MAX, &all, mem);
    h->events += all.events_n;
    for (uint32_t i = 0; i < all.events_n; i++) {
        if (!bytes_starts(all.events[i].type, bytes_str("job-")))
            continue;
        const char *text = arena_printf(mem, BYTES_FMT, BYTES_ARG(all.events[i].text));

        for (struct run *run = c->runs; run; run = run->next)
            run->reported = run->reported || strstr(text, ulid_text(&run->id).s);
    }
}

static void check_start(struct churn_check *c, uint32_t host, const struct effect_start *e,
                        kith_time now_us)
{
    bool is_service =
        bytes_equal_str(e->service, CHURN_SERVICE) || bytes_equal_str(e->service, CHURN_STATE);
    struct buf slot = {0};

    sim_procs_print_slot(&slot, e);
    for (uint32_t i = 0;
         (is_service || bytes_equal_str(e->service, CHURN_JOB)) && i < c->w->sites_n; i++) {
        if (sim_procs_find_live(site_procs(c->w->sites[i]), buf_cstr(&slot), now_us))
            check_violation(c->w->check, host, now_us,
                            "two holders: %s starts while it runs on host %u", buf_cstr(&slot),
                            i + 1);
    }
    if (!is_service) {
        struct run *run = find_or_add_run(c, &e->instance);

        if (run->started)
            check_violation(c->w->check, host, now_us, "run %s of %s starts twice",
                            ulid_text(&run->id).s, buf_cstr(&slot));
        run->started = true;
    }
    buf_deinit(&slot);
}

static void check_move(struct churn_check *c, uint32_t host, const struct effect_move_data *e,
                       kith_time now_us)
{
    bool replaces =
        e->pass == DATA_PASS_LIVE || e->pass == DATA_PASS_LAST || e->pass == DATA_PASS_REMOVE;

    if (replaces && bytes_equal_str(e->service, CHURN_STATE) &&
        sim_procs_find_live(site_procs(c->w->sites[host]), CHURN_STATE "/0", now_us))
        check_violation(c->w->check, host, now_us,
                        "the data of a running process are replaced or removed");
}

static bool once_jobs_are_granted(const struct state *state, struct buf *why)
{
    struct arena mem = {0};
    struct row row = {0};
    struct name_row name;
    struct wire_error err;

    while (!why->len && state_walk(state, TABLE_ID_NAME, &row)) {
        if (bytes_starts(row.key, bytes_str("once")) &&
            name_row_decode(&name, row.value, &mem, &err) == 0 &&
            !state_get(state, TABLE_ID_JOB, ulid_bytes(&name.service)))
            buf_printf(why, "job " BYTES_FMT " never ran", BYTES_ARG(row.key));
    }
    arena_deinit(&mem);
    return !why->len;
}

bool churn_check_runs_accounted(const struct churn_check *c, struct buf *why)
{
    for (const struct run *run = c->runs; run; run = run->next) {
        if (run->granted && !run->started && !run->reported) {
            buf_printf(why, "run %s was granted, never started, and no event reports that",
                       ulid_text(&run->id).s);
            return false;
        }
    }
    return !site_is_running(c->w->sites[0]) ||
           once_jobs_are_granted(peer_state(site_peer(c->w->sites[0])), why);
}

/* ---- a step ---- */

/* Traces a row's value, which the trace of a store effect omits. */
static void trace_row(const struct churn_check *c, const struct record *r, struct arena *mem)
{
    const struct wire_struct *type = table_value(r->table);
    void *value = type ? arena_alloc(mem, type->size) : NULL;
    struct wire_error err;

    buf_printf(c->w->trace, "    writes %s ", table_id_name(r->table));
    for (size_t at = 0; at + sizeof(struct ulid) <= r->key.len; at += sizeof(struct ulid)) {
        struct ulid id;

        memcpy(id.b, r->key.data + at, sizeof(id.b));
        buf_printf(c->w->trace, "%s ", ulid_text(&id).s);
    }
    buf_printf(c->w->trace, "version %llu ", (unsigned long long)r->version.major);
    if (value && r->value.len && wire_decode(value, type, r->value, mem, &err) == 0)
        wire_print(c->w->trace, type, value);
    buf_byte(c->w->trace, '\n');
}

static void check_store(struct churn_check *c, uint32_t host, const struct effect_store *batch,
                        kith_time now_us, struct arena *mem)
{
    uint32_t voters = update_voter_view(c, host, mem);
    struct wire_error err;
    struct record r;

    for (uint32_t i = 0; i < batch->writes_n; i++) {
        const struct store_write *w = &batch->writes[i];

        if (w->local && bytes_equal_str(w->key, ACCEPTOR_LOCAL))
            note_accepted(c, host, w->value, mem);
        if (w->local || !w->value.len || record_decode(&r, w->value, mem, &err) != 0)
            continue;
        if (c->w->trace && ulid_equal(&r.origin, site_node(c->w->sites[host])))
            trace_row(c, &r, mem);
        if (needs_majority(&r))
            check_decided(c, host, voters, &r, w->value, now_us);
        note_runs(c, host, &r, mem);
    }
    /* Once the old entry is gone, any later entry is new. */
    for (uint32_t i = 0; i < c->w->sites_n; i++) {
        if (c->hosts[i].lost_data && !is_listed(c, i))
            c->hosts[i].lost_data = false;
    }
}

void churn_check_step(struct churn_check *c, uint32_t host, const struct effects *effects,
                      kith_time now_us)
{
    struct arena mem = {0};

    for (size_t i = 0; i < effects->count; i++) {
        const struct effect *e = &effects->items[i];

        if (e->kind == EFFECT_STORE) {
            check_store(c, host, &e->store, now_us, &mem);
        } else if (e->kind == EFFECT_START) {
            check_start(c, host, &e->start, now_us);
        } else if (e->kind == EFFECT_MOVE_DATA) {
            check_move(c, host, &e->move_data, now_us);
        }
    }
    note_events(c, host, &mem);
    arena_deinit(&mem);
}
