#include "workload/runner/apparmor.h"

#include "lib/base/arena.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runner/child.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A changed profile needs a new name, because a loaded one is not replaced. */
#define NAME         "kith-container-2"
#define LIST_MAX     ((size_t)16 << 20)
#define LOAD_TIMEOUT (1 * KITH_MIN)

/* What no rule allows is denied: mounts, and signals and tracing beyond this profile. Signals are accepted from every
 * sender, because runc has a profile of its own on some systems. The socket families are those that seccomp refuses:
 * it cannot see the arguments of socketcall(), which 32-bit programs use. */
static const char profile[] =
    "profile " NAME " flags=(attach_disconnected, mediate_deleted) {\n"
    "  capability,\n"
    "  file,\n"
    "  network,\n"
    "  unix,\n"
    "  umount,\n"
    "  signal receive,\n"
    "  signal send peer=" NAME ",\n"
    "  ptrace (readby, tracedby),\n"
    "  ptrace (read, trace) peer=" NAME ",\n"
    "  deny network alg,\n"
    "  deny network vsock,\n"
    "  deny /proc/[^0-9]** w,\n"
    "  deny /proc/{kcore,sysrq-trigger} rklx,\n"
    "  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g]}** wklx,\n"
    "  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** r,\n"
    "}\n";

/* Returns false if the file cannot be read. */
static bool find_line(bool *ret, const char *path, const char *start)
{
    struct arena mem = {0};
    struct buf text = {0};
    bool is_readable = file_read(&text, path, LIST_MAX) == 0;

    *ret = bytes_starts(buf_bytes(&text), bytes_str(start)) ||
           strstr(buf_cstr(&text), arena_printf(&mem, "\n%s", start));
    buf_deinit(&text);
    arena_deinit(&mem);
    return is_readable;
}

static int load_profile(const char *parser, char *why, size_t why_size)
{
    int input = spawn_create_memfd(bytes_str(profile));
    struct spawn_plan plan = {.argv = (const char *[]){parser, "--replace", "--skip-cache", NULL},
                              .fds = {input, SPAWN_PIPE, SPAWN_PIPE},
                              .fds_n = 3,
                              .close_others = true};
    struct buf output = {0};
    struct spawn_result result = input < 0 ? (struct spawn_result){errno, -1}
                                           : spawn_capture(&output, &plan, LIST_MAX, LOAD_TIMEOUT);

    if (result.status != 0)
        snprintf(why, why_size,
                 "cannot load the AppArmor profile, which `apparmor=unconfined` omits: %s",
                 result.error ? strerror(result.error) : buf_cstr(&output));
    if (input >= 0)
        close(input);
    buf_deinit(&output);
    return result.status != 0 ? CHILD_HOST_ERROR : 0;
}

int apparmor_ensure_profile(const char **ret, char *why, size_t why_size)
{
    char parser[PATH_MAX];
    bool is_enabled, is_loaded;

    *ret = NULL;
    /* A host that is itself a container sees the parameter, but usually not the profiles. */
    if (!find_line(&is_enabled, "/sys/module/apparmor/parameters/enabled", "Y") || !is_enabled ||
        !find_line(&is_loaded, "/sys/kernel/security/apparmor/profiles", NAME " ") ||
        !spawn_find_program(parser, sizeof(parser), "apparmor_parser"))
        return 0;
    *ret = NAME;
    return is_loaded ? 0 : load_profile(parser, why, why_size);
}
