#include "test.h"

#include "../../daemon/rig.h"
#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct tree {
    char *path;
    int top, dir;
};

/* outside, and dir/ with: sub/file, pipe, in -> sub, out -> .., absolute -> /sub */
static int make_tree(void **state)
{
    static struct tree t;

    t.path = rig_temp_dir();
    t.top = open(t.path, O_RDONLY | O_DIRECTORY);
    assert_int_equal(mkdirat(t.top, "dir", 0700), 0);
    t.dir = openat(t.top, "dir", O_RDONLY | O_DIRECTORY);
    assert_int_equal(mknodat(t.top, "outside", S_IFREG | 0600, 0) || mkdirat(t.dir, "sub", 0700) ||
                         mknodat(t.dir, "sub/file", S_IFREG | 0600, 0) ||
                         mkfifoat(t.dir, "pipe", 0600) || symlinkat("sub", t.dir, "in") ||
                         symlinkat("..", t.dir, "out") || symlinkat("/sub", t.dir, "absolute"),
                     0);
    *state = &t;
    return 0;
}

static int remove_tree(void **state)
{
    struct tree *t = *state;

    close(t->dir);
    close(t->top);
    rig_remove(t->path);
    free(t->path);
    return 0;
}

static int error_of(int fd)
{
    return fd < 0 ? errno : close(fd);
}

static void no_path_leaves_the_directory(void **state)
{
    static const struct {
        const char *path;
        int errors[3]; /* by enum beneath_links */
    } cases[] = {{"sub/file", {0, 0, 0}},
                 {"//sub/file", {0, 0, 0}},
                 {"in/file", {ELOOP, 0, 0}},
                 {"absolute/file", {ELOOP, EXDEV, 0}},
                 {"out/outside", {ELOOP, EXDEV, ENOENT}},
                 {"../outside", {EXDEV, EXDEV, ENOENT}},
                 {"pipe", {EINVAL, EINVAL, EINVAL}}};
    const struct tree *t = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        for (enum beneath_links links = BENEATH_NO_LINKS; links <= BENEATH_IN_ROOT; links++)
            assert_int_equal(error_of(beneath_open(t->dir, cases[i].path, O_RDONLY, links)),
                             cases[i].errors[links]);
    }
}

static void parents_are_created_inside_only(void **state)
{
    const struct beneath_owner me = {geteuid(), getegid(), 0700};
    const struct tree *t = *state;
    const char *name = NULL;

    assert_int_equal(error_of(beneath_make_parent(t->dir, "/a//b/c", &me, BENEATH_NO_LINKS, &name)),
                     0);
    assert_string_equal(name, "c");
    assert_int_equal(faccessat(t->dir, "a/b", F_OK, 0), 0);
    assert_int_equal(
        error_of(beneath_make_parent(t->dir, "out/new/c", &me, BENEATH_NO_LINKS, &name)), ELOOP);
    assert_int_equal(
        error_of(beneath_make_parent(t->dir, "out/new/c", &me, BENEATH_IN_ROOT, &name)), 0);
    assert_int_equal(faccessat(t->dir, "new", F_OK, 0), 0);
    assert_int_equal(faccessat(t->top, "new", F_OK, 0), -1);
}

static void a_view_follows_no_link(void **state)
{
    const struct tree *t = *state;
    char target[8];
    int view = beneath_open_view(t->dir);

    assert_int_equal(error_of(openat(view, "sub/file", O_RDONLY)), 0);
    assert_int_equal(readlinkat(view, "out", target, sizeof(target)), 2);
    bool mounted = faccessat(view, "../outside", F_OK, 0) != 0;
    int error = error_of(openat(view, "in/file", O_RDONLY));

    close(view);
    if (!mounted)
        skip(); /* this process may not mount */
    assert_int_equal(error, ELOOP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_path_leaves_the_directory),
        cmocka_unit_test(parents_are_created_inside_only),
        cmocka_unit_test(a_view_follows_no_link),
    };
    return cmocka_run_group_tests(tests, make_tree, remove_tree);
}
