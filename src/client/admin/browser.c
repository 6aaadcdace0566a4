#include "client/admin/browser.h"

#include "lib/os/spawn.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SUFFIX ".html"

void browser_open(const char *url)
{
    const char *chosen = getenv("BROWSER");
    const char *argv[] = {chosen && *chosen ? chosen : "xdg-open", url, NULL};
    pid_t pid;

    (void)spawn_start(&pid, &(struct spawn_plan){.argv = argv,
                                                 .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL},
                                                 .fds_n = 3});
}

void browser_open_private(struct buf *ret_path, const char *url)
{
    char path[] = "/tmp/kith-XXXXXX" SUFFIX;
    int fd = strpbrk(url, "\"&") ? -1 : mkostemps(path, sizeof(SUFFIX) - 1, O_CLOEXEC);

    if (fd < 0)
        return;
    buf_str(ret_path, path);
    if (dprintf(fd, "<!doctype html><meta http-equiv=refresh content=\"0;url=%s\">\n", url) > 0)
        browser_open(path);
    close(fd);
}
