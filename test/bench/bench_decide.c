/*
 * bench-decide HOSTS INSTANCES DECISIONS
 *
 * Runs the placement code of a service's coordinator without disk or network. It places INSTANCES instances. Then hosts
 * refuse an instance DECISIONS times, and each must be placed elsewhere immediately. Prints instances per second, and
 * the p50 and p99 of one such decision in us.
 */
#include "core/control/control_internal.h"
#include "core/state/journal.h"
#include "merge_rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define STEP      (10 * KITH_MS)
#define HOSTS_MAX 4096

static const struct ulid cluster = {.b = {1}};

struct machine {
    kith_time now_us;
    struct state *state;
    struct members *members;
    struct control *control;
    struct journal *journal;
    struct rng rng;
    struct ulid_source ulids;
    struct post post;
    struct effects out;
    struct state *writers[HOSTS_MAX]; /* the first is its own */
};

static struct ulid host_id(uint32_t k)
{
    struct ulid id = {.b = {0, 1, (uint8_t)(k >> 8), (uint8_t)k}};
    uint64_t rest = (k + 1) * UINT64_C(0x9e3779b97f4a7c15); /* as evenly as random ones */

    memcpy(id.b + 8, &rest, sizeof(rest));
    return id;
}

static uint32_t host_number(const struct ulid *id)
{
    return (uint32_t)id->b[2] << 8 | id->b[3];
}

static int64_t clock_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * 1000000000 + t.tv_nsec;
}

static struct turn turn_of(struct machine *m)
{
    effects_reset(&m->out);
    state_begin_step(m->state, m->now_us, 0);
    return (struct turn){.now_us = m->now_us,
                         .wall_us = m->now_us,
                         .boot_us = m->now_us,
                         .rng = &m->rng,
                         .ulids = &m->ulids,
                         .state = m->state,
                         .journal = m->journal,
                         .out = &m->out,
                         .post = &m->post};
}

/* Everything that follows from what has changed. */
static void settle(struct machine *m)
{
    struct turn t = turn_of(m);
    const struct row *const *rows;

    do {
        size_t count = state_take_changes(m->state, &rows);

        for (size_t k = 0; k < count; k++) {
            struct member before;
            bool changed = members_apply_row(m->members, rows[k], t.wall_us, &before);

            control_on_row(m->control, &t, rows[k], changed ? &before : NULL);
        }
    } while (control_reconcile(m->control, &t));
}

/* As a host wrote it, from which it comes. */
static void put(struct machine *m, uint32_t host, enum table_id table, struct bytes key,
                struct buf *value)
{
    struct state *writer = m->writers[host];
    struct buf rows = {0};
    bool ok;

    state_begin_step(writer, m->now_us, 0);
    int refused =
        state_put(writer, table, key, buf_bytes(value), /* major= */ 0, /* expires_ms= */ 0);

    if (refused || (host && (!state_take_push(writer, &rows) ||
                             state_merge_rows(m->state, buf_bytes(&rows), &ok) != 1))) {
        fputs("bench-decide: a row was refused\n", stderr);
        exit(1);
    }
    buf_deinit(&rows);
    buf_deinit(value);
}

static void add_host(struct machine *m, uint32_t k)
{
    struct ulid id = host_id(k);
    char name[16];
    struct buf value = {0};

    snprintf(name, sizeof(name), "h%u", k);
    member_row_encode(&value, &(struct member_row){
                                  .name = bytes_str(name),
                                  .feature_level = FEATURE_LEVEL,
                                  .host = bytes_str(name),
                                  .capacity = {.cpu_millis = 16000, .memory_bytes = 64ull << 30}});
    put(m, k, TABLE_ID_MEMBER, ulid_bytes(&id), &value);
}

/* A service that this peer places: of many ids one falls to it. */
static struct ulid pick_service(const struct machine *m)
{
    struct ulid id = {.b = {0, 2}};

    for (uint32_t k = 0; k < 1000000 && !coordinator_is_self(&m->control->context.catalog, &id);
         k++)
        memcpy(id.b + 8, &k, sizeof(k));
    return id;
}

static void add_service(struct machine *m, const struct ulid *id, uint32_t count)
{
    struct ulid key[2] = {*id, {.b = {0, 3}}};
    struct bytes argv = bytes_str("/usr/bin/example"), name = bytes_str("web");
    struct port_spec port = {.name = bytes_str("main")};
    struct buf value = {0};

    spec_row_encode(&value, &(struct spec_row){.spec = {.name = name,
                                                        .count = count,
                                                        .argv = &argv,
                                                        .argv_n = 1,
                                                        .ports = &port,
                                                        .ports_n = 1,
                                                        .resources = {.cpu_millis = 100}}});
    put(m, 0, TABLE_ID_SPEC, bytes_of(key, sizeof(key)), &value);
    name_row_encode(&value, &(struct name_row){.service = *id});
    put(m, 0, TABLE_ID_NAME, name, &value);
    service_row_encode(
        &value, &(struct service_row){.name = name, .spec = key[1], .desired = DESIRED_RUNNING});
    put(m, 0, TABLE_ID_SERVICE, ulid_bytes(id), &value);
}

/* What the host of a slot says of it. */
static void say(struct machine *m, const struct ulid *service, const struct slot *slot,
                enum instance_state state)
{
    const struct service *s = catalog_get(&m->control->context.catalog, service);
    const struct placement *p = catalog_placement(s, slot);
    struct buf key = {0}, value = {0};

    instance_key_put(&key, &p->row.node, &p->row.instance);
    instance_row_encode(&value, &(struct instance_row){.service = *service,
                                                       .slot = slot_bytes(slot),
                                                       .spec = s->row.spec,
                                                       .state = state,
                                                       .started_ms = 1});
    put(m, host_number(&p->row.node), TABLE_ID_INSTANCE, buf_bytes(&key), &value);
    buf_deinit(&key);
}

static int by_time(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

static void start(struct machine *m, uint32_t hosts)
{
    struct ulid self = host_id(0);
    struct event_start event = {
        .node = self, .name = bytes_str("h0"), .port_low = 20000, .port_high = 29999};

    m->now_us = 1700000000 * KITH_SEC;
    for (uint32_t k = 0; k < hosts; k++)
        m->writers[k] = state_new(
            &(struct state_config){.cluster = cluster, .self = host_id(k), .incarnation = 1});
    m->state = m->writers[0];
    m->members = members_new();
    m->control = control_new(m->members);
    m->journal = journal_new();
    rng_seed(&m->rng, 1);
    struct turn t = turn_of(m);

    control_start(m->control, &t, &event);
    for (uint32_t k = 0; k < hosts; k++)
        add_host(m, k);
    settle(m);
    for (uint32_t k = 0; k < 1000; k++) { /* beyond the holds after a start */
        m->now_us += STEP;
        settle(m);
    }
}

int main(int argc, char **argv)
{
    static struct machine m;

    if (argc != 4 || strtoul(argv[1], NULL, 10) > HOSTS_MAX) {
        fputs("usage: bench-decide HOSTS INSTANCES DECISIONS\n", stderr);
        return 2;
    }
    uint32_t hosts = (uint32_t)strtoul(argv[1], NULL, 10);
    uint32_t wanted = (uint32_t)strtoul(argv[2], NULL, 10);
    uint32_t decisions = (uint32_t)strtoul(argv[3], NULL, 10);
    const uint64_t *written;

    start(&m, hosts);
    written = &m.control->context.counters.placements_written;
    struct ulid service = pick_service(&m);

    add_service(&m, &service, wanted);
    int64_t begin_ns = clock_ns();

    for (uint32_t k = 0; k < 10000 && *written < wanted; k++) {
        m.now_us += KITH_MS;
        settle(&m);
    }
    double all_s = (double)(clock_ns() - begin_ns) / 1e9;

    for (uint32_t k = 0; k < wanted; k++) {
        struct slot slot = slot_ordinal(k);

        say(&m, &service, &slot, INSTANCE_STATE_RUNNING);
    }
    settle(&m);
    int64_t *took_ns = calloc(decisions + 1, sizeof(*took_ns));

    for (uint32_t k = 0; took_ns && k < decisions; k++) {
        struct slot slot = slot_ordinal((uint32_t)rng_below(&m.rng, wanted));
        uint64_t before = *written;

        m.now_us += STEP;
        say(&m, &service, &slot, INSTANCE_STATE_REFUSED);
        begin_ns = clock_ns();
        settle(&m);
        took_ns[k] = clock_ns() - begin_ns;
        say(&m, &service, &slot, INSTANCE_STATE_RUNNING);
        if (*written != before + 1) {
            fputs("bench-decide: a refused instance got no other host\n", stderr);
            return 1;
        }
    }
    qsort(took_ns, decisions, sizeof(*took_ns), by_time);
    printf("%.0f %.1f %.1f\n", (double)wanted / all_s, (double)took_ns[decisions / 2] / 1e3,
           (double)took_ns[decisions * 99 / 100] / 1e3);
    free(took_ns);
    control_free(m.control);
    members_free(m.members);
    for (uint32_t k = 0; k < hosts; k++)
        state_free(m.writers[k]);
    journal_free(m.journal);
    effects_deinit(&m.out);
    return 0;
}
