/* The daemon's notifications to systemd. */
#include "daemon/systemd.h"
#include "rig.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "test.h"

/* Plays systemd's part: the socket that $NOTIFY_SOCKET names. */
struct manager {
    char *dir;
    int fd;
};

static struct manager manager_new(void)
{
    struct manager m = {.dir = rig_temp_dir(), .fd = socket(AF_UNIX, SOCK_DGRAM, 0)};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    snprintf(at.sun_path, sizeof at.sun_path, "%s/notify", m.dir);
    assert_int_equal(bind(m.fd, (struct sockaddr *)&at, sizeof at), 0);
    setenv("NOTIFY_SOCKET", at.sun_path, 1);
    return m;
}

static void manager_free(struct manager *m)
{
    close(m->fd);
    rig_remove(m->dir);
    free(m->dir);
    unsetenv("NOTIFY_SOCKET");
    unsetenv("WATCHDOG_USEC");
    unsetenv("WATCHDOG_PID");
}

/* Whether this was said next; "": nothing. */
static bool hears(const struct manager *m, const char *what)
{
    char text[64] = "";
    (void)!recv(m->fd, text, sizeof text - 1, MSG_DONTWAIT);
    return strcmp(text, what) == 0;
}

static void systemd_is_notified_of_start_and_stop(void **state)
{
    (void)state;
    struct manager m = manager_new();
    struct notify n;
    notify_open(&n);
    notify_ready(&n);
    assert_true(hears(&m, "READY=1"));
    notify_keepalive(&n, KITH_SEC);
    assert_true(hears(&m, "")); /* it has no watchdog */
    notify_stopping(&n);
    assert_true(hears(&m, "STOPPING=1"));
    notify_keepalive(&n, 2 * KITH_SEC);
    assert_true(hears(&m, "EXTEND_TIMEOUT_USEC=60000000"));
    notify_close(&n);
    manager_free(&m);
}

static void watchdog_is_pinged_at_half_its_interval(void **state)
{
    (void)state;
    struct manager m = manager_new();
    struct notify n;
    char own[16];
    snprintf(own, sizeof own, "%d", getpid());
    setenv("WATCHDOG_USEC", "10000000", 1);
    setenv("WATCHDOG_PID", own, 1);
    notify_open(&n);
    notify_keepalive(&n, 100 * KITH_SEC);
    assert_true(hears(&m, "WATCHDOG=1"));
    notify_keepalive(&n, 104 * KITH_SEC);
    assert_true(hears(&m, ""));
    notify_keepalive(&n, 105 * KITH_SEC);
    assert_true(hears(&m, "WATCHDOG=1"));
    notify_close(&n);
    setenv("WATCHDOG_PID", "1", 1); /* of somebody else */
    notify_open(&n);
    notify_keepalive(&n, 200 * KITH_SEC);
    assert_true(hears(&m, ""));
    notify_close(&n);
    manager_free(&m);
}

static void without_systemd_nothing_is_sent(void **state)
{
    (void)state;
    struct notify n;
    unsetenv("NOTIFY_SOCKET");
    notify_open(&n);
    assert_int_equal(n.fd, -1);
    notify_ready(&n);
    notify_keepalive(&n, KITH_SEC);
    notify_close(&n);
    setenv("NOTIFY_SOCKET", "/nowhere/notify", 1);
    notify_open(&n);
    assert_int_equal(n.fd, -1);
    unsetenv("NOTIFY_SOCKET");
}

/* Runs a query with this script as systemctl, and polls it at the time `now_us`. */
static enum shutdown_scope run_query(const char *script, kith_time now_us)
{
    char *dir = rig_temp_dir();
    char path[512];
    snprintf(path, sizeof path, "%s/systemctl", dir);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "#!/bin/sh\n%s\n", script);
    fclose(file);
    chmod(path, 0755);
    struct shutdown_query q = {0};
    enum shutdown_scope scope;
    assert_int_equal(shutdown_query_start(&q, path, 0), SHUTDOWN_UNKNOWN);
    assert_int_equal(shutdown_query_start(&q, "/nowhere/second-signal", 0), SHUTDOWN_UNKNOWN);
    assert_int_equal(shutdown_query_deadline(&q, 0), SHUTDOWN_QUERY_POLL_US);
    while ((scope = shutdown_query_poll(&q, now_us)) == SHUTDOWN_UNKNOWN)
        usleep(1000);
    assert_int_equal(shutdown_query_poll(&q, now_us), SHUTDOWN_UNKNOWN);
    assert_int_equal(shutdown_query_deadline(&q, now_us), KITH_NEVER);
    rig_remove(dir);
    free(dir);
    return scope;
}

static void system_shutdown_is_detected(void **state)
{
    (void)state;
    assert_int_equal(run_query("[ \"$1\" = is-system-running ] && echo stopping; exit 1", 0),
                     SHUTDOWN_SYSTEM);
    assert_int_equal(run_query("echo running", 0), SHUTDOWN_DAEMON);
    assert_int_equal(run_query("echo degraded; exit 1", 0), SHUTDOWN_DAEMON);
    assert_int_equal(run_query("echo stopping by and by", 0), SHUTDOWN_DAEMON);
    assert_int_equal(run_query("exit 1", 0), SHUTDOWN_DAEMON);
}

static void failing_systemctl_means_no_shutdown(void **state)
{
    (void)state;
    struct shutdown_query q = {0};
    assert_int_equal(shutdown_query_start(&q, "/nowhere/systemctl", 0), SHUTDOWN_DAEMON);
    assert_int_equal(run_query("exec sleep 1000", SHUTDOWN_QUERY_TIMEOUT_US), SHUTDOWN_DAEMON);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(systemd_is_notified_of_start_and_stop),
        cmocka_unit_test(watchdog_is_pinged_at_half_its_interval),
        cmocka_unit_test(without_systemd_nothing_is_sent),
        cmocka_unit_test(system_shutdown_is_detected),
        cmocka_unit_test(failing_systemctl_means_no_shutdown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
