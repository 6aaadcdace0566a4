#include "test.h"

#include "../rig.h"
#include "daemon/mesh/proxy_socket.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static char *dir;

static int listen_at(const char *name)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    snprintf(a.sun_path, sizeof a.sun_path, "%s/%s", dir, name);
    assert_int_equal(bind(fd, (const struct sockaddr *)&a, sizeof a), 0);
    assert_int_equal(listen(fd, 1), 0);
    return fd;
}

static bool is_there(const char *name)
{
    char path[100];
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return access(path, F_OK) == 0;
}

static void the_newest_worker_that_listens_is_found(void **state)
{
    (void)state;
    assert_int_equal(proxy_socket_find(dir), 0);
    int former = listen_at("admin.sock"); /* of a former release */
    assert_int_equal(proxy_socket_find(dir), 0);
    int second = listen_at("admin-9.sock"), third = listen_at("admin-10.sock");
    int other = listen_at("admin-11.sock.7.tmp"); /* HAProxy is about to name it */
    assert_int_equal(proxy_socket_find(dir), 10);
    close(third);
    assert_int_equal(proxy_socket_find(dir), 9);
    proxy_socket_clean(dir, 10);
    assert_false(is_there("admin-9.sock"));
    assert_true(is_there("admin-10.sock"));
    close(former);
    close(second);
    close(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_worker_that_listens_is_found),
    };
    dir = rig_temp_dir();
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    rig_remove(dir);
    free(dir);
    return failed;
}
