#include "daemon/system_down.h"
#include "os/spawn.h"
#include <string.h>
#include <unistd.h>
#include <utmpx.h>

#define BOOTED_BY_SYSTEMD "/run/systemd/system" /* sd_booted(3) */

bool system_says_stopping(const char *program)
{
    static const char stopping[] = "stopping\n";
    struct spawn_plan plan = {.argv = (const char *const[]){program, "is-system-running", NULL},
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3,
                              .sets_mask = true};
    struct buf text = {0};
    (void)spawn_capture(&text, &plan, strlen(stopping), SYSTEM_DOWN_TIMEOUT);
    bool is_stopping = bytes_equal_str(buf_bytes(&text), stopping);
    buf_deinit(&text);
    return is_stopping;
}

/* Run level 0 or 6, as init(8) writes it down. */
static bool runlevel_says_so(void)
{
    struct utmpx asked = {.ut_type = RUN_LVL};
    setutxent();
    const struct utmpx *found = getutxid(&asked);
    int level = found != NULL ? found->ut_pid % 256 : 0;
    endutxent();
    return level == '0' || level == '6';
}

bool system_is_going_down(void)
{
    return access(BOOTED_BY_SYSTEMD, F_OK) == 0 ? system_says_stopping("systemctl")
                                                : runlevel_says_so();
}
