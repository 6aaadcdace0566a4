#include "workload/runtime/architecture.h"

#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

/* `hosts` lists the uname() machines that run the architecture natively. The first entry that lists a machine is its
 * own architecture. */
static const struct architecture {
    const char *name, *qemu, *hosts;
} known[] = {{"amd64", "x86_64", " x86_64 "},     {"386", "i386", " x86_64 i686 i586 "},
             {"arm64", "aarch64", " aarch64 "},   {"arm", "arm", " aarch64 armv8l armv7l armv6l "},
             {"ppc64le", "ppc64le", " ppc64le "}, {"riscv64", "riscv64", " riscv64 "},
             {"s390x", "s390x", " s390x "}};
#define KNOWN_N (sizeof(known) / sizeof(*known))

static bool is_native(const struct architecture *a)
{
    struct utsname u;
    char host[sizeof(u.machine) + 2];

    uname(&u);
    snprintf(host, sizeof(host), " %s ", u.machine);
    return strstr(a->hosts, host) != NULL;
}

static bool is_emulated(const struct architecture *a)
{
    char handler[64];

    snprintf(handler, sizeof(handler), "/proc/sys/fs/binfmt_misc/qemu-%s", a->qemu);
    return !is_native(a) && access(handler, F_OK) == 0;
}

bool architecture_runs_here(const char *name)
{
    for (size_t i = 0; i < KNOWN_N; i++) {
        if (strcmp(name, known[i].name) == 0)
            return is_native(&known[i]) || is_emulated(&known[i]);
    }
    return true; /* an unknown architecture may still work */
}

const struct bytes *architecture_list(uint32_t *ret_n, struct arena *mem)
{
    struct bytes *all = arena_array(mem, KNOWN_N, sizeof(*all));

    *ret_n = 0;
    for (size_t i = 0; i < KNOWN_N; i++) {
        if (is_native(&known[i]))
            all[(*ret_n)++] = bytes_str(known[i].name);
    }
    for (size_t i = 0; *ret_n && i < KNOWN_N; i++) {
        if (is_emulated(&known[i]))
            all[(*ret_n)++] = bytes_str(known[i].name);
    }
    return all;
}
