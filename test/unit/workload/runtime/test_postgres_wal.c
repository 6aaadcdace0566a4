#include "workload/runtime/postgres_wal.h"

#include "lib/os/file.h"
#include "test.h"
#include "wal_writer.h"
#include "workload/runtime/postgres_config.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SAMPLES        KITH_SOURCE_ROOT "/test/compat/wal"
#define USERS_SETTINGS "work_mem = '8MB'\n"
#define USERS_RULES    "local all all trust\n"

struct fixture {
    struct wal_writer writer;
    const char *top, *volume, *pgdata, *pg_wal;
    struct postgres_wal wal;
    int lock;
    size_t redo;
    struct buf why;
    struct arena mem;
};

static const char *path_in(struct fixture *f, const char *directory, const char *name)
{
    return arena_printf(&f->mem, "%s/%s", directory, name);
}

static void write_text(struct fixture *f, const char *directory, const char *name, const char *text)
{
    assert_int_equal(file_write(path_in(f, directory, name), bytes_str(text), 0600), 0);
}

static const char *read_text(struct fixture *f, const char *directory, const char *name)
{
    struct buf text = {0};

    assert_int_equal(file_read(&text, path_in(f, directory, name), 4096), 0);
    const char *copy = arena_str(&f->mem, buf_bytes(&text));

    buf_deinit(&text);
    return copy;
}

static void set_redo(struct fixture *f, size_t redo)
{
    uint64_t control[6] = {[5] = WRITER_START + redo};

    f->redo = redo;
    assert_int_equal(file_write(path_in(f, f->pgdata, "global/pg_control"),
                                bytes_of(control, sizeof(control)), 0600),
                     0);
}

/* A stopped database with a recycled segment ahead of its WAL. */
static void set_up(struct fixture *f, uint64_t seed)
{
    *f = (struct fixture){.lock = -1};
    rng_seed(&f->writer.rng, seed);
    f->top = wal_writer_make_directory(&f->mem);
    f->volume = path_in(f, f->top, "volume");
    f->pgdata = path_in(f, f->volume, "data/18/docker");
    f->pg_wal = path_in(f, f->pgdata, "pg_wal");
    wal_writer_run("mkdir -p %s/data %s/global %s/archive_status", f->top, f->pgdata, f->pg_wal);
    write_text(f, f->pgdata, POSTGRES_AUTO_CONF, USERS_SETTINGS);
    write_text(f, f->pgdata, "pg_hba.conf", USERS_RULES);
    write_text(f, f->pg_wal, "00000002.history", "history");
    wal_writer_add(&f->writer, WRITER_SEGMENT + 50000);
    wal_writer_save(&f->writer, f->pg_wal, 0, f->writer.stream.len, "");
    wal_writer_run("cp %s %s", wal_writer_path(f->pg_wal, 0, "", &f->mem),
                   wal_writer_path(f->pg_wal, 2 * WRITER_SEGMENT, "", &f->mem));
    set_redo(f, WRITER_SEGMENT + 100);
    f->wal = (struct postgres_wal){.data = f->top, .mem = &f->mem, .why = &f->why};
    assert_true(postgres_wal_open(&f->wal, f->volume));
}

static void tear_down(struct fixture *f)
{
    close(f->lock);
    postgres_wal_close(&f->wal);
    wal_writer_run("rm -r %s", f->top);
    buf_deinit(&f->writer.stream);
    buf_deinit(&f->why);
    arena_deinit(&f->mem);
}

static void expect_success(struct fixture *f, bool ok)
{
    if (!ok)
        fail_msg("%s", buf_cstr(&f->why));
}

static void start_server(struct fixture *f, bool keeps_wal)
{
    struct postgres_layout layout = {bytes_str("18/docker"), bytes_str("name"), keeps_wal};

    expect_success(f, postgres_wal_move_out(&f->wal, &layout, getuid(), getgid(), &f->lock));
}

static void stop_server(struct fixture *f)
{
    close(f->lock);
    f->lock = -1;
}

static void write_wal(struct fixture *f, size_t bytes)
{
    size_t from = f->writer.stream.len;

    wal_writer_add(&f->writer, bytes);
    wal_writer_save(&f->writer, postgres_wal_path(&f->wal), from, f->writer.stream.len, "");
}

static void add_all_lines(struct fixture *f)
{
    int pgdata = open(f->pgdata, O_RDONLY);

    assert_true(postgres_config_add(pgdata, POSTGRES_LINE_WAL_KEEP, NULL));
    assert_true(postgres_config_add(pgdata, POSTGRES_LINE_HBA, NULL));
    assert_true(postgres_config_add(pgdata, POSTGRES_LINE_GATE, "session"));
    close(pgdata);
}

static void expect_ordinary(struct fixture *f, const char *volume, size_t from)
{
    const char *pgdata = path_in(f, volume, "data/18/docker");

    wal_writer_run("test \"$(ls -A %s)\" = data && test ! -L %s/pg_wal", volume, pgdata);
    wal_writer_run("test -d %s/pg_wal/archive_status && ! ls %s/pg_wal | grep -q open", pgdata,
                   pgdata);
    assert_true(
        wal_writer_matches(&f->writer, path_in(f, pgdata, "pg_wal"), from, f->writer.stream.len));
    assert_string_equal(read_text(f, pgdata, "pg_wal/00000002.history"), "history");
    assert_string_equal(read_text(f, pgdata, POSTGRES_AUTO_CONF), USERS_SETTINGS);
    assert_string_equal(read_text(f, pgdata, "pg_hba.conf"), USERS_RULES);
}

static const char *copy_volume(struct fixture *f, const char *options)
{
    const char *copy = path_in(f, f->top, "copy");

    wal_writer_run("rm -rf %s; cp -a %s %s %s", copy, options, f->volume, copy);
    return copy;
}

static void test_the_wal_moves_out_and_back(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    assert_true(postgres_wal_is_outside(&f.wal));
    assert_true(
        wal_writer_matches(&f.writer, postgres_wal_path(&f.wal), f.redo, f.writer.stream.len));
    write_wal(&f, 2 * WRITER_SEGMENT);
    add_all_lines(&f);
    assert_false(postgres_wal_move_back(&f.wal)); /* it is in use */
    stop_server(&f);
    buf_reset(&f.why);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    expect_ordinary(&f, f.volume, f.redo);
    wal_writer_run("test ! -e %s/data/_wal", f.top);
    tear_down(&f);
}

/* A power loss skips the move back. */
static void test_random_histories_leave_ordinary_snapshots(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct fixture f;
        bool keeps_wal = seed % 2;

        set_up(&f, seed);
        start_server(&f, keeps_wal);
        for (unsigned step = 0; step < 6; step++) {
            write_wal(&f, rng_below(&f.writer.rng, WRITER_SEGMENT));
            if (rng_below(&f.writer.rng, 2))
                set_redo(&f, f.writer.stream.len - 1);
            add_all_lines(&f);
            expect_success(&f, postgres_wal_update_mirror(&f.wal));
            const char *copy = copy_volume(&f, step % 2 ? "--link" : "");

            write_wal(&f, rng_below(&f.writer.rng, WRITER_SEGMENT));
            expect_success(&f,
                           postgres_wal_seal(&f.wal, copy,
                                             step % 2 ? POSTGRES_COPY_PLAIN : POSTGRES_COPY_BTRFS));
            expect_ordinary(&f, copy, keeps_wal ? 0 : f.redo);
            wal_writer_run("grep -q kith_session %s/" POSTGRES_AUTO_CONF "; rm -r %s", f.pgdata,
                           copy);
            stop_server(&f);
            if (rng_below(&f.writer.rng, 2))
                expect_success(&f, postgres_wal_move_back(&f.wal));
            start_server(&f, keeps_wal);
            assert_string_equal(read_text(&f, f.pgdata, POSTGRES_AUTO_CONF), USERS_SETTINGS);
        }
        tear_down(&f);
    }
}

/* A volume after a power loss, with its WAL outside and a mirror that lags. `expected` has the segments. */
static void write_sample(const char *name)
{
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    add_all_lines(&f);
    expect_success(&f, postgres_wal_update_mirror(&f.wal));
    write_wal(&f, 20000);
    wal_writer_run("mkdir %s/expected; cp %s %s/expected", f.top,
                   wal_writer_path(postgres_wal_path(&f.wal), f.redo, "", &f.mem), f.top);
    wal_writer_run("tar -cJf " SAMPLES "/%s.tar.xz -C %s .", name, f.top);
    tear_down(&f);
}

static void test_the_samples_get_their_wal_back(void **state)
{
    (void)state;
    glob_t samples;

    if (getenv("KITH_WRITE_SAMPLE"))
        write_sample(getenv("KITH_WRITE_SAMPLE"));
    assert_int_equal(glob(SAMPLES "/*.tar.xz", 0, NULL, &samples), 0);
    for (size_t i = 0; i < samples.gl_pathc; i++) {
        struct fixture f = {.lock = -1};

        f.top = wal_writer_make_directory(&f.mem);
        f.pgdata = path_in(&f, f.top, "volume/data/18/docker");
        f.wal = (struct postgres_wal){.data = f.top, .mem = &f.mem, .why = &f.why};
        wal_writer_run("tar -xf %s --no-same-owner -C %s", samples.gl_pathv[i], f.top);
        assert_true(postgres_wal_open(&f.wal, path_in(&f, f.top, "volume")));
        expect_success(&f, postgres_wal_move_back(&f.wal));
        wal_writer_run(
            "cd %s/expected && for name in *; do cmp $name %s/pg_wal/$name || exit 1; done", f.top,
            f.pgdata);
        assert_string_equal(read_text(&f, f.pgdata, POSTGRES_AUTO_CONF), USERS_SETTINGS);
        assert_string_equal(read_text(&f, f.pgdata, "pg_hba.conf"), USERS_RULES);
        tear_down(&f);
    }
    globfree(&samples);
}

static void test_sealing_on_btrfs_creates_no_inode(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    add_all_lines(&f);
    expect_success(&f, postgres_wal_update_mirror(&f.wal));
    const char *copy = copy_volume(&f, "");

    /* The second links keep the numbers from being reused. */
    wal_writer_run("cd %s; cp -al copy held; find copy -type f -printf '%%i\\n' >before", f.top);
    write_wal(&f, 3 * WRITER_SEGMENT);
    expect_success(&f, postgres_wal_seal(&f.wal, copy, POSTGRES_COPY_BTRFS));
    wal_writer_run("cd %s; ! find copy -type f -printf '%%i\\n' | grep -vxFf before", f.top);
    expect_ordinary(&f, copy, f.redo);
    tear_down(&f);
}

static void test_a_snapshot_that_lacks_a_recycled_segment_fails(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    expect_success(&f, postgres_wal_update_mirror(&f.wal));
    const char *copy = copy_volume(&f, "");

    write_wal(&f, 2 * WRITER_SEGMENT);
    assert_int_equal(unlink(wal_writer_path(postgres_wal_path(&f.wal), f.redo, "", &f.mem)), 0);
    assert_false(postgres_wal_seal(&f.wal, copy, POSTGRES_COPY_BTRFS));
    assert_int_equal(errno, ESTALE);
    tear_down(&f);
}

/* The archive has segments 0 and 1, but the mirror has seen only the beginning of 1. */
static void test_recycled_segments_are_not_archived_again(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ true);
    expect_success(&f, postgres_wal_update_mirror(&f.wal));
    write_wal(&f, 2 * WRITER_SEGMENT);
    set_redo(&f, f.writer.stream.len - 1);
    assert_int_equal(unlink(wal_writer_path(postgres_wal_path(&f.wal), WRITER_SEGMENT, "", &f.mem)),
                     0);
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    const char *status = path_in(&f, f.pg_wal, "archive_status");

    wal_writer_run("test ! -e %s", wal_writer_path(f.pg_wal, WRITER_SEGMENT, "", &f.mem));
    wal_writer_run("test $(ls %s | wc -l) = 1 -a -e %s", status,
                   wal_writer_path(status, 0, ".done", &f.mem));
    start_server(&f, /* keeps_wal= */ true);
    wal_writer_run("test -z \"$(ls %s/archive_status)\"", postgres_wal_path(&f.wal));
    tear_down(&f);
}

/* The recovery at a start reads segments 0 and 1, continues the latter, and recycles both. */
static void test_only_whole_segments_outlast_their_originals(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    set_redo(&f, 100);
    start_server(&f, /* keeps_wal= */ true);
    write_wal(&f, 2 * WRITER_SEGMENT);
    set_redo(&f, f.writer.stream.len - 1);
    for (size_t at = 0; at < 2 * WRITER_SEGMENT; at += WRITER_SEGMENT)
        assert_int_equal(unlink(wal_writer_path(postgres_wal_path(&f.wal), at, "", &f.mem)), 0);
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    assert_true(wal_writer_matches(&f.writer, f.pg_wal, 0, WRITER_SEGMENT));
    wal_writer_run("test ! -e %s", wal_writer_path(f.pg_wal, WRITER_SEGMENT, "", &f.mem));
    tear_down(&f);
}

/* The recovery begins a new segment, and recycles all others before the first update. Round 1 follows a power loss. */
static void test_the_mirror_has_all_that_a_recovery_recycles(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        struct fixture f;

        set_up(&f, 1);
        if (round) {
            start_server(&f, /* keeps_wal= */ true);
            wal_writer_add(&f.writer, WRITER_SEGMENT);
            stop_server(&f);
        }
        const char *wal = round ? postgres_wal_path(&f.wal) : f.pg_wal;

        wal_writer_switch(&f.writer);
        wal_writer_run("rm -f %s", wal_writer_path(wal, 2 * WRITER_SEGMENT, "", &f.mem));
        wal_writer_save(&f.writer, wal, f.redo, f.writer.stream.len, "");
        start_server(&f, /* keeps_wal= */ true);
        wal_writer_run("rm %s/00000001*", postgres_wal_path(&f.wal));
        write_wal(&f, 1000);
        set_redo(&f, f.writer.stream.len - 1);
        stop_server(&f);
        expect_success(&f, postgres_wal_move_back(&f.wal));
        expect_ordinary(&f, f.volume, 0);
        tear_down(&f);
    }
}

/* The power loss has damaged the record that continues from the previous segment. */
static void test_a_switch_that_a_recovery_overwrites_does_not_count(void **state)
{
    (void)state;
    enum { FIRST_CONTINUED_BYTE = 40 };
    struct fixture f;

    set_up(&f, 1);
    wal_writer_switch(&f.writer);
    wal_writer_run("rm -f %s", wal_writer_path(f.pg_wal, 2 * WRITER_SEGMENT, "", &f.mem));
    f.writer.stream.data[WRITER_SEGMENT + FIRST_CONTINUED_BYTE] ^= 1;
    wal_writer_save(&f.writer, f.pg_wal, 0, f.writer.stream.len, "");
    set_redo(&f, 100);
    start_server(&f, /* keeps_wal= */ true);
    f.writer.stream.data[WRITER_SEGMENT + FIRST_CONTINUED_BYTE] ^= 1;
    write_wal(&f, 1000);
    wal_writer_save(&f.writer, postgres_wal_path(&f.wal), 0, f.writer.stream.len, "");
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    expect_ordinary(&f, f.volume, 0);
    tear_down(&f);
}

static struct {
    int lease;
    const char *segment;
} recycling;

static void recycle_segment(int signal)
{
    (void)signal;
    (void)unlink(recycling.segment);
    (void)fcntl(recycling.lease, F_SETLEASE, F_UNLCK);
}

/* The lease on the copy stops the update just after it has opened the original. */
static void test_a_switched_segment_outlasts_its_recycling_during_an_update(void **state)
{
    (void)state;
    struct sigaction action = {.sa_handler = recycle_segment, .sa_flags = SA_RESTART};
    struct fixture f;

    set_up(&f, 1);
    wal_writer_switch(&f.writer);
    wal_writer_add(&f.writer, 1000);
    assert_int_equal(unlink(wal_writer_path(f.pg_wal, 2 * WRITER_SEGMENT, "", &f.mem)), 0);
    wal_writer_save(&f.writer, f.pg_wal, 0, f.writer.stream.len, "");
    start_server(&f, /* keeps_wal= */ true);
    recycling.segment = wal_writer_path(postgres_wal_path(&f.wal), WRITER_SEGMENT, "", &f.mem);
    recycling.lease = open(wal_writer_path(path_in(&f, f.volume, POSTGRES_WAL_MIRROR),
                                           WRITER_SEGMENT, WAL_OPEN, &f.mem),
                           O_RDONLY);
    assert_int_equal(sigaction(SIGIO, &action, NULL), 0);
    assert_int_equal(fcntl(recycling.lease, F_SETLEASE, F_RDLCK), 0);
    expect_success(&f, postgres_wal_update_mirror(&f.wal));
    assert_int_equal(access(recycling.segment, F_OK), -1);
    close(recycling.lease);
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    expect_ordinary(&f, f.volume, 0);
    tear_down(&f);
}

static void test_a_copy_of_the_files_is_sealed_twice(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ true);
    add_all_lines(&f);
    const char *copy = copy_volume(&f, "");

    wal_writer_run("rm -r %s/wal %s/postgres", copy, copy);
    for (int round = 0; round < 2; round++) {
        expect_success(&f, postgres_wal_update_mirror(&f.wal));
        write_wal(&f, WRITER_SEGMENT);
        expect_success(&f,
                       postgres_wal_seal(&f.wal, path_in(&f, copy, "data"), POSTGRES_COPY_FILES));
        expect_ordinary(&f, copy, 0);
    }
    tear_down(&f);
}

static void test_lost_wal_is_not_replaced(void **state)
{
    (void)state;
    struct fixture f;
    struct postgres_layout layout = {bytes_str("18/docker"), bytes_str("name"), false};

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    stop_server(&f);
    wal_writer_run("rm -r %s/data/_wal", f.top);
    assert_false(postgres_wal_move_back(&f.wal));
    assert_false(postgres_wal_move_out(&f.wal, &layout, getuid(), getgid(), &f.lock));
    wal_writer_run("test -L %s", f.pg_wal);
    tear_down(&f);
}

/* A mirror that cannot be written stands for a full pool. */
static void test_only_lost_wal_is_given_up(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    set_redo(&f, 100);
    start_server(&f, /* keeps_wal= */ false);
    stop_server(&f);
    wal_writer_run("cd %s; mv wal mirror; touch wal", f.volume);
    assert_false(postgres_wal_give_up(&f.wal));
    assert_true(wal_writer_matches(&f.writer, postgres_wal_path(&f.wal), 0, f.writer.stream.len));
    wal_writer_run("cd %s; rm -r wal %s/data/_wal; mv mirror wal", f.volume, f.top);
    expect_success(&f, postgres_wal_salvage(&f.wal));
    wal_writer_run("cd %s; test \"$(ls)\" = data && mv data/pg_wal.* ../kept", f.volume);
    assert_true(wal_writer_matches(&f.writer, path_in(&f, f.top, "kept"), 0, WRITER_SEGMENT));
    tear_down(&f);
}

static void test_damage_prevents_no_restore(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    wal_writer_run("rm -r %s/wal", f.volume);
    assert_false(postgres_wal_give_up(&f.wal)); /* it is in use */
    stop_server(&f);
    assert_false(postgres_wal_salvage(&f.wal)); /* an export must not lack its WAL silently */
    expect_success(&f, postgres_wal_give_up(&f.wal));
    wal_writer_run("cd %s; test \"$(ls %s)\" = data && mv data/_wal/*.damaged.*/wal kept", f.top,
                   f.volume);
    assert_true(
        wal_writer_matches(&f.writer, path_in(&f, f.top, "kept"), f.redo, f.writer.stream.len));
    tear_down(&f);
}

static void test_the_wal_of_a_moved_data_directory_is_kept(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    start_server(&f, /* keeps_wal= */ false);
    write_wal(&f, 1000);
    wal_writer_run("mv %s %s.old", f.pgdata, f.pgdata);
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    wal_writer_run("mv %s/data/pg_wal.* %s/kept", f.volume, f.top);
    assert_true(
        wal_writer_matches(&f.writer, path_in(&f, f.top, "kept"), f.redo, f.writer.stream.len));
    tear_down(&f);
}

static void test_a_replication_slot_keeps_its_segments(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    wal_writer_run("mkdir -p %s/pg_replslot/debezium", f.pgdata);
    start_server(&f, /* keeps_wal= */ false);
    assert_true(wal_writer_matches(&f.writer, postgres_wal_path(&f.wal), 0, f.writer.stream.len));
    stop_server(&f);
    expect_success(&f, postgres_wal_move_back(&f.wal));
    expect_ordinary(&f, f.volume, 0);
    tear_down(&f);
}

static void test_links_in_the_data_directory_are_not_followed(void **state)
{
    (void)state;
    struct fixture f;

    set_up(&f, 1);
    write_text(&f, f.top, "secret", "secret");
    wal_writer_run("ln -sf %s/secret %s/" POSTGRES_AUTO_CONF, f.top, f.pgdata);
    wal_writer_run("ln -s %s/secret %s/00000003.history", f.top, f.pg_wal);
    start_server(&f, /* keeps_wal= */ false);
    add_all_lines(&f);
    assert_string_equal(read_text(&f, f.top, "secret"), "secret");
    wal_writer_run("! grep -rq secret %s", postgres_wal_path(&f.wal));
    tear_down(&f);
}

static void test_the_last_gate_counts(void **state)
{
    (void)state;
    struct fixture f;
    struct buf text = {0};

    set_up(&f, 1);
    int pgdata = open(f.pgdata, O_RDONLY);

    write_text(&f, f.pgdata, POSTGRES_AUTO_CONF, "work_mem = '8MB'"); /* without a line end */
    assert_true(postgres_config_add(pgdata, POSTGRES_LINE_GATE, "one"));
    assert_true(postgres_config_add(pgdata, POSTGRES_LINE_GATE, "two"));
    assert_true(postgres_config_has_gate(pgdata, "two", &text));
    assert_string_equal(buf_cstr(&text), USERS_SETTINGS "synchronous_standby_names = 'kith_two'\n");
    buf_reset(&text);
    assert_true(postgres_config_has_gate(pgdata, /* session= */ NULL, &text));
    wal_writer_run("echo \"synchronous_standby_names = ''\" >>%s/" POSTGRES_AUTO_CONF, f.pgdata);
    buf_reset(&text);
    assert_false(postgres_config_has_gate(pgdata, "two", &text));
    close(pgdata);
    buf_deinit(&text);
    tear_down(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_wal_moves_out_and_back),
        cmocka_unit_test(test_random_histories_leave_ordinary_snapshots),
        cmocka_unit_test(test_the_samples_get_their_wal_back),
        cmocka_unit_test(test_sealing_on_btrfs_creates_no_inode),
        cmocka_unit_test(test_a_snapshot_that_lacks_a_recycled_segment_fails),
        cmocka_unit_test(test_recycled_segments_are_not_archived_again),
        cmocka_unit_test(test_only_whole_segments_outlast_their_originals),
        cmocka_unit_test(test_the_mirror_has_all_that_a_recovery_recycles),
        cmocka_unit_test(test_a_switch_that_a_recovery_overwrites_does_not_count),
        cmocka_unit_test(test_a_switched_segment_outlasts_its_recycling_during_an_update),
        cmocka_unit_test(test_a_copy_of_the_files_is_sealed_twice),
        cmocka_unit_test(test_lost_wal_is_not_replaced),
        cmocka_unit_test(test_only_lost_wal_is_given_up),
        cmocka_unit_test(test_damage_prevents_no_restore),
        cmocka_unit_test(test_the_wal_of_a_moved_data_directory_is_kept),
        cmocka_unit_test(test_a_replication_slot_keeps_its_segments),
        cmocka_unit_test(test_links_in_the_data_directory_are_not_followed),
        cmocka_unit_test(test_the_last_gate_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
