/*
 * Every write to a shipped file is current, or saved and reported. The simulated hosts have real directories, and use
 * the daemon's code for copies and lineages. Only the containers and rsync are mocked.
 */
#include "core/control/host/file_watch.h"

#include "../stacks/shop.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/host.h"
#include "daemon/transfer/file_check.h"
#include "lib/base/volume_names.h"
#include "lib/os/file.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/writable_files.h"

#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define HOSTS      3
#define STEPS      12
#define SEEDS      8
#define STARTS_MAX 256
#define SHIPPED    "shipped\n"
#define APP        "shop-app"

static struct story {
    struct world *w;
    struct rng rng;
    char root[32];
    unsigned version, file_version, writes;
    bool disposable;
    uint32_t cpu_millis;
    struct {
        struct ulid instance;
        int fd;
    } mounts[STARTS_MAX];
    unsigned mounts_n;
} s;

static bool skips_check_at_exit; /* the planted fault */

#define FORMAT(...) arena_printf(&s.w->kept, __VA_ARGS__)

/* ---- disks ---- */

static const char *disk_of(unsigned host)
{
    return FORMAT("%s/%u", s.root, host);
}

static const char *slot_of(unsigned host)
{
    return FORMAT("%s/data/app/0", disk_of(host));
}

static const char *make_dirs(const char *path)
{
    for (const char *end = path; end;) {
        end = strchr(end + 1, '/');
        (void)mkdir(end ? FORMAT("%.*s", (int)(end - path), path) : path, 0700);
    }
    return path;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

static void remove_tree(const char *path)
{
    (void)nftw(path, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

/* Returns a list that ends with NULL. */
static const char **find_paths(const char *pattern)
{
    glob_t found = {0};

    (void)glob(pattern, 0, NULL, &found);
    const char **paths = arena_array(&s.w->kept, found.gl_pathc + 1, sizeof(*paths));

    for (size_t k = 0; k < found.gl_pathc; k++)
        paths[k] = FORMAT("%s", found.gl_pathv[k]);
    globfree(&found);
    return paths;
}

static const char *read_text(const char *path)
{
    struct buf contents = {0};

    (void)file_read(&contents, path, 4096);
    const char *text = FORMAT("%s", buf_cstr(&contents));

    buf_deinit(&contents);
    return text;
}

static void store_blob(unsigned host, struct bytes digest)
{
    char archive[1024] = BLOB_SINGLE_FILE;
    const char *dir =
        FORMAT("%s/data/" BLOBS_SERVICE "/" BYTES_FMT, disk_of(host), BYTES_ARG(digest));

    snprintf(archive + 124, 12, "%o", (unsigned)strlen(SHIPPED));
    memcpy(archive + 512, SHIPPED, sizeof(SHIPPED));
    assert_int_equal(
        rundir_write(make_dirs(dir), STORAGE_BLOB_FILE, bytes_of(archive, sizeof(archive)), false),
        0);
    struct node *n = &s.w->nodes[host];
    struct turn t = world_begin(n);
    struct buf row = {0};

    stored_row_encode(&row, &(struct stored_row){0});
    (void)context_put(&n->control->context, &t, TABLE_ID_STORED,
                      stored_row_make_key(&n->id, digest, &s.w->kept), buf_bytes(&row), 0);
    world_finish(n, &t);
    buf_deinit(&row);
}

/* ---- the daemon ---- */

typeof(file_watch_tick) __real_file_watch_tick, __wrap_file_watch_tick;
typeof(sim_data_dirs_on_start) __wrap_sim_data_dirs_on_start;

kith_time __wrap_file_watch_tick(const struct local_instances *locals, struct context *c,
                                 struct turn *t, struct local_instance *i)
{
    return skips_check_at_exit && i->phase == PHASE_IDLE ? KITH_NEVER
                                                         : __real_file_watch_tick(locals, c, t, i);
}

const char *__wrap_sim_data_dirs_on_start(struct sim_data_dirs *dirs, uint32_t host,
                                          const struct effect_start *e, struct event_started *ret)
{
    (void)dirs;
    struct lineage_want want = {e->instance, e->lineage, e->require_lineage, e->lineage_created,
                                e->start_empty};
    const char *unpacked = make_dirs(FORMAT("%s/unpacked/%u", s.root, s.mounts_n));
    struct lineage_found found = {0};
    struct buf why = {0};

    if (e->has_lineage && lineage_prepare(slot_of(host), &want, &found, &why) != 0)
        fail_msg("%s\n%s", buf_cstr(&why), buf_cstr(&s.w->log));
    ret->lineage = found.data;
    ret->retained_lineage = found.retained;
    assert_int_equal(rundir_write(unpacked, BLOB_SINGLE_FILE, bytes_str(SHIPPED), false), 0);
    int slot = open(make_dirs(slot_of(host)), O_RDONLY);

    assert_true(s.mounts_n < STARTS_MAX);
    s.mounts[s.mounts_n].instance = e->instance;
    s.mounts[s.mounts_n++].fd =
        writable_files_open(slot, e->container.mounts, unpacked, &s.w->kept);
    close(slot);
    return NULL;
}

static void copy_slot(const struct node *to, const struct effect_move_data *e,
                      struct event_data_moved *ret)
{
    const struct node *from = s.w->nodes;
    struct lineage_found found;
    struct buf why = {0};

    while (!ulid_equal(&from->id, &e->from))
        from++;
    if (!from->up || to->cut_from[from->index]) {
        ret->why = bytes_str("unreachable");
        return;
    }
    const char *incoming = FORMAT("%s.incoming", slot_of(to->index));

    lineage_reuse(slot_of(to->index), incoming, &e->lineage, /* needs_proof= */ false);
    remove_tree(incoming);
    int dir = open(make_dirs(incoming), O_RDONLY);

    for (const char **path = find_paths(FORMAT("%s/*", slot_of(from->index))); *path; path++)
        assert_int_equal(file_copy_create(open(*path, O_RDONLY), dir, basename(*path)), 0);
    close(dir);
    assert_int_equal(lineage_install(incoming, slot_of(to->index), &e->lineage, &found, &why), 0);
    ret->retained_lineage = found.retained;
}

static bool run_pass(struct node *n, const struct effect *effect)
{
    const struct effect_move_data *e = &effect->move_data;
    struct pending answer = {.kind = PENDING_EVENT, .event.kind = EVENT_DATA_MOVED};
    struct buf out = {0};

    if (effect->kind != EFFECT_MOVE_DATA)
        return false;
    bool is_slot = !bytes_equal_str(e->service, BLOBS_SERVICE);

    if (e->pass == DATA_PASS_CHECK_FILES || e->pass == DATA_PASS_CLOSE_FILES) {
        file_check_run(&out, slot_of(n->index), disk_of(n->index), e);
        answer.event.data_moved.result = arena_bytes(&s.w->kept, buf_bytes(&out));
    } else if (is_slot && e->pass == DATA_PASS_LAST) {
        copy_slot(n, e, &answer.event.data_moved);
    } else if (is_slot && e->pass == DATA_PASS_REMOVE) {
        world_say(s.w, "REMOVE %s@%s", ulid_text(&e->lineage).s, n->name);
        lineage_retire(&out, slot_of(n->index), &e->lineage, /* needs_proof= */ false);
        remove_tree(buf_cstr(&out));
    }
    buf_deinit(&out);
    answer.event.data_moved.number = e->number;
    if (e->number && e->pass != DATA_PASS_GIVE_UP)
        world_later(s.w, n->index, 50 * KITH_MS, answer);
    return true;
}

/* ---- the application ---- */

/* Returns a path of the file that a container on the host has mounted, or NULL. */
static const char *mounted_on(unsigned host)
{
    for (unsigned k = s.mounts_n; k-- > 0;) {
        const struct process *p = shell_find(&s.w->nodes[host], &s.mounts[k].instance);

        if (p && p->running)
            return FORMAT("/proc/self/fd/%d", s.mounts[k].fd);
    }
    return NULL;
}

static void write_text(const char *path, int flags, const char *text)
{
    int fd = open(path, O_WRONLY | flags);

    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

static void append_on(unsigned host)
{
    const char *path = mounted_on(host);

    if (!path)
        return;
    world_say(s.w, "WRITE %u@%s", s.writes, s.w->nodes[host].name);
    write_text(path, O_APPEND, FORMAT("<%u>", s.writes++));
}

static unsigned app_host(void)
{
    return world_host_of(s.w, APP);
}

static void deploy_app(void)
{
    struct service_spec spec = shop_spec(s.w, "app", ++s.version, false);
    struct mount_spec file = {.kind = MOUNT_KIND_CONTENT,
                              .target = bytes_str("/conf"),
                              .subpath = bytes_str(BLOB_SINGLE_FILE),
                              .content = bytes_str(FORMAT("%064u", s.file_version))};
    struct deployment deployment = {
        .stack = bytes_str("shop"), .bundles = &(struct bundle){0}, .bundles_n = 1};

    spec.container.mounts = &file;
    spec.container.mounts_n = 1;
    spec.disposable_files = s.disposable;
    spec.resources.cpu_millis = s.cpu_millis;
    for (unsigned host = 0; host < HOSTS; host++)
        store_blob(host, file.content);
    ask(s.w, 0, WIRE_APPLY,
        &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &deployment});
}

static void move_app(unsigned to, bool empty)
{
    ask(s.w, to, WIRE_CHANGE,
        &(struct change){.kind = COMMAND_KIND_MOVE,
                         .service = bytes_str(APP),
                         .node = bytes_str(s.w->nodes[to].name),
                         .empty = empty});
}

static void settle(void)
{
    world_pass(s.w, SOON / 2);
    world_until(s.w, world_running(s.w, APP) == 1 && world_healthy(s.w, app_host(), APP) == 1,
                5 * KITH_MIN);
}

/* The directories are in memory, because copies and lineages are written with fsync(). */
static void begin_story(bool disposable)
{
    s = (struct story){
        .w = world_new(HOSTS), .root = "/dev/shm/kith-XXXXXX", .disposable = disposable};
    assert_non_null(mkdtemp(s.root));
    s.w->on_effect = run_pass;
    deploy_app();
    settle();
}

static void end_story(void)
{
    for (unsigned k = 0; k < s.mounts_n; k++)
        close(s.mounts[k].fd);
    remove_tree(s.root);
    world_free(s.w);
}

/* ---- scenarios ---- */

static bool fails_over(void)
{
    unsigned host = app_host();

    world_pass(s.w, FILE_WATCH_INTERVAL + KITH_SEC);
    world_power_off(s.w, host);
    world_pass(s.w, SOON);
    bool replaced = world_running(s.w, APP) > 0;

    world_restart_empty(s.w, host);
    settle();
    return replaced;
}

static void only_a_modified_file_pins_its_slot(void **state)
{
    (void)state;
    for (int disposable = 0; disposable < 2; disposable++) {
        begin_story(disposable);
        write_text(mounted_on(app_host()), O_TRUNC, SHIPPED);
        assert_true(fails_over());
        append_on(app_host());
        assert_int_equal(fails_over(), disposable);
        assert_string_equal(read_text(mounted_on(app_host())),
                            disposable ? SHIPPED : SHIPPED "<0>");
        end_story();
    }
}

static void a_rewritten_file_stays_unmodified_without_its_blob(void **state)
{
    (void)state;
    begin_story(false);
    write_text(mounted_on(app_host()), O_TRUNC, SHIPPED);
    world_pass(s.w, 2 * FILE_WATCH_INTERVAL);
    remove_tree(FORMAT("%s/data/" BLOBS_SERVICE, disk_of(app_host())));
    assert_true(fails_over());
    end_story();
}

static void a_move_and_an_update_check_first(void **state)
{
    (void)state;
    for (int moves = 0; moves < 2; moves++) {
        begin_story(false);
        unsigned to = (app_host() + (unsigned)moves) % HOSTS;

        append_on(app_host());
        if (moves)
            move_app(to, /* empty= */ false);
        else
            deploy_app();
        settle();
        assert_int_equal(app_host(), to);
        assert_string_equal(read_text(mounted_on(to)), SHIPPED "<0>");
        assert_false(fails_over());
        end_story();
    }
}

static unsigned pin_app(void)
{
    append_on(app_host());
    world_pass(s.w, 2 * FILE_WATCH_INTERVAL);
    return app_host();
}

static void a_pinned_replica_starts_again_on_a_full_host(void **state)
{
    (void)state;
    for (int pinned = 0; pinned < 2; pinned++) {
        begin_story(/* disposable= */ !pinned);
        s.cpu_millis = 500;
        deploy_app();
        settle();
        unsigned host = pin_app();

        world_change(s.w, 0, COMMAND_KIND_STOP, APP, 0, /* cascade= */ false);
        world_pass(s.w, SOON);
        assert_int_equal(world_running(s.w, APP), 0);
        s.w->nodes[host].control->context.allocatable.cpu_millis = s.cpu_millis - 1;
        world_change(s.w, 0, COMMAND_KIND_START, APP, 0, /* cascade= */ false);
        settle();
        assert_int_equal(app_host() == host, pinned);
        assert_string_equal(read_text(mounted_on(app_host())), pinned ? SHIPPED "<0>" : SHIPPED);
        end_story();
    }
}

static void a_shutdown_awaits_no_successor_of_a_pinned_replica(void **state)
{
    (void)state;
    begin_story(false);
    unsigned host = pin_app();
    kith_time began_us = s.w->now_us;

    world_shut_down(s.w, host);
    assert_true(s.w->now_us - began_us < HOST_HANDOVER_TIMEOUT);
    world_pass(s.w, SOON);
    assert_int_equal(world_running(s.w, APP), 0);
    world_restart_empty(s.w, host);
    settle();
    assert_int_equal(app_host(), host);
    assert_string_equal(read_text(mounted_on(host)), SHIPPED "<0>");
    end_story();
}

/* As `kith down --volumes` does, this repeats the request as soon as the service is gone. */
static void a_removed_stack_leaves_no_copies(void **state)
{
    (void)state;
    struct remove_stack down = {.stack = bytes_str("shop"), .volumes = true};

    begin_story(false);
    assert_true(fails_over());
    unsigned host = app_host();

    world_trait(s.w, APP, TRAIT_DEAF);
    ask(s.w, 0, WIRE_REMOVE_STACK, &down);
    world_until(s.w, world_logged(s.w, FORMAT("signal 15 " APP " 0@%s", s.w->nodes[host].name), 0),
                SOON);
    append_on(host);
    assert_int_equal(s.writes, 1);
    world_until(s.w, !world_service(s.w, 0, APP), 2 * SOON);
    ask(s.w, 0, WIRE_REMOVE_STACK, &down);
    world_pass(s.w, SOON);
    assert_null(*find_paths(FORMAT("%s/*/data/app/*/*", s.root)));
    end_story();
}

/* ---- seeds ---- */

static unsigned draw(unsigned below)
{
    return (unsigned)rng_below(&s.rng, below);
}

static void write_for_a_while(void)
{
    static const kith_time pauses_ms[] = {1, 60, 400, 2000, 8000};

    for (int round = 0; round < 3; round++) {
        world_pass(s.w, pauses_ms[draw(5)] * KITH_MS);
        if (draw(2))
            append_on(draw(HOSTS));
    }
}

static void take_step(void)
{
    enum { UPDATE, SYNC, MOVE, RESTART_DAEMON, PARTITION, POWER_OFF, ABANDON, KINDS };
    unsigned kind = draw(KINDS),
             host = world_running(s.w, APP) && draw(3) ? app_host() : draw(HOSTS);
    unsigned other = (host + 1 + draw(2)) % HOSTS;

    world_say(s.w, "STEP %u@%s", kind, s.w->nodes[host].name);
    if (kind == UPDATE || kind == SYNC) {
        s.file_version += kind == SYNC;
        deploy_app();
    } else if (kind == MOVE) {
        move_app(other, /* empty= */ false);
    } else if (kind == RESTART_DAEMON) {
        world_restart(s.w, host);
    } else if (kind == PARTITION) {
        world_isolate(s.w, host);
        write_for_a_while();
        heal_partition(s.w);
    } else {
        world_power_off(s.w, host);
        write_for_a_while();
        if (kind == ABANDON)
            move_app(other, /* empty= */ true);
        write_for_a_while();
        world_restart_empty(s.w, host);
    }
    write_for_a_while();
}

/* Whether the host has reported the directory as set aside. */
static bool is_retained(unsigned host, const char *dir)
{
    const char *old = strstr(dir, ".old-");
    const char *id = old ? old + strlen(".old-") : read_text(FORMAT("%s/../.0.lineage", dir));
    struct node *n = &s.w->nodes[host];
    struct data_row row;
    struct ulid lineage;

    return strlen(id) >= ULID_TEXT_LEN && ulid_parse(&lineage, bytes_of(id, ULID_TEXT_LEN)) == 0 &&
           data_dirs_read(&n->control->context, &(struct turn){.state = n->state}, &lineage, &row,
                          &s.w->kept) &&
           row.retained;
}

/* In the current directory, a write is either mounted, or in a copy that each deploy names. */
static bool are_writes_accounted_for(void)
{
    const char *known = "";

    for (unsigned host = 0; host < HOSTS; host++) {
        for (const char **dir = find_paths(FORMAT("%s*", slot_of(host))); *dir; dir++) {
            struct modified_file files[STEPS + 1];
            uint32_t count =
                writable_files_list_slot(*dir, disk_of(host), files, STEPS + 1, &s.w->kept);

            if (strcmp(*dir, slot_of(app_host())) != 0 && !is_retained(host, *dir))
                continue;
            for (uint32_t k = 0; k < count; k++)
                known = FORMAT("%s%s", known, read_text(arena_str(&s.w->kept, files[k].path)));
        }
    }
    for (unsigned k = 0; k < s.writes; k++) {
        if (!strstr(known, FORMAT("<%u>", k))) {
            world_say(s.w, "LOST %u", k);
            return false;
        }
    }
    return true;
}

static bool run_seed(uint64_t seed, bool explain)
{
    begin_story(false);
    rng_seed(&s.rng, seed);
    for (int step = 0; step < STEPS; step++)
        take_step();
    settle();
    world_pass(s.w, FILE_WATCH_INTERVAL);
    bool holds = are_writes_accounted_for();

    if (!holds && explain)
        fputs(buf_cstr(&s.w->log), stderr);
    end_story();
    return holds;
}

static void no_write_is_lost_silently(void **state)
{
    (void)state;
    const char *first_text = getenv("KITH_SEED"), *count_text = getenv("KITH_SEEDS");
    uint64_t first = first_text ? strtoull(first_text, NULL, 10) : 1;
    uint64_t count = count_text ? strtoull(count_text, NULL, 10) : SEEDS, failures = 0;

    for (uint64_t seed = first; seed < first + count; seed++) {
        if (run_seed(seed, /* explain= */ count == 1))
            continue;
        print_message("KITH_SEED=%llu KITH_SEEDS=1 loses a write\n", (unsigned long long)seed);
        failures++;
    }
    assert_int_equal(failures, 0);
}

static void the_seeds_catch_a_missing_check_at_exit(void **state)
{
    (void)state;
    uint64_t seed = 1;

    skips_check_at_exit = true;
    while (run_seed(seed, /* explain= */ false))
        assert_true(++seed < 300);
    print_message("seed %llu catches it\n", (unsigned long long)seed);
    skips_check_at_exit = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_modified_file_pins_its_slot),
        cmocka_unit_test(a_rewritten_file_stays_unmodified_without_its_blob),
        cmocka_unit_test(a_move_and_an_update_check_first),
        cmocka_unit_test(a_removed_stack_leaves_no_copies),
        cmocka_unit_test(no_write_is_lost_silently),
        cmocka_unit_test(the_seeds_catch_a_missing_check_at_exit),
        cmocka_unit_test(a_pinned_replica_starts_again_on_a_full_host),
        cmocka_unit_test(a_shutdown_awaits_no_successor_of_a_pinned_replica),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
