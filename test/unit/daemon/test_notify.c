/* What systemd hears of a daemon that it started. */
#include "test.h"

#include "daemon/notify.h"
#include "rig.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Plays systemd's part: the socket that $NOTIFY_SOCKET names. */
struct manager {
    char *folder;
    int fd;
};

static struct manager manager_new(void)
{
    struct manager m = {.folder = rig_folder(), .fd = socket(AF_UNIX, SOCK_DGRAM, 0)};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    snprintf(at.sun_path, sizeof at.sun_path, "%s/notify", m.folder);
    assert_int_equal(bind(m.fd, (struct sockaddr *)&at, sizeof at), 0);
    setenv("NOTIFY_SOCKET", at.sun_path, 1);
    return m;
}

static void manager_free(struct manager *m)
{
    close(m->fd);
    rig_remove(m->folder);
    free(m->folder);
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

static void systemd_hears_of_the_start_and_the_end(void **state)
{
    (void)state;
    struct manager m = manager_new();
    struct notify n;
    notify_open(&n);
    notify_ready(&n);
    assert_true(hears(&m, "READY=1"));
    notify_turns(&n, KITH_SEC);
    assert_true(hears(&m, "")); /* it has no watchdog */
    notify_ends(&n);
    assert_true(hears(&m, "STOPPING=1"));
    notify_turns(&n, 2 * KITH_SEC);
    assert_true(hears(&m, "EXTEND_TIMEOUT_USEC=60000000"));
    notify_close(&n);
    manager_free(&m);
}

static void its_watchdog_hears_in_half_its_time(void **state)
{
    (void)state;
    struct manager m = manager_new();
    struct notify n;
    char own[16];
    snprintf(own, sizeof own, "%d", getpid());
    setenv("WATCHDOG_USEC", "10000000", 1);
    setenv("WATCHDOG_PID", own, 1);
    notify_open(&n);
    notify_turns(&n, 100 * KITH_SEC);
    assert_true(hears(&m, "WATCHDOG=1"));
    notify_turns(&n, 104 * KITH_SEC);
    assert_true(hears(&m, ""));
    notify_turns(&n, 105 * KITH_SEC);
    assert_true(hears(&m, "WATCHDOG=1"));
    notify_close(&n);
    setenv("WATCHDOG_PID", "1", 1); /* of somebody else */
    notify_open(&n);
    notify_turns(&n, 200 * KITH_SEC);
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
    notify_turns(&n, KITH_SEC);
    notify_close(&n);
    setenv("NOTIFY_SOCKET", "/nowhere/notify", 1);
    notify_open(&n);
    assert_int_equal(n.fd, -1);
    unsetenv("NOTIFY_SOCKET");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(systemd_hears_of_the_start_and_the_end),
        cmocka_unit_test(its_watchdog_hears_in_half_its_time),
        cmocka_unit_test(without_systemd_nothing_is_sent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
