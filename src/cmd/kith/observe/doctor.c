/* `kith doctor`: what kithd needs of the host that this runs on. It only reads, and connects to the cluster's hosts. */
#include "base/default_ports.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/observe/findings.h"
#include "cmd/kith/program.h"
#include "os/file.h"
#include "os/tcp.h"
#include "spec/config.h"

#include <errno.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <unistd.h>

#define CONFIG_FILE    "/etc/kith/kithd.yaml"
#define DATA_DIRECTORY "/var/lib/kith"
#define DEFAULT_SOCKET "/run/kith/kithd.sock"
#define CONNECT_MS     2000
#define HOSTS_MAX      32 /* that are connected to */
#define DISK_FAILED    (UINT64_C(512) << 20)
#define DISK_WARNING   10 /* percent */

#define ADVICE(d, ...) arena_printf(&(d)->k->mem, __VA_ARGS__)

static const unsigned peer_ports[] = {0, 1, PORT_OFFSET(PORT_CLIENT)}; /* above the base */
#define PEER_PORTS (sizeof(peer_ports) / sizeof(*peer_ports))

struct doctor {
    struct kith *k;
    struct findings findings;
    struct config config;
    const char *data;
    unsigned port_base;
    const struct info *daemon; /* NULL: it does not run */
};

/* ---- the system ---- */

/* In PATH, or where a system service finds it. NULL: nowhere. */
static const char *find_program(struct doctor *d, const char *name)
{
    const char *path = getenv("PATH");
    const char *rest =
        arena_printf(&d->k->mem, "%s:/usr/local/sbin:/usr/sbin:/sbin", path ? path : "");

    for (size_t len; *rest; rest += len + (rest[len] == ':')) {
        len = strcspn(rest, ":");
        const char *file = arena_printf(&d->k->mem, "%.*s/%s", (int)len, rest, name);

        if (len && access(file, X_OK) == 0)
            return file;
    }
    return NULL;
}

static void check_programs(struct doctor *d)
{
    static const struct {
        const char *program, *package, *feature;
    } all[] = {{"runc", "runc", "containers"},
               {"skopeo", "skopeo", "pulling images"},
               {"umoci", "umoci", "unpacking images"},
               {"nft", "nftables", "private networks and published ports"},
               {"haproxy", "haproxy", "the ingress and the service mesh"},
               {"lego", "lego", "automatic certificates"},
               {"rsync", "rsync", "moving data, standby copies and backups"},
               {"restic", "restic", "backups"},
               {"mkfs.btrfs", "btrfs-progs", "fast standby copies and snapshots"}};
    uint32_t before = d->findings.warnings;

    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        if (!find_program(d, all[i].program))
            findings_add(&d->findings, FINDING_WARNING, "programs",
                         ADVICE(d, "Run `apt install %s`.", all[i].package),
                         "%s is missing, which is needed for %s", all[i].program, all[i].feature);
    }
    if (d->findings.warnings == before)
        findings_add(&d->findings, FINDING_OK, "programs", NULL, "all are installed");
}

static bool has_module(struct doctor *d, const char *name)
{
    struct buf list = {0};
    struct utsname system;
    bool found = access(arena_printf(&d->k->mem, "/sys/module/%s", name), F_OK) == 0;

    if (!found && uname(&system) == 0 &&
        file_read(&list, arena_printf(&d->k->mem, "/lib/modules/%s/modules.dep", system.release),
                  16 << 20) == 0)
        found = strstr(buf_cstr(&list), arena_printf(&d->k->mem, "/%s.ko", name));
    buf_deinit(&list);
    return found;
}

static void check_kernel(struct doctor *d)
{
    uint32_t before = d->findings.warnings;

    if (access("/sys/fs/cgroup/cgroup.controllers", F_OK) != 0 &&
        access("/sys/fs/cgroup/memory", F_OK) != 0)
        findings_add(&d->findings, FINDING_WARNING, "kernel", "Mount cgroup2 at /sys/fs/cgroup.",
                     "cgroups are missing, which are needed for containers and resource limits");
    else if (access("/sys/fs/cgroup/cgroup.controllers", F_OK) != 0)
        findings_add(&d->findings, FINDING_WARNING, "kernel",
                     "Boot with systemd.unified_cgroup_hierarchy=1.",
                     "cgroups v2 are missing, which are needed to isolate the services of teams");
    if (!has_module(d, "wireguard") && !find_program(d, "wireguard-go"))
        findings_add(&d->findings, FINDING_WARNING, "kernel", "Run `apt install wireguard-go`.",
                     "WireGuard is missing, which is needed for private networks across hosts");
    if ((access("/sys/fs/btrfs", F_OK) != 0 && !has_module(d, "btrfs")) ||
        (access("/dev/loop-control", F_OK) != 0 && !has_module(d, "loop")))
        findings_add(&d->findings, FINDING_WARNING, "kernel", NULL,
                     "btrfs or loop devices are missing, which are needed for fast standby copies");
    if (d->findings.warnings == before)
        findings_add(&d->findings, FINDING_OK, "kernel", NULL, "it has all that Kith uses");
}

static void check_clock(struct doctor *d)
{
    static const char advice[] = "Run `timedatectl set-ntp true`, or install chrony.";
    struct timex clock = {0};

    if (d->daemon && d->daemon->clock_off_ms)
        findings_add(&d->findings, FINDING_FAILED, "clock", advice,
                     "it differs from the other hosts by %lld s",
                     (long long)(d->daemon->clock_off_ms / 1000));
    else if (adjtimex(&clock) < 0 || (clock.status & STA_UNSYNC))
        findings_add(&d->findings, FINDING_WARNING, "clock", advice, "it is not synchronized");
    else
        findings_add(&d->findings, FINDING_OK, "clock", NULL, "it is synchronized");
}

static void check_disk(struct doctor *d)
{
    char *path = arena_printf(&d->k->mem, "%s", d->data), *slash;
    struct statfs fs;

    while (statfs(path, &fs) != 0) { /* kithd creates what is missing */
        if (errno != ENOENT || !(slash = strrchr(path, '/')) || strcmp(path, "/") == 0) {
            findings_add(&d->findings, FINDING_FAILED, "disk",
                         "Correct `data` in the configuration.", "cannot use %s: %s", d->data,
                         strerror(errno));
            return;
        }
        slash[slash == path] = '\0';
    }
    uint64_t left = (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize;
    bool local = fs.f_type != NFS_SUPER_MAGIC && fs.f_type != TMPFS_MAGIC;
    enum finding_level level = left < DISK_FAILED                               ? FINDING_FAILED
                               : fs.f_bavail * 100 < fs.f_blocks * DISK_WARNING ? FINDING_WARNING
                                                                                : FINDING_OK;

    findings_add(
        &d->findings, level, "disk",
        level == FINDING_OK ? NULL : "Free some space; `kith images prune` removes unused images.",
        "%s has %llu MiB free", d->data, (unsigned long long)(left >> 20));
    if (!local)
        findings_add(&d->findings, FINDING_FAILED, "disk",
                     "Set `data` to a directory on a local disk.", "%s is on %s", d->data,
                     fs.f_type == TMPFS_MAGIC ? "tmpfs" : "NFS");
}

/* ---- the network ---- */

static void check_own_ports(struct doctor *d)
{
    struct bytes bind = d->config.binds_n ? d->config.binds[0] : bytes_str("");
    struct bytes address =
        bind.len && !memchr(bind.data, '/', bind.len) ? bind : bytes_str("0.0.0.0");
    uint32_t before = d->findings.failures;

    for (size_t i = 0; i < PEER_PORTS; i++) {
        unsigned port = d->port_base + peer_ports[i];

        if (tcp_try_port(address, (uint16_t)port) == 0)
            continue;
        const char *why = strerror(errno);

        findings_add(&d->findings, FINDING_FAILED, "ports",
                     "`ss -ltnp` shows what has it. The keys `bind` and `port-base` choose others.",
                     "cannot listen on " BYTES_FMT ":%u: %s", BYTES_ARG(address), port, why);
    }
    if (d->findings.failures == before)
        findings_add(&d->findings, FINDING_OK, "ports", NULL, "TCP %u, %u and %u are free",
                     d->port_base, d->port_base + 1, d->port_base + PORT_OFFSET(PORT_CLIENT));
}

struct attempt {
    const struct member_info *host;
    unsigned port;
    int fd, error;
};

/* False: the host has no literal TCP address. */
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

static void finish_attempt(struct doctor *d, struct attempt *a, kith_time until_us)
{
    kith_time left_us = until_us - ask_now();

    if (a->fd >= 0) {
        struct pollfd wait = {.fd = a->fd, .events = POLLOUT};

        a->error = poll(&wait, 1, left_us > 0 ? (int)(left_us / KITH_MS) : 0) == 1
                       ? tcp_result(a->fd)
                       : ETIMEDOUT;
        close(a->fd);
    }
    if (a->error)
        findings_add(&d->findings, FINDING_FAILED, "peers",
                     a->error == ECONNREFUSED ? "Check that kithd runs there."
                                              : "Open that TCP port between all hosts.",
                     "cannot connect to port %u of " BYTES_FMT ": %s", a->port,
                     BYTES_ARG(a->host->name), strerror(a->error));
}

static void check_peers(struct doctor *d)
{
    struct ask a = ask_once(d->k, WIRE_GET_MEMBERS, &(struct get_members){0}, CONNECT_MS);
    const struct member_list *all = !a.result && a.kind == WIRE_MEMBER_LIST ? a.answer : NULL;
    struct attempt attempts[HOSTS_MAX * PEER_PORTS];
    uint32_t before = d->findings.failures;
    size_t n = 0;

    if (!all) {
        findings_add(&d->findings, FINDING_SKIPPED, "peers", NULL,
                     "kithd has not listed the hosts");
        return;
    }
    for (uint32_t i = 0; i < all->members_n && n < HOSTS_MAX * PEER_PORTS; i++) {
        for (size_t k = 0; k < PEER_PORTS && !ulid_equal(&all->members[i].id, &d->daemon->id); k++)
            n += begin_attempt(&attempts[n], &all->members[i], peer_ports[k], &d->k->mem);
    }
    kith_time until_us = ask_now() + CONNECT_MS * KITH_MS;

    for (size_t i = 0; i < n; i++)
        finish_attempt(d, &attempts[i], until_us);
    if (d->findings.failures == before)
        findings_add(&d->findings, FINDING_OK, "peers", NULL,
                     "the TCP ports of %zu of the %u other hosts were tried, and are reachable",
                     n / PEER_PORTS, all->members_n - (all->members_n > 0));
}

/* Only another host can tell whether a rule lets it through, so a restrictive policy is a warning. */
static void check_firewall(struct doctor *d)
{
    const char *nft = find_program(d, "nft");
    struct buf rules = {0};
    bool drops = false;

    if (!nft || geteuid() != 0 ||
        local_program_output(&rules, (const char *[]){nft, "list", "chains", NULL}) != KITH_DONE) {
        findings_add(&d->findings, FINDING_SKIPPED, "firewall", NULL, "it needs root and nft");
        buf_deinit(&rules);
        return;
    }
    for (const char *at = buf_cstr(&rules); (at = strstr(at, "hook input")) != NULL; at++)
        drops |= memmem(at, strcspn(at, "\n"), "policy drop", strlen("policy drop")) != NULL;
    if (drops)
        findings_add(
            &d->findings, FINDING_WARNING, "firewall",
            ADVICE(d,
                   "Allow TCP %u, %u and %u and UDP %u from the other hosts. `kith doctor` "
                   "on one of them tests the TCP ports.",
                   d->port_base, d->port_base + 1, d->port_base + PORT_OFFSET(PORT_CLIENT),
                   d->config.network_port ? d->config.network_port : PORT_WIREGUARD),
            "it drops incoming packets by default");
    else
        findings_add(&d->findings, FINDING_OK, "firewall", NULL,
                     "it accepts incoming packets by default");
    buf_deinit(&rules);
}

/* ---- the daemon ---- */

static int read_config(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return config_read(ret, text, mem, errors);
}

/* A context or a network address may name another host, so only a socket counts. */
static const char *named_socket(const struct kith *k)
{
    const char *address = k->args.text[FLAG_ADDR] ? k->args.text[FLAG_ADDR] : getenv("KITH_ADDR");

    return address && address[0] == '/' ? address : NULL;
}

static void check_daemon(struct doctor *d)
{
    struct kith *k = d->k;
    const char *named = named_socket(k);

    k->conn.options.address = named ? named
                              : strcmp(d->data, DATA_DIRECTORY) == 0
                                  ? DEFAULT_SOCKET
                                  : arena_printf(&k->mem, "%s/kithd.sock", d->data);
    struct ask a = {.result = KITH_CLIENT_TIMEOUT};

    if (access(k->conn.options.address, F_OK) == 0)
        a = ask_once(k, WIRE_GET_INFO, &(struct get_info){0}, CONNECT_MS);
    d->daemon = !a.result && a.kind == WIRE_INFO ? a.answer : NULL;
    if (d->daemon)
        findings_add(&d->findings, FINDING_OK, "daemon", NULL,
                     "kithd " BYTES_FMT " runs as " BYTES_FMT ", and sees %u of %u hosts alive",
                     BYTES_ARG(d->daemon->version), BYTES_ARG(d->daemon->name),
                     d->daemon->members_alive, d->daemon->members_known);
    else
        findings_add(&d->findings, FINDING_WARNING, "daemon",
                     "See `systemctl status kithd`. `kith setup` sets a new host up.",
                     "kithd does not respond at %s%s", k->conn.options.address,
                     geteuid() ? "; run this as root" : "");
}

int kith_doctor(struct kith *k)
{
    struct doctor d = {.k = k, .findings.k = k};
    const char *path = kith_word(k, 0) ? kith_word(k, 0) : CONFIG_FILE;

    if ((args_has(&k->args, FLAG_ADDR) && !named_socket(k)) || args_has(&k->args, FLAG_CONTEXT))
        return kith_usage(k,
                          "it checks the host that it runs on: run it there, or use `kith probe`");
    if ((kith_word(k, 0) || access(path, F_OK) == 0) &&
        files_read_other(path, read_config, &d.config, &k->mem, "kithd cannot start with it"))
        return KITH_FAILED;
    d.data = d.config.data.len ? arena_str(&k->mem, d.config.data) : DATA_DIRECTORY;
    d.port_base = d.config.port_base ? d.config.port_base : PORT_BASE;
    check_daemon(&d);
    if (d.daemon)
        check_peers(&d);
    else
        check_own_ports(&d);
    check_firewall(&d);
    check_clock(&d);
    check_disk(&d);
    check_kernel(&d);
    check_programs(&d);
    return findings_print(&d.findings);
}
