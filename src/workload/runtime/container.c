#include "workload/runtime/container.h"

#include "lib/base/capabilities.h"
#include "lib/base/json_writer.h"
#include "lib/base/own_user.h"
#include "workload/runtime/runsecrets.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#define SHM_BYTES (UINT64_C(64) << 20)

static uint64_t capabilities_of(const struct bytes *names, uint32_t n)
{
    uint64_t set = 0;

    for (uint32_t i = 0; i < n; i++)
        set |= capabilities_parse(names[i]);
    return set;
}

uint64_t container_capabilities(const struct container_spec *spec, bool own_network)
{
    uint64_t base = spec->in_stack ? capabilities_safe_set(own_network) : CAPABILITIES_PODMAN;
    uint64_t add = capabilities_of(spec->cap_add, spec->cap_add_n);
    uint64_t drop = capabilities_of(spec->cap_drop, spec->cap_drop_n);

    if (spec->privileged)
        return CAPABILITIES_ALL;
    if (add == CAPABILITIES_ALL)
        return drop == CAPABILITIES_ALL ? add : add & ~drop;
    return (base & ~drop) | add;
}

bool container_is_direct(const struct container_spec *spec)
{
    if (spec->host_pid) /* an init that is not process 1 would signal the host's processes */
        return true;
    return spec->init == CONTAINER_INIT_DEFAULT ? spec->in_stack : spec->init == CONTAINER_INIT_NO;
}

/* ---- command ---- */

static uint32_t concat_args(const struct bytes **ret, const struct bytes *a, uint32_t a_n,
                            const struct bytes *b, uint32_t b_n, struct arena *mem)
{
    struct bytes *all = arena_array(mem, a_n + b_n + 1, sizeof(*all));

    for (uint32_t i = 0; i < a_n; i++)
        all[i] = a[i];
    for (uint32_t i = 0; i < b_n; i++)
        all[a_n + i] = b[i];
    *ret = all;
    return a_n + b_n;
}

uint32_t container_argv(const struct run_intent *intent, const struct image_config *image,
                        const struct bytes **ret, struct arena *mem)
{
    if (intent->argv_n && !intent->container.use_entrypoint)
        return concat_args(ret, intent->argv, intent->argv_n, NULL, 0, mem);
    if (intent->container.use_entrypoint)
        return concat_args(ret, image->entrypoint, image->entrypoint_n, intent->argv,
                           intent->argv_n, mem);
    return concat_args(ret, image->entrypoint, image->entrypoint_n, image->command,
                       image->command_n, mem);
}

/* ---- JSON ---- */

static void put_text(struct buf *out, struct bytes text)
{
    json_quote(out, text, JSON_STYLE_MINIMAL);
}

static void put_texts(struct buf *out, const struct bytes *texts, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_str(out, i ? "," : "");
        put_text(out, texts[i]);
    }
}

static void put_capabilities(struct buf *out, const char *name, uint64_t set)
{
    const char *comma = "";

    buf_printf(out, "\"%s\":[", name);
    for (unsigned number = 0; number < CAPABILITIES_COUNT; number++) {
        if (set >> number & 1) {
            buf_printf(out, "%s\"CAP_%s\"", comma, capabilities_name(number));
            comma = ",";
        }
    }
    buf_byte(out, ']');
}

static bool is_set(const struct pair *env, uint32_t n, struct bytes key)
{
    bool found = false;

    for (uint32_t i = 0; i < n; i++)
        found = found || bytes_equal(env[i].key, key);
    return found;
}

static void put_variable(struct buf *out, const struct pair *v)
{
    struct buf text = {0};

    buf_printf(&text, BYTES_FMT "=" BYTES_FMT, BYTES_ARG(v->key), BYTES_ARG(v->value));
    put_text(out, buf_bytes(&text));
    buf_byte(out, ',');
    buf_deinit(&text);
}

static void put_default(struct buf *out, const struct container_plan *p, const char *name,
                        struct bytes value)
{
    struct bytes key = bytes_str(name);

    if (!is_set(p->intent->env, p->intent->env_n, key) &&
        !is_set(p->image->env, p->image->env_n, key) && !is_set(p->cdi.env, p->cdi.env_n, key))
        put_variable(out, &(struct pair){key, value});
}

/* The service's variables override the image's, and those of CDI devices override both. */
static void put_env(struct buf *out, const struct container_plan *p)
{
    const struct run_intent *in = p->intent;

    buf_str(out, "\"env\":[");
    for (uint32_t i = 0; i < p->image->env_n; i++) {
        if (!is_set(in->env, in->env_n, p->image->env[i].key) &&
            !is_set(p->cdi.env, p->cdi.env_n, p->image->env[i].key))
            put_variable(out, &p->image->env[i]);
    }
    for (uint32_t i = 0; i < in->env_n; i++) {
        if (!is_set(p->cdi.env, p->cdi.env_n, in->env[i].key))
            put_variable(out, &in->env[i]);
    }
    for (uint32_t i = 0; i < p->cdi.env_n; i++) {
        if (!is_set(p->cdi.env + i + 1, p->cdi.env_n - i - 1, p->cdi.env[i].key))
            put_variable(out, &p->cdi.env[i]);
    }
    put_default(out, p, "PATH",
                bytes_str("/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"));
    if (in->container.hostname.len)
        put_default(out, p, "HOSTNAME", in->container.hostname);
    if (in->container.tty)
        put_default(out, p, "TERM", bytes_str("xterm"));
    buf_str(out, "\"container=kith\"],");
}

static void put_ids(struct buf *out, const struct container_user *u)
{
    /* The primary group is a supplementary one too, as after a login: a setgid program must not be able to drop it. */
    buf_printf(out, "\"user\":{\"uid\":%u,\"gid\":%u,\"additionalGids\":[%u", u->uid, u->gid,
               u->gid);
    for (unsigned i = 0; i < u->groups_n; i++) {
        if (u->groups[i] != u->gid)
            buf_printf(out, ",%u", u->groups[i]);
    }
    buf_str(out, "]},");
}

static void put_user(struct buf *out, const struct container_plan *p)
{
    const struct container_user *u = p->user;
    uint64_t bounding =
        container_capabilities(&p->intent->container, p->netns != NULL) & p->grantable;
    /* In a network of its own a sysctl opens the low ports, which also holds after the program changes its user. */
    uint64_t granted = u->uid == 0 ? bounding
                       : p->netns  ? 0
                                   : bounding & CAPABILITY_NET_BIND_SERVICE;

    put_ids(out, u);
    buf_str(out, "\"capabilities\":{");
    put_capabilities(out, "bounding", bounding);
    buf_byte(out, ',');
    put_capabilities(out, "permitted", granted);
    buf_byte(out, ',');
    put_capabilities(out, "effective", granted);
    if (u->uid != 0) { /* so that they survive kith-init's exec of the program */
        buf_byte(out, ',');
        put_capabilities(out, "inheritable", granted);
        buf_byte(out, ',');
        put_capabilities(out, "ambient", granted);
    }
    buf_str(out, "},");
}

static void put_rlimit(struct buf *out, struct bytes name, uint64_t soft, uint64_t hard)
{
    buf_str(out, out->data[out->len - 1] == '[' ? "" : ",");
    buf_str(out, "{\"type\":\"RLIMIT_");
    for (size_t i = 0; i < name.len; i++)
        buf_byte(out, isalpha(name.data[i]) ? (uint8_t)toupper(name.data[i]) : '_');
    buf_printf(out, "\",\"soft\":%" PRIu64 ",\"hard\":%" PRIu64 "}", soft, hard);
}

static void put_rlimits(struct buf *out, const struct container_plan *p)
{
    const struct container_spec *spec = &p->intent->container;
    bool open_files = p->intent->open_files > 0;

    buf_str(out, ",\"rlimits\":[");
    for (uint32_t i = 0; i < spec->ulimits_n; i++) {
        const struct ulimit_spec *u = &spec->ulimits[i];

        put_rlimit(out, u->name, (uint64_t)u->soft, (uint64_t)u->hard); /* -1 is RLIM_INFINITY */
        open_files = open_files && !bytes_equal_str(u->name, "nofile");
    }
    if (open_files)
        put_rlimit(out, bytes_str("nofile"),
                   spec->in_stack ? p->open_files_max : p->intent->open_files, p->open_files_max);
    buf_byte(out, ']');
}

static void put_process(struct buf *out, const struct container_plan *p)
{
    const struct run_intent *in = p->intent;
    const struct bytes *argv;
    struct arena mem = {0};
    uint32_t n = container_argv(in, p->image, &argv, &mem);
    struct bytes dir = in->container.workdir.len ? in->container.workdir : p->image->workdir;

    buf_str(out, "\"process\":{\"terminal\":false,");
    put_user(out, p);
    put_env(out, p);
    buf_str(out, "\"cwd\":");
    put_text(out, dir.len && dir.data[0] == '/' ? dir : bytes_str("/"));
    put_rlimits(out, p);
    buf_printf(out, ",\"oomScoreAdj\":%" PRId64,
               in->container.oom_score_adj ? in->container.oom_score_adj : p->oom_score);
    if (in->container.no_new_privileges || own_user_is_dedicated(p->user->uid))
        buf_str(out, ",\"noNewPrivileges\":true");
    if (p->apparmor)
        buf_printf(out, ",\"apparmorProfile\":\"%s\"", p->apparmor);
    buf_str(out, ",\"args\":[\"" CONTAINER_INIT "\",");
    if (container_is_direct(&in->container))
        buf_str(out, "\"" INIT_CALL_DIRECT "\",");
    else if (in->container.in_stack)
        buf_str(out, "\"" INIT_CALL_CHILD "\",");
    else
        buf_printf(out, "\"%u\",", in->stop.grace_ms);
    put_texts(out, argv, n);
    buf_str(out, "]},");
    arena_deinit(&mem);
}

/* Copies the text of `config` from the value of the key `first` up to the key `next`. kith-run links no JSON parser,
 * but put_process() has a fixed order, and a string cannot contain a key because its quotes are escaped. */
static bool copy_values(struct buf *out, const char *name, const char *config, const char *first,
                        const char *next)
{
    struct arena mem = {0};
    const char *key = arena_printf(&mem, "\"%s\":", first), *from = strstr(config, key);
    const char *to = from ? strstr(from, arena_printf(&mem, ",\"%s\":", next)) : NULL;

    if (to) {
        from += strlen(key);
        buf_printf(out, "\"%s\":%.*s,", name, (int)(to - from), from);
    }
    arena_deinit(&mem);
    return to != NULL;
}

static bool put_other_user(struct buf *out, const char *config, const struct container_user *user)
{
    static const char *const sets[] = {"bounding", "permitted", "effective"};
    size_t sets_n = user->uid == 0 ? sizeof(sets) / sizeof(*sets) : 1;

    put_ids(out, user);
    buf_str(out, "\"capabilities\":{");
    for (size_t i = 0; i < sets_n; i++) {
        if (!copy_values(out, sets[i], config, "bounding", "permitted"))
            return false;
    }
    buf_str(out, "\"ambient\":[]},");
    return true;
}

bool container_write_process(struct buf *out, const char *config, const struct container_user *user,
                             const char *workdir)
{
    buf_byte(out, '{');
    bool ok =
        user ? put_other_user(out, config, user) : copy_values(out, "user", config, "user", "env");

    if (workdir) {
        buf_str(out, "\"cwd\":");
        put_text(out, bytes_str(workdir));
        buf_byte(out, ',');
    }
    ok = ok && (workdir || copy_values(out, "cwd", config, "cwd", "rlimits")) &&
         copy_values(out, "env", config, "env", "cwd") &&
         copy_values(out, "rlimits", config, "rlimits", "args");
    buf_str(out, "\"args\":[\"" CONTAINER_INIT "\",\"" INIT_CALL_DIRECT "\",\"-\"]}");
    return ok;
}

/* ---- mounts, namespaces and devices ---- */

static void put_mount(struct buf *out, const struct container_mount *m)
{
    buf_str(out, out->data[out->len - 1] == '[' ? "{\"type\":" : ",{\"type\":");
    put_text(out, bytes_str(m->type));
    buf_str(out, ",\"source\":");
    put_text(out, bytes_str(m->source));
    buf_str(out, ",\"destination\":");
    put_text(out, m->at);
    buf_str(out, ",\"options\":[");
    for (const char *at = m->options; *at;) {
        size_t len = strcspn(at, ",");

        buf_str(out, at == m->options ? "" : ",");
        put_text(out, bytes_of(at, len));
        at += len + (at[len] == ',');
    }
    buf_str(out, "]}");
}

static void put_simple_mount(struct buf *out, const char *at, const char *type, const char *source,
                             const char *options)
{
    put_mount(out, &(struct container_mount){bytes_str(at), type, source, options});
}

void container_volume_order(const struct container_spec *spec,
                            uint32_t ret[CONTAINER_SPEC_VOLUMES_MAX_ITEMS])
{
    for (uint32_t i = 0; i < spec->volumes_n; i++) {
        uint32_t at = i;

        for (; at > 0 && spec->volumes[ret[at - 1]].target.len > spec->volumes[i].target.len; at--)
            ret[at] = ret[at - 1];
        ret[at] = i;
    }
}

static void put_mounts(struct buf *out, const struct container_plan *p)
{
    const struct container_spec *spec = &p->intent->container;
    const char *system = spec->privileged ? "nosuid,noexec,nodev" : "nosuid,noexec,nodev,ro";
    struct arena mem = {0};

    buf_str(out, "\"mounts\":[");
    put_simple_mount(out, "/proc", "proc", "proc", "nosuid,noexec,nodev");
    put_simple_mount(out, "/dev", "tmpfs", "tmpfs", "nosuid,strictatime,mode=755,size=65536k");
    put_simple_mount(out, "/dev/pts", "devpts", "devpts",
                     "nosuid,noexec,newinstance,ptmxmode=0666,mode=0620,gid=5");
    if (spec->host_ipc)
        put_simple_mount(out, "/dev/shm", "bind", "/dev/shm", "rbind");
    else
        put_simple_mount(out, "/dev/shm", "tmpfs", "shm",
                         arena_printf(&mem, "nosuid,noexec,nodev,mode=1777,size=%" PRIu64,
                                      spec->shm_bytes ? spec->shm_bytes : SHM_BYTES));
    put_simple_mount(out, "/dev/mqueue", "mqueue", "mqueue", "nosuid,noexec,nodev");
    put_simple_mount(out, "/sys", "sysfs", "sysfs", system);
    put_simple_mount(out, "/sys/fs/cgroup", "cgroup", "cgroup",
                     arena_printf(&mem, "relatime,%s", system));
    put_simple_mount(out, CONTAINER_INIT, "bind", p->init, "bind,ro,nosuid");
    if (!p->skip_resolv_conf)
        put_simple_mount(
            out, "/etc/resolv.conf", "bind", p->resolv_conf ? p->resolv_conf : "/etc/resolv.conf",
            p->owns_resolv_conf && !spec->read_only ? "bind,rw,nosuid,nodev" : "bind,ro");
    for (uint32_t i = 0; i < p->mounts_n; i++)
        put_mount(out, &p->mounts[i]);
    if (p->secrets)
        put_simple_mount(out, RUNSECRETS_IN_CONTAINER, "bind", p->secrets, "bind,ro");
    buf_str(out, "],");
    arena_deinit(&mem);
}

static void put_namespaces(struct buf *out, const struct container_plan *p)
{
    const struct container_spec *spec = &p->intent->container;

    buf_str(out, "\"namespaces\":[{\"type\":\"mount\"}");
    if (!spec->host_pid)
        buf_str(out, ",{\"type\":\"pid\"}");
    if (!spec->host_ipc)
        buf_str(out, ",{\"type\":\"ipc\"}");
    if (spec->hostname.len || spec->domainname.len)
        buf_str(out, ",{\"type\":\"uts\"}");
    /* v2: the container sees its own cgroup as the root, and finds its limits there. */
    if (p->cgroup[0] == '/')
        buf_str(out, ",{\"type\":\"cgroup\"}");
    if (p->netns) {
        buf_str(out, ",{\"type\":\"network\",\"path\":");
        put_text(out, bytes_str(p->netns));
        buf_byte(out, '}');
    }
    buf_str(out, "],");
}

static void put_sysctl(struct buf *out, struct bytes name, struct bytes value)
{
    buf_str(out, out->data[out->len - 1] == '{' ? "" : ",");
    put_text(out, name);
    buf_byte(out, ':');
    put_text(out, value);
}

/* runc refuses sysctls that belong to no namespace of the container. */
static void put_sysctls(struct buf *out, const struct container_plan *p)
{
    const struct container_spec *spec = &p->intent->container;
    const struct pair net_defaults[] = {
        {bytes_str("net.ipv4.ip_unprivileged_port_start"), bytes_str("0")},
        {bytes_str("net.ipv4.ping_group_range"), bytes_str("0 2147483647")},
    };

    buf_str(out, "\"sysctl\":{");
    for (size_t i = 0; p->netns && i < sizeof(net_defaults) / sizeof(net_defaults[0]); i++) {
        if (!is_set(spec->sysctls, spec->sysctls_n, net_defaults[i].key))
            put_sysctl(out, net_defaults[i].key, net_defaults[i].value);
    }
    if (spec->domainname.len)
        put_sysctl(out, bytes_str("kernel.domainname"), spec->domainname);
    for (uint32_t i = 0; i < spec->sysctls_n; i++)
        put_sysctl(out, spec->sysctls[i].key, spec->sysctls[i].value);
    buf_str(out, "},");
}

static void put_devices(struct buf *out, const struct container_plan *p)
{
    buf_str(out, "\"devices\":[");
    for (uint32_t i = 0; i < p->devices_n; i++) {
        const struct container_device *d = &p->devices[i];

        buf_str(out, i ? ",{\"path\":" : "{\"path\":");
        put_text(out, bytes_str(d->at));
        buf_printf(
            out,
            ",\"type\":\"%c\",\"major\":%u,\"minor\":%u,\"fileMode\":%u,\"uid\":%u,\"gid\":%u}",
            d->block ? 'b' : 'c', d->major, d->minor, d->mode, d->uid, d->gid);
    }
    buf_printf(out, "],\"resources\":{\"devices\":[{\"allow\":%s,\"access\":\"rwm\"}",
               p->intent->container.privileged ? "true" : "false");
    for (uint32_t i = 0; i < p->devices_n && !p->intent->container.privileged; i++) {
        const struct container_device *d = &p->devices[i];

        if (!*d->access)
            continue;
        buf_printf(out, ",{\"allow\":true,\"type\":\"%c\",\"major\":%u,\"minor\":%u,\"access\":",
                   d->block ? 'b' : 'c', d->major, d->minor);
        put_text(out, bytes_str(d->access));
        buf_byte(out, '}');
    }
    buf_str(out, "]},");
}

static void put_hook(struct buf *out, const struct cdi_hook *hook)
{
    buf_str(out, out->data[out->len - 1] == '[' ? "{\"path\":" : ",{\"path\":");
    put_text(out, hook->path);
    if (hook->timeout_s)
        buf_printf(out, ",\"timeout\":%" PRIu32, hook->timeout_s);
    buf_str(out, ",\"args\":[");
    put_texts(out, hook->args, hook->args_n);
    buf_str(out, "],\"env\":[");
    put_texts(out, hook->env, hook->env_n);
    buf_str(out, "]}");
}

static void put_hooks(struct buf *out, const struct cdi_edits *cdi)
{
    static const char *const names[] = {"prestart",       "createRuntime", "createContainer",
                                        "startContainer", "poststart",     "poststop"};

    if (!cdi->hooks_n)
        return;
    for (size_t n = 0; n < sizeof(names) / sizeof(*names); n++) {
        buf_printf(out, "%s\"%s\":[", n ? "]," : "\"hooks\":{", names[n]);
        for (uint32_t i = 0; i < cdi->hooks_n; i++) {
            if (bytes_equal_str(cdi->hooks[i].name, names[n]))
                put_hook(out, &cdi->hooks[i]);
        }
    }
    buf_str(out, "]},");
}

#define HARDENED_MASKS "\"/proc/asound\",\"/proc/interrupts\",\"/sys/devices/virtual/powercap\","

static void put_linux(struct buf *out, const struct container_plan *p)
{
    buf_str(out, "\"linux\":{");
    put_namespaces(out, p);
    put_sysctls(out, p);
    put_devices(out, p);
    if (!p->intent->container.privileged)
        buf_printf(
            out,
            "\"maskedPaths\":[%s\"/proc/acpi\",\"/proc/kcore\",\"/proc/keys\",\"/proc/latency_stats\","
            "\"/proc/timer_list\",\"/proc/timer_stats\",\"/proc/sched_debug\",\"/proc/scsi\","
            "\"/sys/firmware\",\"/sys/fs/selinux\",\"/sys/dev/block\"],"
            "\"readonlyPaths\":[\"/proc/asound\",\"/proc/bus\",\"/proc/fs\",\"/proc/irq\",\"/proc/sys\","
            "\"/proc/sysrq-trigger\"],",
            p->intent->container.hardened ? HARDENED_MASKS : "");
    if (p->seccomp.len)
        buf_printf(out, "\"seccomp\":" BYTES_FMT ",", BYTES_ARG(p->seccomp));
    buf_str(out, "\"cgroupsPath\":");
    put_text(out, bytes_str(p->cgroup));
    buf_str(out, "}}");
}

void container_write_config(struct buf *out, const struct container_plan *p)
{
    const struct container_spec *spec = &p->intent->container;

    buf_str(out, "{\"ociVersion\":\"1.0.2\",\"root\":{\"path\":");
    put_text(out, bytes_str(p->root));
    buf_str(out, spec->read_only ? ",\"readonly\":true},\"hostname\":" : "},\"hostname\":");
    put_text(out, spec->hostname);
    buf_byte(out, ',');
    put_process(out, p);
    put_mounts(out, p);
    put_hooks(out, &p->cdi);
    put_linux(out, p);
}
