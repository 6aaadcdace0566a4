#include "lib/os/spawn.h"

#include "../../daemon/store/temp_dir.h"
#include "lib/base/arena.h"
#include "lib/base/rng.h"
#include "test.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHELL(command) ((const char *const[]){"sh", "-c", command, NULL})
#define LONG_US        (60 * KITH_SEC)

/* A death signal selects fork() instead of posix_spawn(), and both must give the same child. */
static const int death_signals[] = {0, SIGKILL};

static const char *output_of(struct buf *out, struct spawn_plan plan, int death_signal)
{
    plan.fds[0] = SPAWN_NULL;
    plan.fds[1] = SPAWN_PIPE;
    plan.fds[2] = SPAWN_INHERIT;
    plan.fds_n = 3;
    plan.death_signal = death_signal;
    buf_reset(out);
    assert_int_equal(spawn_capture(out, &plan, SIZE_MAX, LONG_US).status, 0);
    return buf_cstr(out);
}

static uint64_t status_field(const char *status, const char *name)
{
    const char *at = strstr(status, name);

    assert_non_null(at);
    return strtoull(at + strlen(name), NULL, 16);
}

static void signals_are_as_planned(void **state)
{
    (void)state;
    const uint64_t usr1 = SPAWN_SIGNAL(SIGUSR1), usr2 = SPAWN_SIGNAL(SIGUSR2), both = usr1 | usr2;
    struct buf out = {0};
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGUSR2, SIG_IGN);
    for (size_t i = 0; i < 2; i++) {
        struct spawn_plan plan = {.argv = (const char *const[]){"cat", "/proc/self/status", NULL}};
        const char *status = output_of(&out, plan, death_signals[i]);

        assert_int_equal(status_field(status, "SigBlk:") & both, usr1);
        assert_int_equal(status_field(status, "SigIgn:") & both, usr2);
        plan.sets_mask = true;
        plan.blocked = usr2;
        plan.reset_signals = SPAWN_ALL_SIGNALS;
        status = output_of(&out, plan, death_signals[i]);
        assert_int_equal(status_field(status, "SigBlk:"), usr2);
        assert_int_equal(status_field(status, "SigIgn:") & both, 0);
    }
    signal(SIGUSR2, SIG_DFL);
    sigprocmask(SIG_UNBLOCK, &set, NULL);
    buf_deinit(&out);
}

static void process_environment_is_as_planned(void **state)
{
    (void)state;
    const char *const *argv =
        SHELL("read -r pid _ _ _ group session _ < /proc/$$/stat; test -e /proc/$$/fd/40; "
              "echo $? $A $(pwd) $((pid == group)) $((pid == session))");
    char *env[] = {(char[]){"A=a"}, NULL};
    struct buf out = {0};

    assert_int_equal(dup2(STDERR_FILENO, 40), 40);
    for (size_t i = 0; i < 2; i++) {
        struct spawn_plan plan = {.argv = argv, .env = env, .cwd = "/proc"};

        assert_string_equal(output_of(&out, plan, death_signals[i]), "0 a /proc 0 0\n");
        plan.group = SPAWN_OWN_GROUP;
        plan.close_others = true;
        assert_string_equal(output_of(&out, plan, death_signals[i]), "1 a /proc 1 0\n");
        plan.group = SPAWN_OWN_SESSION;
        assert_string_equal(output_of(&out, plan, death_signals[i]), "1 a /proc 1 1\n");
    }
    close(40);
    buf_deinit(&out);
}

/* The parent's descriptors are the very numbers that the child's get. Each target writes its own number. */
static bool assigns_descriptors(struct rng *rng, int death_signal)
{
    struct spawn_plan plan = {.argv = SHELL("for i in 0 1 2 3 4 5; do printf $i >&$i; done"),
                              .fds_n = SPAWN_FDS_MAX,
                              .death_signal = death_signal};
    char expected[SPAWN_FDS_MAX][SPAWN_FDS_MAX + 1] = {{0}};

    closefrom(0);
    for (int fd = 0; fd < SPAWN_FDS_MAX; fd++) {
        if (memfd_create("target", MFD_CLOEXEC) != fd)
            return false;
        plan.fds[fd] = (int)rng_below(rng, SPAWN_FDS_MAX);
        expected[plan.fds[fd]][strlen(expected[plan.fds[fd]])] = (char)('0' + fd);
    }
    bool good = spawn_run(&plan).status == 0 && dup(0) == SPAWN_FDS_MAX; /* nothing has leaked */

    for (int fd = 0; fd < SPAWN_FDS_MAX; fd++) {
        char text[SPAWN_FDS_MAX + 1] = "";

        good = good && pread(fd, text, SPAWN_FDS_MAX, 0) >= 0 && strcmp(text, expected[fd]) == 0;
    }
    return good;
}

static void descriptors_may_overlap(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 40; seed++) {
        struct rng rng;
        pid_t pid = spawn_fork(SIGKILL);

        rng_seed(&rng, seed);
        if (pid == 0)
            _exit(!assigns_descriptors(&rng, death_signals[seed % 2]));
        if (spawn_wait(pid) != 0)
            fail_msg("seed %u", (unsigned)seed);
    }
}

static void exit_with_errno(const void *arg)
{
    (void)arg;
    _exit(errno);
}

static void failures_are_reported(void **state)
{
    (void)state;
    struct spawn_plan plan = {.argv = (const char *const[]){"true", NULL}, .cwd = "/proc"};

    assert_int_equal(spawn_run(&plan).status, 0);
    plan.no_search = true;
    assert_int_equal(spawn_run(&plan).error, ENOENT);
    plan.death_signal = SIGKILL;
    assert_int_equal(spawn_run(&plan).status, W_EXITCODE(SPAWN_EXEC_FAILED, 0));
    plan.exec_failed = exit_with_errno;
    assert_int_equal(spawn_run(&plan).status, W_EXITCODE(ENOENT, 0));
    assert_int_equal(
        spawn_run(&(struct spawn_plan){.argv = plan.argv, .fds = {-1}, .fds_n = 1}).error, EBADF);
}

static void a_program_is_killed_at_a_limit(void **state)
{
    (void)state;
    struct spawn_plan plan = {
        .argv = SHELL("exec sleep 100"), .fds = {SPAWN_NULL, SPAWN_PIPE}, .fds_n = 2};
    struct buf out = {0};

    assert_int_equal(spawn_capture(&out, &plan, 10, 50 * KITH_MS).error, ETIMEDOUT);
    plan.argv = SHELL("exec sleep 100 >&-");
    assert_int_equal(spawn_capture(&out, &plan, 10, 50 * KITH_MS).error, ETIMEDOUT);
    plan.argv = SHELL("printf 0123456789; exit 3");
    assert_int_equal(spawn_capture(&out, &plan, 10, LONG_US).status, W_EXITCODE(3, 0));
    assert_int_equal(spawn_capture(&out, &plan, 9, LONG_US).error, EFBIG);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    buf_deinit(&out);
}

static bool has_no_errors(void *errors)
{
    return ((struct buf *)errors)->len == 0;
}

static void a_monitor_separates_streams_and_can_cancel(void **state)
{
    (void)state;
    struct buf out = {0}, errors = {0};
    struct spawn_plan plan = {.argv =
                                  SHELL("head -c 300000 /dev/zero; echo bad >&2; exec sleep 100"),
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_ERROR_PIPE},
                              .fds_n = 3};
    struct spawn_monitor monitor = {
        .output = &out, .errors = &errors, .on_progress = has_no_errors, .arg = &errors};

    assert_int_equal(spawn_run_monitored(&plan, &monitor).error, ECANCELED);
    assert_string_equal(buf_cstr(&errors), "bad\n");
    buf_reset(&out);
    plan.argv = SHELL("head -c 300000 /dev/zero");
    monitor.on_progress = NULL;
    assert_int_equal(spawn_run_monitored(&plan, &monitor).status, 0);
    assert_int_equal(out.len, 300000);
    buf_deinit(&out);
    buf_deinit(&errors);
}

/* cat keeps the output open until the test closes its input. */
static void a_descendant_does_not_delay_the_result(void **state)
{
    (void)state;
    struct buf out = {0};
    int ends[2];

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    struct spawn_plan plan = {.argv = SHELL("cat <&3 & echo done"),
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_NULL, ends[0]},
                              .fds_n = 4};

    assert_int_equal(spawn_capture(&out, &plan, SIZE_MAX, LONG_US).status, 0);
    assert_string_equal(buf_cstr(&out), "done\n");
    close(ends[0]);
    close(ends[1]);
    buf_deinit(&out);
}

/* The program holds a pipe open for as long as it lives. */
static void a_child_dies_with_its_parent(void **state)
{
    (void)state;
    int ends[2];

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    pid_t parent = spawn_fork(/* death_signal= */ 0);

    if (parent == 0) {
        struct spawn_plan plan = {.argv = SHELL("echo; exec sleep 100"),
                                  .fds = {SPAWN_NULL, SPAWN_PIPE, ends[1]},
                                  .fds_n = 3,
                                  .death_signal = SIGKILL};
        pid_t child;
        int fd;
        char started;

        _exit(spawn_piped(&child, &fd, &plan) != 0 || read(fd, &started, 1) != 1);
    }
    close(ends[1]);
    assert_int_equal(spawn_wait(parent), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = ends[0]}, 1, LONG_US / KITH_MS), 1);
    close(ends[0]);
}

static void only_executable_files_in_absolute_directories_are_found(void **state)
{
    (void)state;
    struct temp_dir dir;
    struct arena mem = {0};
    char found[512];
    const char *path = getenv("PATH");
    const char *saved = arena_str(&mem, bytes_str(path ? path : "/usr/bin:/bin"));

    temp_dir_create(&dir);
    const char *decoy = arena_printf(&mem, "%s/sh", dir.path);

    setenv("PATH", arena_printf(&mem, ":../../../../../../../../bin:%s:/bin", dir.path), 1);
    assert_int_equal(mkdir(decoy, 0700), 0);
    assert_true(spawn_find_program(found, sizeof(found), "sh"));
    assert_string_equal(found, "/bin/sh");
    assert_int_equal(rmdir(decoy), 0);
    assert_int_equal(mknod(decoy, S_IFREG | 0600, 0), 0);
    assert_true(spawn_find_program(found, sizeof(found), "sh"));
    assert_string_equal(found, "/bin/sh");
    assert_int_equal(unlink(decoy), 0);
    assert_int_equal(symlink("/bin/sh", decoy), 0);
    assert_true(spawn_find_program(found, sizeof(found), "sh"));
    assert_string_equal(found, decoy);
    assert_false(spawn_find_program(found, sizeof("/bin/sh"), "sh-with-a-long-name"));
    unsetenv("PATH");
    assert_true(spawn_find_program(found, sizeof(found), "ldconfig")); /* it is in sbin */
    setenv("PATH", saved, 1);
    temp_dir_remove(&dir);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(signals_are_as_planned),
        cmocka_unit_test(process_environment_is_as_planned),
        cmocka_unit_test(descriptors_may_overlap),
        cmocka_unit_test(failures_are_reported),
        cmocka_unit_test(a_program_is_killed_at_a_limit),
        cmocka_unit_test(a_monitor_separates_streams_and_can_cancel),
        cmocka_unit_test(a_descendant_does_not_delay_the_result),
        cmocka_unit_test(a_child_dies_with_its_parent),
        cmocka_unit_test(only_executable_files_in_absolute_directories_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
