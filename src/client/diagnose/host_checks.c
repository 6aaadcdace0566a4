#include "client/diagnose/host_checks.h"

#include "client/diagnose/host_programs.h"
#include "core/mesh/haproxy_config.h"
#include "lib/base/default_ports.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/system_tool.h"
#include "lib/os/tcp.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/host_firewall.h"
#include "workload/runtime/path_limit.h"
#include "workload/runtime/syscall_limit.h"

#include <errno.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#define DATA_DIRECTORY "/var/lib/kith"
#define DEFAULT_SOCKET "/run/kith/kithd.sock"
#define CONNECT_MS     2000
#define HOSTS_MAX      32 /* hosts whose ports are probed */
#define DISK_FREE_MIN  (UINT64_C(512) << 20)
#define DISK_WARNING   10 /* percent free */

#define INGRESS_ADVICE                                                                             \
    "`ss -ltnp` shows what has a port. `kith ingress set` chooses other hosts or ports."

/* Offsets from the port base. */
static const unsigned peer_ports[] = {0, 1, PORT_OFFSET(PORT_CLIENT)};
#define PEER_PORTS (sizeof(peer_ports) / sizeof(*peer_ports))

/* ---- the system ---- */

static bool has_module(struct findings *f, const char *name)
{
    struct buf list = {0};
    struct utsname system;
    bool found = access(arena_printf(&f->mem, "/sys/module/%s", name), F_OK) == 0;

    if (!found && uname(&system) == 0 &&
        file_read(&list, arena_printf(&f->mem, "/lib/modules/%s/modules.dep", system.release),
                  16 << 20) == 0)
        found = strstr(buf_cstr(&list), arena_printf(&f->mem, "/%s.ko", name));
    buf_deinit(&list);
    return found;
}

static void report_weak_sandbox(struct findings *f, const char *advice, const char *mechanism)
{
    findings_add(f, FINDING_WARNING, "kernel", advice,
                 "%s is missing, so kith-dns and the image tools are less confined", mechanism);
}

static void check_sandbox(struct findings *f)
{
    if (geteuid() == 0 && !path_limit_has_mounts())
        report_weak_sandbox(f, "Use Linux 5.14 or later, and let root mount.", "mount_setattr");
    if (!path_limit_has_landlock())
        report_weak_sandbox(f, "Use Linux 5.19 or later, with landlock in its parameter `lsm`.",
                            "Landlock");
    if (!syscall_limit_is_supported())
        report_weak_sandbox(f, "Use a kernel with CONFIG_SECCOMP_FILTER.", "seccomp");
}

static void check_controllers(struct findings *f)
{
    static const struct usage_limits all = {.cpu_millis = 1, .memory_bytes = 1, .processes = 1};
    char why[128];

    if (confine_check("", &all, why, sizeof(why)) != 0)
        findings_add(f, FINDING_WARNING, "kernel",
                     "Enable it on the kernel's command line, or delegate it to this container.",
                     "%s", why);
}

void host_check_kernel(struct findings *f)
{
    uint32_t before = f->warnings;

    if (access("/sys/fs/cgroup/cgroup.controllers", F_OK) != 0 &&
        access("/sys/fs/cgroup/memory", F_OK) != 0)
        findings_add(f, FINDING_WARNING, "kernel", "Mount cgroup2 at /sys/fs/cgroup.",
                     "cgroups are missing, which are needed for containers and resource limits");
    else if (access("/sys/fs/cgroup/cgroup.controllers", F_OK) != 0)
        findings_add(f, FINDING_WARNING, "kernel", "Boot with systemd.unified_cgroup_hierarchy=1.",
                     "cgroups v2 are missing, which are needed to isolate the services of teams");
    else
        check_controllers(f);
    if (!has_module(f, "wireguard") && !system_tool_find("wireguard-go", &f->mem))
        findings_add(f, FINDING_WARNING, "kernel", "Run `apt install wireguard-go`.",
                     "WireGuard is missing, which is needed for private networks across hosts");
    if ((access("/sys/fs/btrfs", F_OK) != 0 && !has_module(f, "btrfs")) ||
        (access("/dev/loop-control", F_OK) != 0 && !has_module(f, "loop")))
        findings_add(f, FINDING_WARNING, "kernel", NULL,
                     "btrfs or loop devices are missing, which are needed for fast standby copies");
    check_sandbox(f);
    if (f->warnings == before)
        findings_add(f, FINDING_OK, "kernel", NULL, "it has all that Kith uses");
}

void host_check_clock(struct findings *f, const struct info *daemon)
{
    static const char advice[] = "Run `timedatectl set-ntp true`, or install chrony.";
    struct timex clock = {0};

    if (daemon && daemon->clock_offset_ms)
        findings_add(f, FINDING_FAILED, "clock", advice,
                     "it differs from the other hosts by %lld s",
                     (long long)(daemon->clock_offset_ms / 1000));
    else if (adjtimex(&clock) < 0 || (clock.status & STA_UNSYNC))
        findings_add(f, FINDING_WARNING, "clock", advice, "it is not synchronized");
    else
        findings_add(f, FINDING_OK, "clock", NULL, "it is synchronized");
}

/* Since Linux 6.15, btrfs buffers the direct writes to files with checksums. */
static void check_pool(struct findings *f, const char *data_directory)
{
    struct utsname system;
    struct statfs fs;

    if (statfs(arena_printf(&f->mem, "%s/data/_pool", data_directory), &fs) == 0 &&
        (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC && uname(&system) == 0 &&
        strverscmp(system.release, "6.15") < 0)
        findings_add(
            f, FINDING_WARNING, "pool",
            "Give such programs buffered I/O, use Linux 6.15 or later, or set "
            "`plain-pool: true` and drain this host once.",
            "on Linux %s, btrfs loses blocks that a program changes during an O_DIRECT write, as virtual machines can",
            system.release);
}

void host_check_disk(struct findings *f, const char *data_directory)
{
    char *path = arena_printf(&f->mem, "%s", data_directory), *slash;
    struct statfs fs;

    while (statfs(path, &fs) != 0) { /* kithd creates missing directories, so try the parent */
        if (errno != ENOENT || !(slash = strrchr(path, '/')) || strcmp(path, "/") == 0) {
            findings_add(f, FINDING_FAILED, "disk", "Correct `data` in the configuration.",
                         "cannot use %s: %s", data_directory, strerror(errno));
            return;
        }
        slash[slash == path] = '\0';
    }
    uint64_t left = (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize;
    bool local = fs.f_type != NFS_SUPER_MAGIC && fs.f_type != TMPFS_MAGIC;
    enum finding_level level = left < DISK_FREE_MIN                             ? FINDING_FAILED
                               : fs.f_bavail * 100 < fs.f_blocks * DISK_WARNING ? FINDING_WARNING
                                                                                : FINDING_OK;

    findings_add(
        f, level, "disk",
        level == FINDING_OK ? NULL : "Free some space; `kith images prune` removes unused images.",
        "%s has %llu MiB free", data_directory, (unsigned long long)(left >> 20));
    if (!local)
        findings_add(f, FINDING_FAILED, "disk", "Set `data` to a directory on a local disk.",
                     "%s is on %s", data_directory, fs.f_type == TMPFS_MAGIC ? "tmpfs" : "NFS");
    check_pool(f, data_directory);
}

/* ---- the network ---- */

static unsigned port_base_of(const struct config *config)
{
    return config->port_base ? config->port_base : PORT_BASE;
}

void host_check_ports(struct findings *f, const struct config *config)
{
    unsigned port_base = port_base_of(config);
    struct bytes bind = config->binds_n ? config->binds[0] : bytes_str("");
    struct bytes address =
        bind.len && !memchr(bind.data, '/', bind.len) ? bind : bytes_str("0.0.0.0");
    uint32_t before = f->failures;

    for (size_t i = 0; i < PEER_PORTS; i++) {
        unsigned port = port_base + peer_ports[i];

        if (tcp_try_port(address, (uint16_t)port) == 0)
            continue;
        const char *why = strerror(errno);

        findings_add(f, FINDING_FAILED, "ports",
                     "`ss -ltnp` shows what has it. The keys `bind` and `port-base` choose others.",
                     "cannot listen on " BYTES_FMT ":%u: %s", BYTES_ARG(address), port, why);
    }
    if (f->failures == before)
        findings_add(f, FINDING_OK, "ports", NULL, "TCP %u, %u and %u are free", port_base,
                     port_base + 1, port_base + PORT_OFFSET(PORT_CLIENT));
}

struct attempt {
    const struct member_info *host;
    unsigned port;
    int fd, error;
};

/* Returns false if the host has no literal TCP address. */
static bool begin_attempt(struct attempt *ret, const struct member_info *m, unsigned offset,
                          struct arena *mem)
{
    char *host = arena_str(mem, m->addr), *colon = strrchr(host, ':');
    unsigned long port = colon ? strtoul(colon + 1, NULL, 10) : 0;

    if (port <= PORT_OFFSET(PORT_CLIENT) || port > UINT16_MAX || strchr(host, '/'))
        return false;
    colon[*host == '[' ? -1 : 0] = '\0';
    *ret = (struct attempt){.host = m, .port = (unsigned)port - PORT_OFFSET(PORT_CLIENT) + offset};
    ret->fd = tcp_connect(bytes_str(host + (*host == '[')), (uint16_t)ret->port, &ret->error);
    return true;
}

static void finish_attempt(struct findings *f, struct attempt *a, kith_time deadline_us)
{
    kith_time left_us = deadline_us - clock_now_us();

    if (a->fd >= 0) {
        struct pollfd wait = {.fd = a->fd, .events = POLLOUT};

        a->error = poll(&wait, 1, left_us > 0 ? (int)(left_us / KITH_MS) : 0) == 1
                       ? tcp_connect_result(a->fd)
                       : ETIMEDOUT;
        close(a->fd);
    }
    if (a->error)
        findings_add(
            f, FINDING_FAILED, "peers",
            a->error == ECONNREFUSED
                ? "Check that kithd runs there."
                : "Open that TCP port between all hosts. A host behind NAT needs the tunnel instead: see `kith status`.",
            "cannot connect to port %u of " BYTES_FMT ": %s", a->port, BYTES_ARG(a->host->name),
            strerror(a->error));
}

void host_check_peers(struct findings *f, const struct member_list *members,
                      const struct ulid *self)
{
    struct attempt attempts[HOSTS_MAX * PEER_PORTS];
    uint32_t before = f->failures;
    size_t n = 0;

    if (!members) {
        findings_add(f, FINDING_SKIPPED, "peers", NULL, "kithd has not listed the hosts");
        return;
    }
    for (uint32_t i = 0; i < members->members_n && n < HOSTS_MAX * PEER_PORTS; i++) {
        for (size_t k = 0; k < PEER_PORTS && !ulid_equal(&members->members[i].id, self); k++)
            n += begin_attempt(&attempts[n], &members->members[i], peer_ports[k], &f->mem);
    }
    kith_time deadline_us = clock_now_us() + CONNECT_MS * KITH_MS;

    for (size_t i = 0; i < n; i++)
        finish_attempt(f, &attempts[i], deadline_us);
    if (f->failures == before)
        findings_add(f, FINDING_OK, "peers", NULL,
                     "the TCP ports of %zu of the %u other hosts were tried, and are reachable",
                     n / PEER_PORTS, members->members_n - (members->members_n > 0));
}

void host_check_chains(struct findings *f, const struct config *config, const char *chains)
{
    unsigned port_base = port_base_of(config);
    bool drops = false;

    if (!chains) {
        findings_add(f, FINDING_SKIPPED, "firewall", NULL, "it needs root and nft");
        return;
    }
    for (const char *at = chains; (at = strstr(at, "hook input")) != NULL; at++)
        drops |= memmem(at, strcspn(at, "\n"), "policy drop", strlen("policy drop")) != NULL;
    if (drops)
        findings_add(
            f, FINDING_WARNING, "firewall",
            FINDINGS_ADVICE(
                f,
                "Allow TCP %u, %u and %u, TCP %u and UDP %u from the other hosts, TCP %u and %u from everywhere, "
                "and all traffic of the interfaces kith*.",
                port_base, port_base + 1, port_base + PORT_OFFSET(PORT_CLIENT), PORT_MESH_TLS,
                config->network_port ? config->network_port : PORT_WIREGUARD, PORT_INGRESS,
                PORT_INGRESS_TLS),
            "it drops incoming packets by default");
    else
        findings_add(f, FINDING_OK, "firewall", NULL,
                     "neither ufw nor firewalld is active, and no input chain has the policy drop");
}

static void report_missing_rules(struct findings *f, const struct host_firewall *firewall)
{
    char *rest = arena_str(&f->mem, buf_bytes(&firewall->commands));
    const char *commands = strsep(&rest, "\n");

    while (rest && *rest)
        commands = arena_printf(&f->mem, "%s; %s", commands, strsep(&rest, "\n"));
    findings_add(f, FINDING_WARNING, "firewall",
                 FINDINGS_ADVICE(
                     f,
                     "Unless narrower rules cover this, run `kith setup --open-firewall`, or: %s",
                     commands),
                 "%s lacks rules for Kith%s", firewall->name,
                 firewall->blocks_containers ? ", also for the traffic of containers" : "");
}

void host_check_firewall(struct findings *f, const struct config *config)
{
    struct host_firewall firewall = {0};
    struct buf why = {0};

    if (geteuid() != 0)
        host_check_chains(f, config, /* chains= */ NULL);
    else if (!host_firewall_inspect(&firewall, config, &why))
        findings_add(f, FINDING_SKIPPED, "firewall", NULL, "%s", buf_cstr(&why));
    else if (firewall.commands.len)
        report_missing_rules(f, &firewall);
    else if (firewall.name)
        findings_add(f, FINDING_OK, "firewall", NULL, "%s has the rules for Kith", firewall.name);
    else
        host_check_chains(f, config, system_tool_run("nft list chains", &f->mem, /* why= */ NULL));
    host_firewall_deinit(&firewall);
    buf_deinit(&why);
}

static void try_ingress_port(struct findings *f, uint16_t port)
{
    if (tcp_try_port(bytes_str("0.0.0.0"), port) != 0 && errno == EADDRINUSE)
        findings_add(f, FINDING_WARNING, "ingress", INGRESS_ADVICE,
                     "another program uses port %u, which the ingress needs", port);
}

/* Once Kith runs an HAProxy, only the daemon can tell that from another program. */
void host_check_ingress(struct findings *f, const struct config *config, const struct info *daemon,
                        const struct ingress_info *ingress)
{
    const char *haproxy =
        arena_printf(&f->mem, "%s/mesh/" HAPROXY_FILE, host_checks_data_directory(config, &f->mem));
    bool is_selected = !ingress;
    uint32_t before = f->count;

    for (uint32_t i = 0; ingress && i < ingress->selected_n; i++)
        is_selected |= bytes_equal(ingress->selected[i], daemon->name);
    for (uint32_t i = 0; ingress && i < ingress->problems_n; i++) {
        if (bytes_starts(
                ingress->problems[i],
                bytes_str(arena_printf(&f->mem, "host " BYTES_FMT " ", BYTES_ARG(daemon->name)))))
            findings_add(f, FINDING_FAILED, "ingress", INGRESS_ADVICE, BYTES_FMT,
                         BYTES_ARG(ingress->problems[i]));
    }
    if (f->count == before && is_selected && !config->ingress.len && access(haproxy, F_OK) != 0 &&
        errno == ENOENT) {
        try_ingress_port(f, ingress ? ingress->http_port : PORT_INGRESS);
        try_ingress_port(f, ingress ? ingress->https_port : PORT_INGRESS_TLS);
    }
    if (f->count == before)
        findings_add(f, FINDING_OK, "ingress", NULL, "no conflict over its ports was found");
}

/* ---- the daemon ---- */

const char *host_checks_data_directory(const struct config *config, struct arena *mem)
{
    return config->data.len ? arena_str(mem, config->data) : DATA_DIRECTORY;
}

const char *host_checks_socket(const char *data_directory, struct arena *mem)
{
    return strcmp(data_directory, DATA_DIRECTORY) == 0
               ? DEFAULT_SOCKET
               : arena_printf(mem, "%s/kithd.sock", data_directory);
}

void host_check_daemon(struct findings *f, const struct info *daemon, const char *socket)
{
    if (daemon)
        findings_add(f, FINDING_OK, "daemon", NULL,
                     "kithd " BYTES_FMT " runs as " BYTES_FMT ", and sees %u of %u hosts alive",
                     BYTES_ARG(daemon->version), BYTES_ARG(daemon->name), daemon->members_alive,
                     daemon->members_known);
    else
        findings_add(f, FINDING_WARNING, "daemon",
                     "See `systemctl status kithd`. `kith setup` sets a new host up.",
                     "kithd does not respond at %s%s", socket,
                     geteuid() ? "; run this as root" : "");
}
