#include "pool_disks.h"
#include "volume_disks.h"
#include "world.h"

#include "lib/base/mem.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

/* Starts, stops and network partitions. */

const struct ulid world_cluster = {.b = {1, 2, 3}};

/* -- members -- */

static void write_member(struct node *n, bool left, kith_time back_us)
{
    struct member_addr addr = {.role = ADDR_ROLE_BULK, .uri = bytes_str(n->bulk)};
    struct pair tags[3];
    uint32_t tags_n = 0;

    if (n->cost)
        tags[tags_n++] = (struct pair){bytes_str("cost"), bytes_str(n->cost)};
    if (n->carries)
        tags[tags_n++] = (struct pair){bytes_str("messages"), bytes_str("on")};
    if (n->doors)
        tags[tags_n++] = (struct pair){bytes_str("messages-doors"), bytes_str(n->doors)};
    struct member_row row = {
        .tags = tags,
        .tags_n = tags_n,
        .feature_level = FEATURE_LEVEL - n->older,
        .name = bytes_str(n->name),
        .addrs = &addr,
        .addrs_n = 1,
        .boot = {.b = {(uint8_t)n->incarnation, 1}},
        .started_ms = (int64_t)n->boots,
        .left = left,
        .resigns = n->resigns,
        .store_id = n->store,
        .kernel_boot = n->kernel,
        .can_reboot = n->kernel != 0,
        .reboot_required = n->needs_reboot,
        .shutdown_ms = left || back_us > 0 ? n->world->now_us / KITH_MS : 0,
        .return_within_ms = (uint32_t)(back_us / KITH_MS),
        .capacity = n->capacity,
        .allocatable = n->claims,
        .host = bytes_str(n->host),
    };
    struct buf value = {0};

    member_row_encode(&value, &row);
    assert_int_equal(
        state_put(n->state, TABLE_ID_MEMBER, ulid_bytes(&n->id), buf_bytes(&value), 0, 0), 0);
    buf_deinit(&value);
}

static void load_disk(struct node *n, struct event_start *start, struct arena *mem)
{
    struct local_row *locals = arena_array(mem, n->disk_n, sizeof(*locals));
    struct bytes all = {0};

    for (size_t k = 0; k < n->disk_n; k++) {
        if (n->disk[k].local)
            locals[start->local_rows_n++] =
                (struct local_row){.name = n->disk[k].key, .value = n->disk[k].value};
        else
            assert_int_equal(state_load(n->state, n->disk[k].value), 0);
    }
    start->local_rows = locals;
    static const enum table_id tables[] = {TABLE_ID_MEMBER, TABLE_ID_VERDICT};

    for (size_t k = 0; k < 2; k++) {
        for (const struct row *row = state_first(n->state, tables[k], all); row;
             row = state_next(n->state, row, all)) {
            struct member before;

            (void)members_apply_row(n->members, row, n->world->now_us, &before);
        }
    }
    members_finish_load(n->members, n->world->now_us);
}

static void load_processes(struct node *n, struct event_start *start, struct arena *mem)
{
    uint32_t count = 0;

    for (struct process *p = n->processes; p; p = p->next)
        count++;
    struct found_instance *found = arena_array(mem, count, sizeof(*found));

    for (struct process *p = n->processes; p; p = p->next)
        found[start->found_n++] = (struct found_instance){
            .instance = p->instance,
            .running = p->running,
            .pid = p->running ? p->pid : 0,
            .exit_status = p->exit_status,
            .lease_expired = !p->running && p->lease.lapsed,
            .lease_freezes = p->lease.freezes,
            .started_ms = p->started_ms,
            .ports = p->ports,
            .ports_n = p->ports_n,
        };
    start->found = found;
}

static void boot(struct node *n)
{
    struct arena mem = {0};
    struct bytes own = bytes_str(n->bind[0] ? n->bind : n->host);
    struct event_start start = {
        .cluster = world_cluster,
        .node = n->id,
        .name = bytes_str(n->name),
        .host = bytes_str(n->host),
        .bind = bytes_str(n->bind),
        .interfaces = &own,
        .interfaces_n = 1,
        .capacity = n->capacity,
        .allocatable = n->claims,
        .port_low = 20000,
        .port_high = 20009,
        .network_range = n->world->range,
        .kernel_boot = n->kernel,
        .lookups = true,
        .history = n->index != 2,
        .sign_secret = {(uint8_t)(n->index + 1)},
    };
    struct state_config config = {
        .cluster = world_cluster, .self = n->id, .incarnation = ++n->incarnation};

    n->up = true;
    n->dark = n->resigns = false;
    n->boots++;
    n->state = state_new(&config);
    n->members = members_new();
    n->control = control_new(n->members);
    n->journal = journal_new();
    rng_seed(&n->rng, n->index * 1000 + n->incarnation);
    n->post = (struct post){.cluster = world_cluster, .self = n->id, .boot = {.b = {9}}};
    struct turn t = world_begin(n);

    load_disk(n, &start, &mem);
    load_processes(n, &start, &mem);
    write_member(n, /* left= */ false, /* back_us= */ 0);
    world_send(n); /* others hear that it is there before they hear what it has */
    t = world_begin(n);
    control_start(n->control, &t, &start);
    if (!n->world->repairs)
        control_on_caught_up(n->control);
    world_finish(n, &t);
    arena_deinit(&mem);
}

static void halt(struct node *n)
{
    n->up = false;
    control_free(n->control);
    members_free(n->members);
    state_free(n->state);
    journal_free(n->journal);
    effects_deinit(&n->out);
    n->out = (struct effects){0};
    n->control = NULL;
}

void world_join(struct world *w)
{
    unsigned k = w->nodes_n++;
    struct node *n = &w->nodes[k];

    assert_true(k < WORLD_NODES_MAX);
    *n = (struct node){.world = w, .index = k, .id = {.b = {0, 1, (uint8_t)k, (uint8_t)(k + 1)}}};
    snprintf(n->name, sizeof(n->name), "%c", (char)('a' + k));
    snprintf(n->host, sizeof(n->host), "127.0.0.%u", k + 1);
    snprintf(n->bulk, sizeof(n->bulk), "tcp://127.0.0.%u:5488", k + 1);
    n->capacity = (struct resources){.cpu_millis = 2000, .memory_bytes = 1000};
    boot(n);
    world_heal(w, k, k);
}

struct world *world_new(unsigned nodes)
{
    struct world *w = mem_alloc(sizeof(*w));

    w->now_us = 1700000000 * KITH_SEC;
    w->data_dirs = sim_data_dirs_new();
    w->volumes = volume_disks_new();
    while (w->nodes_n < nodes)
        world_join(w);
    world_run(w, 2 * KITH_SEC); /* beyond the holds after a start */
    return w;
}

void world_free(struct world *w)
{
    arena_deinit(&w->says);
    arena_deinit(&w->kept);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        struct node *n = &w->nodes[k];

        if (n->up)
            halt(n);
        shell_free(n);
        for (size_t j = 0; j < n->disk_n; j++) {
            world_drop(n->disk[j].key);
            world_drop(n->disk[j].value);
        }
        mem_free(n->disk);
        buf_deinit(&n->missed);
    }
    for (size_t k = 0; k < w->pending_n; k++)
        world_drop(w->pending[k].payload);
    for (size_t k = 0; k < w->pushed_n; k++)
        world_drop(w->pushed[k]);
    mem_free(w->pending);
    mem_free(w->pushed);
    buf_deinit(&w->log);
    buf_deinit(&w->reply);
    sim_data_dirs_free(w->data_dirs);
    volume_disks_free(w->volumes);
    pool_disks_free(w->pools);
    mem_free(w);
}

static void accuse(struct world *w, unsigned about, unsigned by, bool forgotten)
{
    struct node *n = &w->nodes[by];
    struct verdict_row row = {
        .observers = &n->id, .observers_n = 1, .reason = bytes_str("test"), .forgotten = forgotten};
    struct buf value = {0};
    struct turn t = world_begin(n);

    verdict_row_encode(&value, &row);
    assert_int_equal(state_put(n->state, TABLE_ID_VERDICT, ulid_bytes(&w->nodes[about].id),
                               buf_bytes(&value), w->nodes[about].incarnation, 0),
                     0);
    buf_deinit(&value);
    world_finish(n, &t);
}

void world_dead(struct world *w, unsigned about, unsigned by)
{
    accuse(w, about, by, /* forgotten= */ false);
}

void world_forget(struct world *w, unsigned about, unsigned by)
{
    accuse(w, about, by, /* forgotten= */ true);
}

void world_revive(struct world *w, unsigned node)
{
    struct node *n = &w->nodes[node];
    struct turn t = world_begin(n);

    state_set_incarnation(n->state, ++n->incarnation);
    write_member(n, /* left= */ false, /* back_us= */ 0);
    world_finish(n, &t);
}

void world_crash(struct world *w, unsigned node)
{
    halt(&w->nodes[node]);
}

void world_kill(struct world *w, unsigned node)
{
    world_crash(w, node);
    shell_free(&w->nodes[node]);
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (w->nodes[k].up && !w->nodes[k].cut_from[node]) {
            world_dead(w, node, k);
            return;
        }
    }
}

void world_darken(struct world *w, unsigned node)
{
    w->nodes[node].dark = true;
    shell_free(&w->nodes[node]);
}

void world_power_off(struct world *w, unsigned node)
{
    w->nodes[node].dark = true;
    world_kill(w, node);
}

/* Everything that was ever said reaches the node: what anti-entropy is for. */
void world_heal(struct world *w, unsigned a, unsigned b)
{
    unsigned both[] = {a, b};

    w->nodes[a].cut_from[b] = w->nodes[b].cut_from[a] = false;
    for (unsigned j = 0; j < 2 && !w->repairs; j++) {
        for (size_t k = 0; k < w->pushed_n; k++)
            world_send_rows(&w->nodes[both[j]], &w->nodes[both[j]], w->pushed[k]);
    }
}

void world_restart(struct world *w, unsigned node)
{
    if (w->nodes[node].up)
        halt(&w->nodes[node]);
    boot(&w->nodes[node]);
    world_heal(w, node, node);
}

void world_restart_empty(struct world *w, unsigned node)
{
    shell_free(&w->nodes[node]);
    world_restart(w, node);
}

void world_downgrade(struct world *w, unsigned node, uint32_t level)
{
    world_crash(w, node);
    w->nodes[node].older = FEATURE_LEVEL - level;
    world_restart(w, node);
    world_pass(w, KITH_SEC);
}

void world_cut(struct world *w, unsigned a, unsigned b)
{
    w->nodes[a].cut_from[b] = w->nodes[b].cut_from[a] = true;
    world_dead(w, a, b);
    world_dead(w, b, a);
}

void world_isolate(struct world *w, unsigned node)
{
    unsigned other = node ? 0 : 1;

    for (unsigned k = 0; k < w->nodes_n; k++)
        w->nodes[node].cut_from[k] = w->nodes[k].cut_from[node] = k != node;
    for (unsigned k = 0; k < w->nodes_n; k++) {
        if (k != node && w->nodes[k].up)
            world_dead(w, k, node);
    }
    world_dead(w, node, other);
}

void world_split(struct world *w, unsigned first)
{
    for (unsigned a = 0; a < first; a++) {
        for (unsigned b = first; b < w->nodes_n; b++)
            w->nodes[a].cut_from[b] = w->nodes[b].cut_from[a] = true;
    }
    for (unsigned k = 0; k < w->nodes_n; k++)
        world_dead(w, k, k < first ? first : 0);
}

void world_leave(struct world *w, unsigned node)
{
    struct node *n = &w->nodes[node];
    struct turn t = world_begin(n);

    n->resigns = true;
    write_member(n, /* left= */ false, /* back_us= */ 0);
    world_finish(n, &t);
    world_shut_down(w, node);
}

void world_shut_down(struct world *w, unsigned node)
{
    struct node *n = &w->nodes[node];
    struct turn t = world_begin(n);

    control_leave(n->control, &t);
    world_finish(n, &t);
    world_until(w, control_is_idle(n->control), KITH_MIN);
    t = world_begin(n);
    write_member(n, /* left= */ true, /* back_us= */ 0);
    world_finish(n, &t);
    world_run(w, 2 * LATENCY);
    halt(n);
}

void world_pause(struct world *w, unsigned node, kith_time back_us)
{
    struct node *n = &w->nodes[node];
    struct turn t = world_begin(n);

    kith_time until_us = w->now_us + control_prepare_restart(n->control, back_us);

    if (w->now_us < until_us) {
        world_finish(n, &t);
        while (w->now_us < until_us && !control_is_idle(n->control))
            world_pass(w, LATENCY);
        t = world_begin(n);
    }
    write_member(n, /* left= */ false, back_us);
    world_finish(n, &t);
    world_pass(w, 2 * LATENCY);
    halt(n);
}
