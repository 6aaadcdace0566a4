#include "sim/measure.h"

#include "core/wire/frame.h"
#include "core/wire/gen/service.h"
#include "core/wire/gen/state.h"
#include "core/wire/gen/topic.h"
#include "lib/base/mem.h"
#include "sim/measure_internal.h"

#include <string.h>

static int compare_nodes(const struct measured_host *a, const struct measured_host *b)
{
    return ulid_compare(&a->node, &b->node);
}
TREE_FUNCTIONS(host_tree, measured_host, by_node, compare_nodes)

struct measure *measure_new(uint32_t hosts, const struct net *net, kith_time from_us)
{
    struct measure *m = mem_alloc(sizeof(*m));
    size_t pairs = (size_t)hosts * hosts;
    m->hosts_n = hosts;
    m->net = net;
    m->from_us = from_us;
    m->hosts = mem_alloc(hosts * sizeof(*m->hosts));
    m->views = mem_alloc(pairs * sizeof(*m->views));
    m->flaps = mem_alloc(pairs);
    return m;
}

static void host_deinit(struct measured_host *h)
{
    while (h->verdicts) {
        struct verdict *v = h->verdicts;
        h->verdicts = v->next;
        mem_free(v);
    }
}

void measure_free(struct measure *m)
{
    while (m->deaths) {
        struct death *d = m->deaths;
        m->deaths = d->next;
        mem_free(d);
    }
    while (m->writes) {
        struct tracked_write *w = m->writes;
        m->writes = w->next;
        mem_free((void *)(uintptr_t)w->key.data);
        mem_free((void *)(uintptr_t)w->record.data);
        mem_free(w->copies);
        mem_free(w);
    }
    while (m->view_timers) {
        struct view_timer *timer = m->view_timers;
        m->view_timers = timer->next;
        mem_free(timer);
    }
    for (uint32_t i = 0; i < m->hosts_n; i++)
        host_deinit(&m->hosts[i]);
    spread_free(m->placed);
    spread_free(m->healthy);
    mem_free(m->hosts);
    mem_free(m->views);
    mem_free(m->flaps);
    mem_free(m);
}

void measure_set_node(struct measure *m, uint32_t host, const struct ulid *node)
{
    struct measured_host *h = &m->hosts[host];
    if (!ulid_is_zero(&h->node)) /* the host is being replaced */
        TREE_REMOVE(host_tree, &m->nodes, h);
    host_deinit(h);
    *h = (struct measured_host){
        .node = *node, .index = host, .resumed_us = -1, .incarnation = 1, .restart_after_us = -1};
    TREE_INSERT(host_tree, &m->nodes, h);
}

/* ---- membership views ---- */

static uint32_t elapsed_plus_one(kith_time at_us, kith_time now_us)
{
    return (uint32_t)(now_us - at_us) + 1;
}

static uint16_t *view_of(const struct measure *m, uint32_t observer, uint32_t subject)
{
    return &m->views[(size_t)observer * m->hosts_n + subject];
}

static bool considers_alive(const struct measure *m, uint32_t observer, uint32_t subject)
{
    return *view_of(m, observer, subject) != 0;
}

static bool is_view_correct(const struct measure *m, uint32_t observer, uint32_t subject)
{
    const struct measured_host *s = &m->hosts[subject];
    uint16_t incarnation = *view_of(m, observer, subject);
    return s->running ? incarnation >= s->incarnation : incarnation == 0;
}

/* Clamps a live member's incarnation to the non-zero 16-bit value that `views` stores. */
static uint16_t clamp_incarnation(uint64_t incarnation)
{
    return (uint16_t)(incarnation < 1 ? 1 : incarnation < UINT16_MAX ? incarnation : UINT16_MAX);
}

static bool all_restarted(const struct measure *m)
{
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        const struct measured_host *h = &m->hosts[i];
        if (h->restart_after_us >= 0 && (!h->running || h->running_since_us <= h->restart_after_us))
            return false;
    }
    return true;
}

/* Stops the running view timers if the cluster has one view. */
static void stop_view_timers(struct measure *m, kith_time now_us)
{
    bool waits = false;
    for (const struct view_timer *timer = m->view_timers; m->wrong_views == 0 && timer;
         timer = timer->next)
        waits = waits || timer->elapsed_us < 0;
    if (!waits || !all_restarted(m))
        return;
    for (struct view_timer *timer = m->view_timers; timer; timer = timer->next) {
        if (timer->elapsed_us < 0 && now_us >= timer->at_us)
            timer->elapsed_us = now_us - timer->at_us;
    }
}

static void update_wrong_views(struct measure *m, uint32_t observer, bool before, bool now)
{
    m->hosts[observer].wrong_views += (uint32_t)now - (uint32_t)before;
    m->wrong_views += (uint64_t)now - (uint64_t)before;
}

/* `incarnation` is 0 if the observer does not consider the subject alive. */
static void set_view(struct measure *m, uint32_t observer, uint32_t subject, uint16_t incarnation)
{
    bool before = !is_view_correct(m, observer, subject);
    *view_of(m, observer, subject) = incarnation;
    update_wrong_views(m, observer, before, !is_view_correct(m, observer, subject));
}

/* Updates a host's real state and incarnation, and recounts which observers have a wrong view of it. */
static void set_subject(struct measure *m, struct measured_host *s, bool runs, uint16_t incarnation)
{
    struct measured_host previous = *s;
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        if (!m->hosts[i].running || i == s->index)
            continue;
        s->running = previous.running;
        s->incarnation = previous.incarnation;
        bool before = !is_view_correct(m, i, s->index);
        s->running = runs;
        s->incarnation = incarnation;
        update_wrong_views(m, i, before, !is_view_correct(m, i, s->index));
    }
    s->running = runs;
    s->incarnation = incarnation;
}

static void record_death(struct measure *m, struct measured_host *h, kith_time now_us)
{
    struct death *d = mem_alloc(sizeof(*d) + m->hosts_n * sizeof(d->known[0]));
    d->host = h->index;
    d->at_us = now_us;
    d->next = m->deaths;
    m->deaths = h->death = d;
}

void measure_set_running(struct measure *m, uint32_t host, bool runs, kith_time now_us)
{
    struct measured_host *h = &m->hosts[host];
    if (h->running == runs)
        return;
    if (!runs) {
        m->wrong_views -= h->wrong_views;
        h->wrong_views = 0;
        record_death(m, h, now_us);
    } else if (h->death) {
        h->death->restarted = true;
        h->death = NULL;
    }
    h->paused = false;
    h->running_since_us = now_us;
    set_subject(m, h, runs, /* incarnation= */ 1);
    for (uint32_t i = 0; runs && i < m->hosts_n; i++) { /* it knows no members yet */
        *view_of(m, host, i) = 0;
        h->wrong_views += m->hosts[i].running && i != host;
    }
    m->wrong_views += h->wrong_views;
}

void measure_record_view(struct measure *m, uint32_t host, const struct members *members,
                         kith_time now_us)
{
    for (uint32_t i = 0; i < m->hosts_n; i++) {
        const struct member *other = members_get(members, &m->hosts[i].node);
        bool alive = other && other->state == MEMBER_STATE_ALIVE;
        if (i != host)
            set_view(m, host, i, alive ? clamp_incarnation(other->incarnation) : 0);
        else if (other)
            set_subject(m, &m->hosts[i], m->hosts[i].running,
                        clamp_incarnation(other->incarnation));
    }
    stop_view_timers(m, now_us);
}

void measure_expect_restart(struct measure *m, uint32_t host, kith_time now_us)
{
    m->hosts[host].restart_after_us = now_us;
}

void measure_set_paused(struct measure *m, uint32_t host, bool paused, kith_time now_us)
{
    struct measured_host *h = &m->hosts[host];
    if (h->paused && !paused)
        h->resumed_us = now_us;
    h->paused = paused;
}

void measure_start_view_timer(struct measure *m, const char *what, kith_time now_us)
{
    struct view_timer *timer = mem_alloc(sizeof(*timer));
    *timer = (struct view_timer){
        .next = m->view_timers, .what = what, .at_us = now_us, .elapsed_us = -1};
    m->view_timers = timer;
    stop_view_timers(m, now_us);
}

/* ---- deaths and verdicts ---- */

static bool is_impaired(const struct measure *m, uint32_t host)
{
    const struct net_host *h = net_host((struct net *)(uintptr_t)m->net, host);
    return h->rx_blocked || h->tx_blocked || h->loss_ppm >= MEASURE_LOSSY_PPM;
}

static struct verdict *find_verdict(struct measured_host *subject, uint64_t incarnation)
{
    struct verdict *v = subject->verdicts;
    while (v && v->incarnation != incarnation)
        v = v->next;
    return v;
}

/* Records and classifies a verdict when the first host writes it. */
static struct verdict *add_verdict(struct measure *m, uint32_t writer,
                                   struct measured_host *subject, uint64_t incarnation,
                                   kith_time now_us)
{
    struct verdict *v = mem_alloc(sizeof(*v));
    kith_time resumed = subject->resumed_us < 0 ? -1 : now_us - subject->resumed_us;
    *v = (struct verdict){.next = subject->verdicts, .incarnation = incarnation};
    v->about = (struct measure_false_verdict){
        .subject = subject->index, .writer = writer, .at_us = now_us, .resumed_us = resumed};
    v->is_false = subject->running && !subject->paused && !is_impaired(m, subject->index) &&
                  (is_impaired(m, writer) || !net_is_partitioned(m->net, writer, subject->index));
    subject->verdicts = v;
    m->verdicts++;
    m->false_late_n += v->is_false && (resumed < 0 || resumed >= KITH_SEC);
    m->false_n += v->is_false;
    return v;
}

void measure_on_partition(struct measure *m, kith_time now_us)
{
    m->partitioned = true;
    m->partition_us = now_us;
    m->split_us = 0;
}

void measure_on_heal(struct measure *m)
{
    for (uint32_t i = 0; m->partitioned && i < m->hosts_n; i++) {
        for (uint32_t k = 0; k < m->hosts_n; k++) {
            if (i == k || !m->hosts[i].running || !m->hosts[k].running ||
                !net_is_partitioned(m->net, i, k))
                continue;
            m->split_pairs++;
            m->split_unseen += considers_alive(m, i, k);
        }
    }
}

static void record_declared_dead(struct measure *m, uint32_t observer,
                                 struct measured_host *subject, uint64_t incarnation,
                                 kith_time now_us)
{
    uint8_t *flaps = &m->flaps[(size_t)observer * m->hosts_n + subject->index];
    if (subject->running && !is_impaired(m, observer) && *flaps < UINT8_MAX)
        (*flaps)++;
    if (m->partitioned && net_is_partitioned(m->net, observer, subject->index))
        m->split_us = now_us - m->partition_us;
    if (subject->death && !subject->death->known[observer])
        subject->death->known[observer] = elapsed_plus_one(subject->death->at_us, now_us);
    struct verdict *v = find_verdict(subject, incarnation);
    if (!v) {
        add_verdict(m, observer, subject, incarnation, now_us);
    } else if (v->is_false && observer != v->about.writer && !is_impaired(m, observer)) {
        v->about.holders++;
        m->false_accepted++;
    }
}

/* Returns the host that a row of table member or verdict refers to. The key ends with its id. */
static struct measured_host *subject_of(struct measure *m, struct bytes storage_key)
{
    struct measured_host key;
    if (storage_key.len < sizeof(key.node.b))
        return NULL;
    memcpy(key.node.b, storage_key.data + storage_key.len - sizeof(key.node.b), sizeof(key.node.b));
    return TREE_FIND(host_tree, &m->nodes, &key);
}

static uint64_t incarnation_of(struct bytes record)
{
    struct record r;
    struct wire_error err;
    struct arena mem = {0};
    uint64_t ret = record_decode(&r, record, &mem, &err) == 0 ? r.version.major : 0;
    arena_deinit(&mem);
    return ret;
}

static void observe_member_row(struct measure *m, uint32_t host, const struct store_write *w,
                               const struct members *members, kith_time now_us)
{
    struct measured_host *subject = subject_of(m, w->key);
    if (!subject || subject->index == host)
        return;
    const struct member *other = members_get(members, &subject->node);
    bool alive = other && other->state == MEMBER_STATE_ALIVE,
         before = considers_alive(m, host, subject->index);
    set_view(m, host, subject->index, alive ? clamp_incarnation(other->incarnation) : 0);
    if (before && !alive && w->key.data[0] == TABLE_ID_VERDICT)
        record_declared_dead(m, host, subject, incarnation_of(w->value), now_us);
}

void measure_on_member_state(struct measure *m, uint32_t host, uint32_t subject, bool alive,
                             uint64_t incarnation, kith_time now_us)
{
    if (alive == considers_alive(m, host, subject))
        return;
    set_view(m, host, subject, alive ? clamp_incarnation(incarnation) : 0);
    if (!alive)
        record_declared_dead(m, host, &m->hosts[subject], incarnation, now_us);
    stop_view_timers(m, now_us);
}

/* ---- placements ---- */

void measure_on_apply(struct measure *m, kith_time now_us)
{
    if (!m->placed) {
        m->placed = spread_new(m->hosts_n);
        m->healthy = spread_new(m->hosts_n);
    }
    m->applied_us = now_us;
}

static void observe_instance_row(struct measure *m, uint32_t host, struct bytes stored,
                                 uint64_t token)
{
    struct record r;
    struct instance_row row;
    struct wire_error err;
    struct arena mem = {0};
    struct buf slot = {0};

    if (stored.len && record_decode(&r, stored, &mem, &err) == 0 && r.value.len &&
        instance_row_decode(&row, r.value, &mem, &err) == 0 &&
        row.state == INSTANCE_STATE_RUNNING) {
        buf_append(&slot, row.service.b, sizeof(row.service.b));
        buf_append(&slot, row.slot.data, row.slot.len);
        spread_on_write(m->healthy, host, buf_bytes(&slot), token);
    }
    buf_deinit(&slot);
    arena_deinit(&mem);
}

/* Call when the batch is handed to the host's disk. */
static void observe_slots(struct measure *m, uint32_t host, const struct effect_store *batch)
{
    for (uint32_t k = 0; m->placed && k < batch->writes_n; k++) {
        const struct store_write *w = &batch->writes[k];

        if (w->local)
            continue;
        if (w->key.data[0] == TABLE_ID_PLACEMENT)
            spread_on_write(m->placed, host, w->key, batch->token);
        else if (w->key.data[0] == TABLE_ID_INSTANCE)
            observe_instance_row(m, host, w->value, batch->token);
    }
}

void measure_on_stored(struct measure *m, uint32_t host, uint64_t token, kith_time now_us)
{
    if (!m->placed)
        return;
    spread_on_stored(m->placed, host, token, now_us);
    spread_on_stored(m->healthy, host, token, now_us);
}

/* ---- changes ---- */

void measure_track_write(struct measure *m, uint32_t host, struct bytes storage_key,
                         kith_time now_us)
{
    struct tracked_write *w = mem_alloc(sizeof(*w) + m->hosts_n * sizeof(w->arrived[0]));
    w->host = host;
    w->at_us = now_us;
    w->key = bytes_of(mem_copy(storage_key.data, storage_key.len), storage_key.len);
    w->copies = mem_alloc(m->hosts_n * sizeof(*w->copies));
    w->next = m->writes;
    m->writes = w;
}

static void observe_tracked_write(struct measure *m, uint32_t host,
                                  const struct store_write *stored, kith_time now_us)
{
    for (struct tracked_write *w = m->writes; w; w = w->next) {
        if (w->arrived[host] || !bytes_equal(w->key, stored->key))
            continue;
        w->arrived[host] = elapsed_plus_one(w->at_us, now_us);
        if (w->record.len == 0)
            w->record =
                bytes_of(mem_copy(stored->value.data, stored->value.len), stored->value.len);
    }
}

void measure_on_step(struct measure *m, uint32_t host, const struct effects *effects,
                     const struct members *members, kith_time now_us)
{
    for (size_t i = 0; i < effects->count; i++) {
        const struct effect *e = &effects->items[i];
        if (e->kind == EFFECT_STORE)
            observe_slots(m, host, &e->store);
        for (uint32_t k = 0; e->kind == EFFECT_STORE && k < e->store.writes_n; k++) {
            const struct store_write *w = &e->store.writes[k];
            if (w->local)
                continue;
            if (w->key.data[0] == TABLE_ID_MEMBER || w->key.data[0] == TABLE_ID_VERDICT)
                observe_member_row(m, host, w, members, now_us);
            if (m->writes)
                observe_tracked_write(m, host, w, now_us);
        }
    }
    if (m->wrong_views == 0)
        stop_view_timers(m, now_us);
}

static bool contains_bytes(struct bytes all, struct bytes part)
{
    const uint8_t *at = all.data;
    while ((size_t)(all.data + all.len - at) >= part.len) {
        size_t left = (size_t)(all.data + all.len - at) - part.len + 1;
        at = memchr(at, part.data[0], left);
        if (!at)
            return false;
        if (memcmp(at, part.data, part.len) == 0)
            return true;
        at++;
    }
    return false;
}

void measure_on_receive(struct measure *m, uint32_t host, struct bytes frame, kith_time now_us)
{
    for (struct tracked_write *w = m->writes; w; w = w->next) {
        if (w->record.len > 0 && now_us - w->at_us < MEASURE_COPIES_FOR &&
            contains_bytes(frame, w->record))
            w->copies[host]++;
    }
}

/* ---- traffic ---- */

/* Reads a frame's lane and kind at the offsets that this version's encoder uses (proto/envelope.toml). */
static bool skim_envelope(struct bytes frame, unsigned *lane, unsigned *kind)
{
    const size_t at = 1 + 1 + 3 * 18 + 1 + 1; /* array, format, three ULIDs, protocol range */
    const uint8_t *b = frame.data;
    if (frame.len < at + 4 || (b[0] & 0xf0) != 0x90 || b[2] != 0xc4)
        return false;
    *lane = b[at];
    *kind = b[at + 1] == 0xcc   ? b[at + 2]
            : b[at + 1] == 0xcd ? (unsigned)b[at + 2] << 8 | b[at + 3]
                                : b[at + 1];
    return *lane < MEASURE_LANES && *kind < MEASURE_KINDS;
}

/* Records the time of the first failure report (a `probe_miss` message) after a death. */
static void observe_failure_report(struct measure *m, struct bytes frame, kith_time now_us)
{
    struct measured_host key;
    struct frame f;
    struct probe_miss miss;
    struct arena mem = {0};
    struct wire_error err;
    bool reported = frame_unpack(&f, frame, &(struct ulid){{0}}, &err) == 0 &&
                    probe_miss_decode(&miss, f.payload, &mem, &err) == 0 && miss.missing;
    arena_deinit(&mem);
    if (!reported)
        return;
    key.node = miss.target;
    const struct measured_host *subject = TREE_FIND(host_tree, &m->nodes, &key);
    if (subject && subject->death && subject->death->suspected == 0)
        subject->death->suspected = elapsed_plus_one(subject->death->at_us, now_us);
}

static void record_peak_connections(struct measured_host *h)
{
    h->connections_max = h->connections;
    memcpy(h->open_max, h->open, sizeof(h->open));
}

/* Starts counting. Connections that were closed earlier do not count towards the maximum. */
static void start_counting(struct measure *m)
{
    m->counting = true;
    for (uint32_t i = 0; i < m->hosts_n; i++)
        record_peak_connections(&m->hosts[i]);
}

void measure_on_send(struct measure *m, uint32_t from, uint32_t to, struct bytes frame,
                     kith_time now_us)
{
    struct measured_host *h = &m->hosts[from];
    unsigned lane = 0, kind = 0;
    (void)to;
    if (now_us < m->from_us)
        return;
    if (!m->counting)
        start_counting(m);
    if (!skim_envelope(frame, &lane, &kind))
        lane = kind = 0;
    if (kind == WIRE_PROBE_MISS && m->deaths)
        observe_failure_report(m, frame, now_us);
    h->bytes += frame.len;
    h->frames++;
    h->lane_bytes[lane] += frame.len;
    h->load_bytes += kind == WIRE_LOAD_BATCH ? frame.len : 0;
    h->kind_bytes[kind] += frame.len;
    m->kind_frames[kind]++;
}

static void count_connection(struct measured_host *h, enum net_role role, bool incoming, bool up)
{
    h->connections += up ? 1 : (uint32_t)-1;
    h->open[role][incoming] = (uint16_t)(h->open[role][incoming] + (up ? 1 : -1));
    if (h->connections > h->connections_max)
        record_peak_connections(h);
}

void measure_on_connection(struct measure *m, uint32_t from, uint32_t to, enum net_role role,
                           bool up)
{
    count_connection(&m->hosts[from], role, /* incoming= */ false, up);
    count_connection(&m->hosts[to], role, /* incoming= */ true, up);
}

/* ---- load reports of the endpoints that are needed here ---- */

static void count_age(struct age_histogram *a, const struct load_value *v, kith_time own_us)
{
    kith_time tenths = (own_us - v->measured_us) / LOADS_TENTH;
    a->counts[tenths < MEASURE_AGES - 1 ? tenths : MEASURE_AGES - 1]++;
}

static bool is_named(const struct state *state, const struct ulid *id, struct bytes name,
                     struct arena *mem)
{
    struct service_row service;
    struct wire_error err;
    const struct row *row = state_get(state, TABLE_ID_SERVICE, ulid_bytes(id));
    return row && service_row_decode(&service, row->value, mem, &err) == 0 &&
           bytes_equal(service.name, name);
}

static void sample_endpoints(struct measure *m, const struct loads *loads,
                             const struct state *state, struct bytes service, kith_time own_us,
                             struct arena *mem)
{
    const struct row *row = state_first(state, TABLE_ID_INSTANCE, (struct bytes){0});
    for (; row; row = state_next(state, row, (struct bytes){0})) {
        struct instance_row i;
        struct wire_error err;
        struct load_value v;
        struct ulid node, id;
        if (instance_row_decode(&i, row->value, mem, &err) != 0 ||
            i.state != INSTANCE_STATE_RUNNING || !is_named(state, &i.service, service, mem))
            continue;
        memcpy(node.b, row->key.data, sizeof(node.b));
        memcpy(id.b, row->key.data + sizeof(node.b), sizeof(id.b));
        if (loads_get_endpoint(loads, &node, &id, own_us, &v))
            count_age(&m->needed_ages, &v, own_us);
        else
            m->needed_ages.missing++;
    }
}

static void sample_dependencies(struct measure *m, const struct measured_host *h,
                                const struct loads *loads, const struct state *state,
                                kith_time own_us)
{
    static const char prefix[] = "load/";
    const size_t len = sizeof(prefix) - 1;
    struct arena mem = {0};
    struct interest_row wants;
    struct wire_error err;
    const struct row *row = state_get(state, TABLE_ID_INTEREST, ulid_bytes(&h->node));
    if (row && interest_row_decode(&wants, row->value, &mem, &err) == 0) {
        for (uint32_t i = 0; i < wants.patterns_n; i++) {
            struct bytes p = wants.patterns[i];
            if (p.len > len && memcmp(p.data, prefix, len) == 0)
                sample_endpoints(m, loads, state, bytes_of(p.data + len, p.len - len), own_us,
                                 &mem);
        }
    }
    arena_deinit(&mem);
}

/* ---- load reports of hosts ---- */

void measure_sample_loads(struct measure *m, uint32_t host, const struct loads *loads,
                          const struct state *state, kith_time now_us, kith_time own_us)
{
    struct measured_host *h = &m->hosts[host];
    if (now_us < m->from_us || now_us < h->next_sample_us)
        return;
    h->next_sample_us = now_us + MEASURE_LOADS_EVERY;
    uint32_t stride = 1 + (m->hosts_n - 1) / MEASURE_LOADS_MAX;
    for (uint32_t i = host % stride; i < m->hosts_n; i += stride) {
        struct load_value v;
        if (i == host || !m->hosts[i].running || m->hosts[i].running_since_us > m->from_us)
            continue;
        if (loads_get_host(loads, &m->hosts[i].node, own_us, &v))
            count_age(&m->load_ages, &v, own_us);
        else
            m->load_ages.missing++;
    }
    sample_dependencies(m, h, loads, state, own_us);
}
