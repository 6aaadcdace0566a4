/* Seeded sequences of local edits, writes of a container and syncs. No sync may discard a container's write. */
#include "workload/runner/volume_sync.h"

#include "lib/base/rng.h"
#include "workload/runner/sync_index.h"
#include "workload/runner/tool.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/storage_layout.h"

#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"

#define FILES 3
#define STEPS 24
#define SEEDS 8

static struct story {
    struct arena mem;
    char volume[32];
    char *local, *live;
    const char *written[FILES]; /* the container's last write, unless a sync has saved it */
    bool edited[FILES];         /* locally, since the last sync */
} s;

static const char *const names[FILES] = {"a", "b", "c"};
static bool
    trusts_live_file; /* the planted fault: the volume's file counts as the common ancestor */

typeof(sync_index_get) __real_sync_index_get, __wrap_sync_index_get;

uint64_t __wrap_sync_index_get(const struct sync_index *index, const char *path)
{
    uint64_t hash = __real_sync_index_get(index, path);

    if (trusts_live_file) {
        int dir = open(s.live, O_RDONLY);

        assert_true(sync_index_hash_file(dir, basename(path), &hash));
        close(dir);
    }
    return hash;
}

static void put_file(const char *dir, unsigned file, const char *text)
{
    assert_int_equal(rundir_write(dir, names[file], bytes_str(text), /* sync= */ false), 0);
}

static const char *read_file(const char *dir, unsigned file)
{
    return arena_str(&s.mem, rundir_read(dir, names[file], &s.mem));
}

static bool is_saved(const char *area, unsigned file, const char *text)
{
    glob_t dirs = {0};
    bool found = false;

    (void)glob(arena_printf(&s.mem, "%s/%s/*", s.volume, area), 0, NULL, &dirs);
    for (size_t k = 0; k < dirs.gl_pathc; k++)
        found |= strcmp(read_file(dirs.gl_pathv[k], file), text) == 0;
    if (strcmp(area, "previous") == 0)
        assert_true(dirs.gl_pathc <= 5);
    globfree(&dirs);
    return found;
}

/* Returns false if a write is lost. */
static bool sync_files(void)
{
    char *archive = arena_printf(&s.mem, "%s.tar", s.local);
    char *argv[] = {"tar", "-C", s.local, "-cf", archive, ".", NULL};
    const char *before[FILES];

    for (unsigned file = 0; file < FILES; file++)
        before[file] = read_file(s.live, file);
    assert_int_equal(tool_run_and_wait(argv, NULL, 0), 0);
    bool synced = volume_sync_run(archive, s.volume) == 0;

    for (unsigned file = 0; file < FILES; file++) {
        if (synced && s.edited[file])
            assert_string_equal(read_file(s.live, file), read_file(s.local, file));
        if (!synced && s.written[file]) { /* resolves the conflict, as the error says */
            put_file(s.local, file, s.written[file]);
            s.written[file] = NULL;
        }
        s.edited[file] &= !synced;
        if (strcmp(read_file(s.live, file), before[file]) == 0)
            continue;
        assert_true(synced);
        if (!is_saved("replaced", file, before[file]) &&
            (s.written[file] || !is_saved("previous", file, before[file])))
            return false;
        s.written[file] = NULL;
    }
    return true;
}

/* The volume is in memory, because a sync flushes its whole file system. Even seeds begin without an index. */
static bool run_seed(uint64_t seed)
{
    struct rng rng;
    bool holds = true;

    rng_seed(&rng, seed);
    s = (struct story){.volume = "/dev/shm/kith-XXXXXX"};
    assert_non_null(mkdtemp(s.volume));
    s.local = arena_printf(&s.mem, "%s/local", s.volume);
    s.live = arena_printf(&s.mem, "%s/" STORAGE_VOLUME_FILES, s.volume);
    assert_true(mkdir(s.local, 0700) == 0 && mkdir(s.live, 0700) == 0);
    for (unsigned file = 0; file < FILES; file++) {
        put_file(s.local, file, "seed");
        put_file(s.live, file, "seed");
    }
    if (seed % 2)
        assert_int_equal(volume_sync_index(s.volume), 0);
    for (int step = 0; step < STEPS && holds; step++) {
        unsigned file = (unsigned)rng_below(&rng, FILES);
        const char *text = arena_printf(&s.mem, "%d", step);

        if (step % 3 == 2) {
            holds = sync_files();
        } else if (rng_below(&rng, 4)) {
            put_file(s.local, file, text);
            s.edited[file] = true;
        } else {
            put_file(s.live, file, text);
            s.written[file] = text;
        }
    }
    tool_remove_tree(s.volume);
    arena_deinit(&s.mem);
    return holds;
}

static uint64_t find_losing_seed(void)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        if (!run_seed(seed))
            return seed;
    }
    return 0;
}

static void every_write_is_current_or_saved(void **state)
{
    (void)state;
    assert_int_equal(find_losing_seed(), 0);
}

static void the_seeds_catch_a_two_way_sync(void **state)
{
    (void)state;
    trusts_live_file = true;
    assert_int_not_equal(find_losing_seed(), 0);
    trusts_live_file = false;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_write_is_current_or_saved),
                                       cmocka_unit_test(the_seeds_catch_a_two_way_sync)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
