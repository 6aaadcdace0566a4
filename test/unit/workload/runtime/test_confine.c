/* Control groups of instances, in trees of files as kernels show them, and in this machine's own where it has them. */
#include "test.h"

#include "../../daemon/rig.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/memory_group.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define V1(controller)                                                                             \
    "31 23 0:2 / /sys/fs/cgroup/" controller " rw - cgroup cgroup rw," controller "\n"
#define V2 "30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"

static const struct usage_limits all = {
    .cpu_millis = 1500, .memory_bytes = 64 << 20, .processes = 20};

static void put(const char *root, const char *path, const char *text)
{
    char full[512];
    snprintf(full, sizeof full, "%s%s", root, path);
    for (char *slash = strchr(full + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(full, 0755);
        *slash = '/';
    }
    FILE *file = fopen(full, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void assert_file(const char *root, const char *path, const char *text)
{
    char full[512], is[128] = "";
    snprintf(full, sizeof full, "%s%s", root, path);
    FILE *file = fopen(full, "r");
    if (file == NULL)
        fail_msg("no %s", path);
    assert_non_null(fgets(is, sizeof is, file));
    fclose(file);
    assert_string_equal(is, text);
}

static void v1_has_a_group_for_each_limit_below_the_daemons(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256];
    struct confined c;
    put(root, "/proc/self/mountinfo", V1("cpu") V1("memory") V1("pids"));
    put(root, "/proc/self/cgroup", "3:pids:/\n2:memory:/box\n1:cpu:/\n");
    put(root, "/sys/fs/cgroup/cpu/x", "");
    put(root, "/sys/fs/cgroup/pids/x", "");
    put(root, "/sys/fs/cgroup/memory/box/x", "");
    assert_int_equal(confine_make(&c, root, &all, "a", why, sizeof why), 0);
    assert_file(root, "/sys/fs/cgroup/cpu/kith-instances/a/cpu.cfs_quota_us", "150000");
    assert_file(root, "/sys/fs/cgroup/memory/box/kith-instances/a/memory.limit_in_bytes",
                "67108864");
    assert_file(root, "/sys/fs/cgroup/memory/box/kith-instances/a/memory.memsw.limit_in_bytes",
                "67108864");
    assert_file(root, "/sys/fs/cgroup/pids/kith-instances/a/pids.max", "20");
    assert_false(confine_was_oom_killed(&c));
    put(root, "/sys/fs/cgroup/memory/box/kith-instances/a/memory.oom_control",
        "oom_kill_disable 0\nunder_oom 0\noom_kill 3\n");
    assert_true(confine_was_oom_killed(&c));
    rig_remove(root);
    free(root);
}

static void v2_has_one_group_for_all(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256];
    struct confined c;
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/self/cgroup", "0::/\n");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "cpuset cpu io memory pids\n");
    assert_int_equal(confine_make(&c, root, &all, "a", why, sizeof why), 0);
    assert_file(root, "/sys/fs/cgroup/cgroup.subtree_control", "+cpu +memory +pids");
    assert_file(root, "/sys/fs/cgroup/kith-instances/cgroup.subtree_control", "+cpu +memory +pids");
    assert_file(root, "/sys/fs/cgroup/kith-instances/a/cpu.max", "150000 100000");
    assert_file(root, "/sys/fs/cgroup/kith-instances/a/memory.max", "67108864");
    assert_file(root, "/sys/fs/cgroup/kith-instances/a/memory.swap.max", "0");
    assert_file(root, "/sys/fs/cgroup/kith-instances/a/pids.max", "20");
    assert_file(root, "/sys/fs/cgroup/kith-instances/a/memory.oom.group", "1");
    const struct usage_limits docker = {
        .memory_bytes = 8192, .swap_bytes = 4096, .cpu_shares = 512, .oom_kill = OOM_KILL_PROCESS};
    assert_int_equal(confine_make(&(struct confined){0}, root, &docker, "b", why, sizeof why), 0);
    assert_file(root, "/sys/fs/cgroup/kith-instances/b/memory.swap.max", "4096");
    assert_file(root, "/sys/fs/cgroup/kith-instances/b/memory.oom.group", "0");
    assert_file(root, "/sys/fs/cgroup/kith-instances/b/cpu.weight", "50");
    put(root, "/sys/fs/cgroup/kith-instances/a/memory.events", "max 7\noom 1\noom_kill 1\n");
    assert_true(confine_was_oom_killed(&c));
    rig_remove(root);
    free(root);
}

/* What the kernel does with writes to cgroup.subtree_control, which plain files do not (cgroup-v2.rst). */
static struct {
    bool simulated;
    int busy_writes;    /* so many fail, because a process is in the group itself */
    const char *absent; /* a write that names this controller fails as a whole */
    char enabled[64];
} kernel;

ssize_t write(int fd, const void *data, size_t len)
{
    if (!kernel.simulated || len == 0 || *(const char *)data != '+')
        return syscall(SYS_write, fd, data, len);
    if (kernel.busy_writes > 0) {
        kernel.busy_writes--;
        errno = EBUSY;
        return -1;
    }
    if (kernel.absent != NULL && memmem(data, len, kernel.absent, strlen(kernel.absent)) != NULL) {
        errno = ENOENT;
        return -1;
    }
    size_t used = strlen(kernel.enabled);
    snprintf(kernel.enabled + used, sizeof kernel.enabled - used, "%.*s;", (int)len,
             (const char *)data);
    return (ssize_t)len;
}

/* Limits memory in the scope of a host with systemd. Returns the controllers that were enabled for that. */
static const char *limit_memory_in_scope(int busy_writes, const char *absent)
{
    char *root = rig_temp_dir(), why[256] = "";
    struct confined c;
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/self/cgroup", "0::/\n");
    put(root, "/run/systemd/system/unit", "");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "memory pids\n");
    put(root, "/sys/fs/cgroup/system.slice/kith-instances.scope/cgroup.procs", "42\n");
    kernel.busy_writes = busy_writes;
    kernel.absent = absent;
    kernel.enabled[0] = '\0';
    kernel.simulated = true;
    int rc = confine_make(&c, root, &(struct usage_limits){.memory_bytes = 64 << 20}, "a", why,
                          sizeof why);
    kernel.simulated = false;
    if (rc != 0)
        fail_msg("%s", why);
    assert_file(root, "/sys/fs/cgroup/system.slice/kith-instances.scope/a/memory.max", "67108864");
    rig_remove(root);
    free(root);
    return kernel.enabled;
}

static void a_runner_that_is_still_in_the_scopes_top_group_is_waited_for(void **state)
{
    (void)state;
    assert_string_equal(limit_memory_in_scope(3, NULL), "+cpu +memory +pids;");
    assert_int_equal(kernel.busy_writes, 0);
}

/* Like a busy systemd, it creates the group at once, and moves the process later. `found` lists the group by then. */
static const char slow_busctl[] =
    "#!/bin/sh\n"
    "export PATH=/usr/bin:/bin\n"
    "cd \"${0%/*}\" && scope=sys/fs/cgroup/system.slice/kith-instances.scope\n"
    "mkdir -p $scope && printf once >>requests\n"
    "(sleep 0.2; printf '[%s]' $(ls $scope) >found; echo $PPID >$scope/cgroup.procs) &\n";

static void the_leaf_is_entered_after_systemd_has_moved_the_runner(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256] = "", busctl[PATH_MAX], path[PATH_MAX];
    const char *inherited = getenv("PATH");
    struct confined c;
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/run/systemd/system/unit", "");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "memory pids\n");
    put(root, "/busctl", slow_busctl);
    snprintf(busctl, sizeof busctl, "%s/busctl", root);
    assert_int_equal(chmod(busctl, 0755), 0);
    snprintf(path, sizeof path, "%s", inherited != NULL ? inherited : "/usr/bin:/bin");
    setenv("PATH", root, 1);
    int rc = confine_make(&c, root, &(struct usage_limits){.processes = 5}, "a", why, sizeof why);
    setenv("PATH", path, 1);
    assert_int_equal(rc, 0);
    assert_file(root, "/found", "[]");
    assert_file(root, "/requests", "once");
    assert_file(root, "/sys/fs/cgroup/system.slice/kith-instances.scope/hold/cgroup.procs", "0");
    rig_remove(root);
    free(root);
}

static void a_missing_controller_does_not_fail_the_other_limits(void **state)
{
    (void)state;
    assert_string_equal(limit_memory_in_scope(0, "+cpu"), "+memory;+pids;");
}

static void parent_group_is_idle_while_all_its_instances_are(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256];
    struct confined pool, gone, shop;
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/self/cgroup", "0::/\n");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "cpu memory pids\n");
    assert_int_equal(confine_make(&pool, root, &all, "pool", why, sizeof why), 0);
    assert_int_equal(confine_make(&gone, root, &all, "gone", why, sizeof why), 0);
    assert_int_equal(confine_enter(&pool), 0);
    confine_set_idle(pool.dirs[CONFINE_CPU], true);
    assert_file(root, "/sys/fs/cgroup/kith-instances/pool/cpu.idle", "1");
    assert_file(root, "/sys/fs/cgroup/kith-instances/cpu.idle", "1");

    assert_int_equal(confine_make(&shop, root, &all, "shop", why, sizeof why), 0);
    assert_file(root, "/sys/fs/cgroup/kith-instances/cpu.idle", "0");
    assert_int_equal(confine_enter(&shop), 0);
    confine_set_idle(pool.dirs[CONFINE_CPU], true);
    assert_file(root, "/sys/fs/cgroup/kith-instances/cpu.idle", "0");

    put(root, "/sys/fs/cgroup/kith-instances/shop/cgroup.procs", "");
    confine_set_idle(pool.dirs[CONFINE_CPU], true);
    assert_file(root, "/sys/fs/cgroup/kith-instances/cpu.idle", "1");
    confine_set_idle(pool.dirs[CONFINE_CPU], false);
    assert_file(root, "/sys/fs/cgroup/kith-instances/cpu.idle", "0");
    rig_remove(root);
    free(root);
}

/* On a hybrid host v2 is mounted, too, and has no controllers. */
static void unsupported_limits_are_reported(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256];
    struct confined c;
    put(root, "/proc/self/mountinfo", V2 V1("pids"));
    put(root, "/proc/self/cgroup", "1:pids:/\n0::/\n");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "\n");
    put(root, "/sys/fs/cgroup/pids/x", "");
    assert_int_equal(confine_make(&c, root, &all, "a", why, sizeof why), 1);
    assert_non_null(strstr(why, "cannot limit CPU"));
    why[0] = '\0';
    assert_int_equal(confine_check(root, &all, why, sizeof why), 1);
    assert_non_null(strstr(why, "cannot limit CPU"));
    struct usage_limits one = {.processes = 5};
    assert_int_equal(confine_check(root, &one, why, sizeof why), 0);
    assert_int_equal(confine_make(&c, root, &one, "a", why, sizeof why), 0);
    assert_file(root, "/sys/fs/cgroup/pids/kith-instances/a/pids.max", "5");
    rig_remove(root);
    free(root);
}

/* More memory than the limit, with the group entered. Returns when it cannot be had. */
static void want_memory(const struct confined *c)
{
    const size_t bytes = 64 << 20;
    if (confine_enter(c) != 0)
        _exit(3);
    char *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    for (size_t i = 0; memory != MAP_FAILED && i < bytes; i += 4096)
        memory[i] = 1;
    _exit(0);
}

static void oom_kill_is_detected(void **state)
{
    (void)state;
    char why[256];
    struct confined c;
    struct usage_limits one = {.memory_bytes = 16 << 20};
    int status;
    if (confine_make(&c, "", &one, "kith-test-confine", why, sizeof why) != 0) {
        print_message("skipped: %s\n", why);
        skip();
    }
    pid_t pid = fork();
    if (pid == 0)
        want_memory(&c);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    assert_true(confine_was_oom_killed(&c));
    confine_remove(&c);
    assert_int_not_equal(access(c.dirs[CONFINE_MEMORY], F_OK), 0);
}

/* The instance's kith-run is gone, but its children still run. */
static void a_sweep_ends_what_is_left_in_a_group(void **state)
{
    (void)state;
    char why[256];
    struct confined c;
    struct usage_limits one = {.processes = 5};
    int status;
    if (confine_make(&c, "", &one, "kith-test-sweep", why, sizeof why) != 0) {
        print_message("skipped: %s\n", why);
        skip();
    }
    int in[2];
    char byte;
    assert_int_equal(pipe(in), 0);
    pid_t pid = fork();
    if (pid == 0) {
        if (confine_enter(&c) == 0 && write(in[1], "", 1) == 1)
            pause();
        _exit(3);
    }
    close(in[1]);
    assert_int_equal(read(in[0], &byte, 1), 1);
    close(in[0]);
    signal(SIGCHLD, SIG_IGN); /* nobody waits for it, as if it were process 1's */
    confine_sweep("", "kith-test-sweep");
    signal(SIGCHLD, SIG_DFL);
    assert_int_not_equal(access(c.dirs[CONFINE_PROCESSES], F_OK), 0);
    assert_int_equal(waitpid(pid, &status, 0), -1);
}

static void cpuset_is_not_the_cpu_controller(void **state)
{
    (void)state;
    char *root = rig_temp_dir(), why[256];
    struct confined c;
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/self/cgroup", "0::/\n");
    put(root, "/sys/fs/cgroup/cgroup.controllers", "cpuset memory pids\n");
    assert_int_equal(confine_make(&c, root, &all, "a", why, sizeof why), 1);
    assert_non_null(strstr(why, "controller is not available"));
    rig_remove(root);
    free(root);
}

static void v2_memory_is_read_from_the_tightest_ancestor(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/7/cgroup", "0::/box/app\n");
    put(root, "/proc/meminfo", "MemTotal: 100 kB\nMemFree: 1 kB\nMemAvailable: 50 kB\n");
    put(root, "/sys/fs/cgroup/box/app/memory.max", "max\n");
    put(root, "/sys/fs/cgroup/box/app/memory.events", "max 9\noom 2\noom_kill 5\n");
    put(root, "/sys/fs/cgroup/box/app/memory.events.local", "oom 0\noom_kill 3\n");
    struct memory_group g = memory_group_find(root, 7);
    assert_int_equal(memory_group_count_kills(&g), 3);
    assert_int_equal(memory_group_count_ooms(&g), 2);
    struct memory_gauge gauge = memory_gauge_open(root, &g);
    assert_int_equal(memory_gauge_measure(&gauge, 0).available_bytes, 50 << 10);
    put(root, "/sys/fs/cgroup/box/memory.max", "9000\n");
    put(root, "/sys/fs/cgroup/box/memory.current", "8000\n");
    put(root, "/sys/fs/cgroup/box/memory.stat", "file 700\ninactive_file 200\nactive_file 30\n");
    assert_int_equal(memory_gauge_measure(&gauge, MEMORY_GAUGE_LIMIT_INTERVAL).total_bytes, 9000);
    put(root, "/sys/fs/cgroup/box/memory.current", "8100\n");
    assert_int_equal(memory_gauge_measure(&gauge, MEMORY_GAUGE_LIMIT_INTERVAL).available_bytes,
                     1130);
    memory_gauge_close(&gauge);
    memory_group_deinit(&g);
    rig_remove(root);
    free(root);
}

static void held_memory_has_no_page_cache(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    put(root, "/proc/self/mountinfo", V2);
    put(root, "/proc/7/cgroup", "0::/instance/init.scope\n");
    put(root, "/sys/fs/cgroup/instance/init.scope/memory.max", "max\n");
    put(root, "/sys/fs/cgroup/instance/memory.max", "67108864\n");
    put(root, "/sys/fs/cgroup/instance/memory.swap.current", "4\n");
    put(root, "/sys/fs/cgroup/instance/memory.stat",
        "anon 1000\nfile 90200\nshmem 200\nanon_thp 500\nslab_reclaimable 7000\nslab_unreclaimable 30\n");
    struct memory_group g = memory_group_find_limited(root, 7, (64 << 20) + 1);
    assert_int_equal(memory_group_measure_held(&g), 1234);
    memory_group_deinit(&g);
    assert_null(memory_group_find_limited(root, 7, 32 << 20).dir);
    rig_remove(root);
    free(root);
}

static void kills_of_the_host_are_found_beyond_the_first_page(void **state)
{
    (void)state;
    char *root = rig_temp_dir();
    struct buf text = {0};
    for (int i = 0; i < 400; i++)
        buf_printf(&text, "not_oom_kill %d\n", i);
    buf_str(&text, "oom_kill 42\npgrotated 1\n");
    put(root, "/proc/vmstat", buf_cstr(&text));
    struct memory_gauge gauge = memory_gauge_open(root, &(struct memory_group){0});
    assert_int_equal(memory_gauge_count_kills(&gauge), 42);
    assert_int_equal(memory_gauge_measure(&gauge, 0).total_bytes, 0);
    memory_gauge_close(&gauge);
    buf_deinit(&text);
    rig_remove(root);
    free(root);
}

static void put_faults(const char *root, bool in_group, uint64_t refault_mib, uint64_t major_faults)
{
    struct buf text = {0};

    buf_printf(&text, "nr_free_pages 1\nworkingset_refault_file %llu\npgmajfault %llu\n",
               (unsigned long long)(refault_mib << 20) / (unsigned long long)sysconf(_SC_PAGESIZE),
               (unsigned long long)major_faults);
    put(root, in_group ? "/sys/fs/cgroup/box/memory.stat" : "/proc/vmstat", buf_cstr(&text));
    buf_deinit(&text);
}

static void thrashing_needs_a_shortage_refaults_and_major_faults(void **state)
{
    (void)state;
    static const struct {
        uint64_t available_mib, refault_mib, major_faults; /* of 1 GiB, and in two seconds */
        bool is_thrashing;
    } cases[] = {
        {20, 400, 600, true},
        {100, 400, 600, false}, /* a database that is larger than the cache */
        {20, 400, 10, false},   /* a backup */
        {20, 30, 600, false},   /* a program starts */
    };

    for (size_t k = 0; k < 2 * sizeof(cases) / sizeof(*cases); k++) {
        char *root = rig_temp_dir(), text[64];
        bool in_group = k % 2;
        unsigned long long available_mib = cases[k / 2].available_mib;

        put(root, "/proc/self/mountinfo", V2);
        put(root, "/proc/7/cgroup", "0::/box/app\n");
        snprintf(text, sizeof(text), "MemTotal: %d kB\nMemAvailable: %llu kB\n",
                 in_group ? 8 << 20 : 1 << 20, in_group ? 4 << 20 : available_mib << 10);
        put(root, "/proc/meminfo", text);
        put(root, "/sys/fs/cgroup/box/memory.max", in_group ? "1073741824\n" : "max\n");
        snprintf(text, sizeof(text), "%llu\n", (1024 - available_mib) << 20);
        put(root, "/sys/fs/cgroup/box/memory.current", text);
        put_faults(root, in_group, 5000, 5000);
        struct memory_group g = memory_group_find(root, 7);
        struct memory_gauge gauge = memory_gauge_open(root, &g);

        assert_false(memory_gauge_detect_thrashing(&gauge, memory_gauge_measure(&gauge, KITH_SEC),
                                                   KITH_SEC));
        put_faults(root, in_group, 5000 + cases[k / 2].refault_mib,
                   5000 + cases[k / 2].major_faults);
        assert_int_equal(memory_gauge_detect_thrashing(
                             &gauge, memory_gauge_measure(&gauge, 3 * KITH_SEC), 3 * KITH_SEC),
                         cases[k / 2].is_thrashing);
        memory_gauge_close(&gauge);
        memory_group_deinit(&g);
        rig_remove(root);
        free(root);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(v1_has_a_group_for_each_limit_below_the_daemons),
        cmocka_unit_test(v2_memory_is_read_from_the_tightest_ancestor),
        cmocka_unit_test(held_memory_has_no_page_cache),
        cmocka_unit_test(kills_of_the_host_are_found_beyond_the_first_page),
        cmocka_unit_test(v2_has_one_group_for_all),
        cmocka_unit_test(a_runner_that_is_still_in_the_scopes_top_group_is_waited_for),
        cmocka_unit_test(the_leaf_is_entered_after_systemd_has_moved_the_runner),
        cmocka_unit_test(a_missing_controller_does_not_fail_the_other_limits),
        cmocka_unit_test(parent_group_is_idle_while_all_its_instances_are),
        cmocka_unit_test(unsupported_limits_are_reported),
        cmocka_unit_test(oom_kill_is_detected),
        cmocka_unit_test(a_sweep_ends_what_is_left_in_a_group),
        cmocka_unit_test(cpuset_is_not_the_cpu_controller),
        cmocka_unit_test(thrashing_needs_a_shortage_refaults_and_major_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
