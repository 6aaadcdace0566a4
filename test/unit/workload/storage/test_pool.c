/* The loop device of a pool, as sysfs shows it. Each task has a mount namespace, so its mount ends with it. */
#include "workload/storage/pool.h"

#include "../../daemon/store/temp_dir.h"
#include "lib/os/spawn.h"
#include "workload/runtime/storage_layout.h"
#include "workload/storage/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/loop.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "test.h"

#define TIMEOUT_S 30
#define KILLS     5

struct task {
    pid_t pid;
    int outcome_fd;
};

enum outcome : char { OUTCOME_FAILED, OUTCOME_MOUNTED, OUTCOME_UNSUPPORTED };

static unsigned long failing_request;
static int failing_errno;

int __real_ioctl(int fd, unsigned long request, void *argument);
int __wrap_ioctl(int fd, unsigned long request, void *argument);

int __wrap_ioctl(int fd, unsigned long request, void *argument)
{
    if (request != failing_request)
        return __real_ioctl(fd, request, argument);
    errno = failing_errno;
    return -1;
}

static enum outcome mount_pool(const char *data)
{
    struct backup_job job = {.data = data};
    struct pool p;

    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        return OUTCOME_UNSUPPORTED;
    if (pool_open(&p, &job, true))
        return p.image ? OUTCOME_MOUNTED : OUTCOME_UNSUPPORTED;
    fprintf(stderr, BYTES_FMT "\n", BYTES_ARG(buf_bytes(&job.why)));
    return OUTCOME_FAILED;
}

static struct task start_task(const char *data)
{
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    pid_t pid = spawn_fork(SIGKILL);

    if (pid == 0) {
        enum outcome outcome = mount_pool(data);

        _exit(write(ends[1], &outcome, 1) != 1 || pause());
    }
    assert_true(pid > 0);
    close(ends[1]);
    return (struct task){pid, ends[0]};
}

static enum outcome await_outcome(struct task task)
{
    enum outcome outcome = OUTCOME_FAILED;

    assert_int_equal(read(task.outcome_fd, &outcome, 1), 1);
    return outcome;
}

static void kill_task(struct task task)
{
    assert_int_equal(kill(task.pid, SIGKILL), 0);
    assert_int_equal(waitpid(task.pid, NULL, 0), task.pid);
    close(task.outcome_fd);
}

static bool file_contains(const char *path, const char *text)
{
    char line[512] = "";
    FILE *file = fopen(path, "re");

    if (!file)
        return false;
    bool found = fgets(line, sizeof(line), file) && strstr(line, text);

    (void)fclose(file);
    return found;
}

/* Counts the loop devices of images below `data` whose attribute in sysfs contains `value`. */
static unsigned count_devices(const char *data, const char *attribute, const char *value)
{
    struct arena mem = {0};
    glob_t devices = {0};
    unsigned n = 0;

    (void)glob("/sys/block/loop*", 0, NULL, &devices);
    for (size_t k = 0; k < devices.gl_pathc; k++) {
        const char *device = devices.gl_pathv[k];

        n +=
            file_contains(arena_printf(&mem, "%s/loop/backing_file", device), strrchr(data, '/')) &&
            file_contains(arena_printf(&mem, "%s/%s", device, attribute), value);
    }
    globfree(&devices);
    arena_deinit(&mem);
    return n;
}

static void await_devices(const char *data, unsigned n)
{
    for (time_t start = time(NULL); count_devices(data, "size", "") != n; usleep(100)) {
        if (time(NULL) - start > TIMEOUT_S)
            fail_msg("%s has %u loop devices instead of %u", data, count_devices(data, "size", ""),
                     n);
    }
}

static void create_pool_or_skip(struct temp_dir *data)
{
    temp_dir_create(data);
    struct task task = start_task(data->path);
    enum outcome outcome = await_outcome(task);

    kill_task(task);
    if (outcome == OUTCOME_UNSUPPORTED) {
        temp_dir_remove(data);
        print_message("skipped: needs root, btrfs and a loop device\n");
        skip();
    }
    assert_int_equal(outcome, OUTCOME_MOUNTED);
    await_devices(data->path, 0);
}

static void a_killed_task_leaves_no_loop_device(void **state)
{
    struct temp_dir data;

    (void)state;
    create_pool_or_skip(&data);
    for (unsigned k = 0; k < KILLS; k++) {
        struct task task = start_task(data.path);

        await_devices(data.path, 1);
        kill_task(task);
        await_devices(data.path, 0);
    }
    temp_dir_remove(&data);
}

static void a_device_that_losetup_has_left_is_reused_and_released(void **state)
{
    struct temp_dir data;
    struct arena mem = {0};

    (void)state;
    create_pool_or_skip(&data);
    const char *argv[] = {"losetup", "--find", temp_dir_path(&data, "data/" POOL_IMAGE), NULL};

    assert_int_equal(subprocess_run(&(struct subprocess){.argv = argv}, &mem), 0);
    struct task task = start_task(data.path);

    assert_int_equal(await_outcome(task), OUTCOME_MOUNTED);
    assert_int_equal(count_devices(data.path, "size", ""), 1);
    kill_task(task);
    await_devices(data.path, 0);
    arena_deinit(&mem);
    temp_dir_remove(&data);
}

/* tmpfs lacks it before Linux 6.6. */
static bool has_direct_io(const struct temp_dir *data)
{
    int fd = open(temp_dir_path(data, "data/" POOL_IMAGE), O_RDONLY | O_DIRECT | O_CLOEXEC);

    return fd >= 0 && close(fd) == 0;
}

static void mounts_in_two_namespaces_share_one_loop_device(void **state)
{
    struct temp_dir data;

    (void)state;
    create_pool_or_skip(&data);
    struct task first = start_task(data.path), second = start_task(data.path);

    assert_int_equal(await_outcome(first), OUTCOME_MOUNTED);
    assert_int_equal(await_outcome(second), OUTCOME_MOUNTED);
    assert_int_equal(count_devices(data.path, "size", ""), 1);
    assert_int_equal(count_devices(data.path, "queue/logical_block_size", "4096"), 1);
    assert_int_equal(count_devices(data.path, "loop/dio", "1"), has_direct_io(&data));
    kill_task(first);
    kill_task(second);
    await_devices(data.path, 0);
    temp_dir_remove(&data);
}

static void a_failed_search_attaches_no_second_device(void **state)
{
    struct temp_dir data;

    (void)state;
    create_pool_or_skip(&data);
    struct task first = start_task(data.path);

    assert_int_equal(await_outcome(first), OUTCOME_MOUNTED);
    failing_request = LOOP_GET_STATUS64;
    failing_errno = ENOMEM;
    struct task second = start_task(data.path);

    failing_request = 0;
    assert_int_equal(await_outcome(second), OUTCOME_FAILED);
    assert_int_equal(count_devices(data.path, "size", ""), 1);
    kill_task(first);
    kill_task(second);
    temp_dir_remove(&data);
}

static void the_same_holds_before_linux_5_8(void **state)
{
    failing_request = LOOP_CONFIGURE;
    failing_errno = EINVAL;
    mounts_in_two_namespaces_share_one_loop_device(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_killed_task_leaves_no_loop_device),
        cmocka_unit_test(a_device_that_losetup_has_left_is_reused_and_released),
        cmocka_unit_test(mounts_in_two_namespaces_share_one_loop_device),
        cmocka_unit_test(a_failed_search_attaches_no_second_device),
        cmocka_unit_test(the_same_holds_before_linux_5_8),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
