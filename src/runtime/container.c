#include "runtime/container.h"

#include "base/mem.h"
#include "runtime/runsecrets.h"

#include <string.h>

static const char *const capabilities[] = {
    "CAP_CHOWN",   "CAP_DAC_OVERRIDE",     "CAP_FOWNER",    "CAP_FSETID",
    "CAP_KILL",    "CAP_NET_BIND_SERVICE", "CAP_SETFCAP",   "CAP_SETGID",
    "CAP_SETPCAP", "CAP_SETUID",           "CAP_SYS_CHROOT"};
#define CAPABILITIES (sizeof(capabilities) / sizeof(capabilities[0]))

bool container_may(const char *capability)
{
    bool found = false;

    for (size_t i = 0; i < CAPABILITIES && capability; i++)
        found = found || strcmp(capabilities[i], capability) == 0;
    return found;
}

/* ---- what runs ---- */

static uint32_t join(const struct bytes **ret, const struct bytes *a, uint32_t a_n,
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
    if (intent->argv_n && !intent->container.arguments)
        return join(ret, intent->argv, intent->argv_n, NULL, 0, mem);
    if (intent->container.arguments)
        return join(ret, image->entrypoint, image->entrypoint_n, intent->argv, intent->argv_n, mem);
    return join(ret, image->entrypoint, image->entrypoint_n, image->command, image->command_n, mem);
}

/* ---- JSON ---- */

static void put_text(struct buf *out, struct bytes text)
{
    buf_byte(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (c == '"' || c == '\\')
            buf_byte(out, '\\');
        if (c < 0x20)
            buf_printf(out, "\\u%04x", c);
        else
            buf_byte(out, c);
    }
    buf_byte(out, '"');
}

static void put_texts(struct buf *out, const struct bytes *texts, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        buf_str(out, i ? "," : "");
        put_text(out, texts[i]);
    }
}

static void put_capabilities(struct buf *out, const char *set, bool all)
{
    buf_printf(out, "\"%s\":[", set);
    for (size_t i = 0; i < CAPABILITIES && all; i++)
        buf_printf(out, "%s\"%s\"", i ? "," : "", capabilities[i]);
    buf_str(out, all ? "]" : "\"CAP_NET_BIND_SERVICE\"]");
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

/* The image's, and in their place the service's. */
static void put_env(struct buf *out, const struct container_plan *p)
{
    const struct run_intent *in = p->intent;
    struct bytes path = bytes_str("PATH");

    buf_str(out, "\"env\":[");
    for (uint32_t i = 0; i < p->image->env_n; i++) {
        if (!is_set(in->env, in->env_n, p->image->env[i].key))
            put_variable(out, &p->image->env[i]);
    }
    for (uint32_t i = 0; i < in->env_n; i++)
        put_variable(out, &in->env[i]);
    if (!is_set(in->env, in->env_n, path) && !is_set(p->image->env, p->image->env_n, path))
        put_variable(out, &(struct pair){path, bytes_str("/usr/local/sbin:/usr/local/bin:/usr/sbin:"
                                                         "/usr/bin:/sbin:/bin")});
    buf_str(out, "\"container=kith\"],");
}

static void put_user(struct buf *out, const struct container_user *u)
{
    buf_printf(out, "\"user\":{\"uid\":%u,\"gid\":%u,\"additionalGids\":[", u->uid, u->gid);
    for (unsigned i = 0; i < u->groups_n; i++)
        buf_printf(out, "%s%u", i ? "," : "", u->groups[i]);
    buf_str(out, "]},\"capabilities\":{");
    put_capabilities(out, "bounding", /* all= */ true);
    buf_byte(out, ',');
    put_capabilities(out, "permitted", u->uid == 0);
    buf_byte(out, ',');
    put_capabilities(out, "effective", u->uid == 0);
    if (u->uid != 0) { /* kept when the program takes kith-init's place */
        buf_byte(out, ',');
        put_capabilities(out, "inheritable", /* all= */ false);
        buf_byte(out, ',');
        put_capabilities(out, "ambient", /* all= */ false);
    }
    buf_str(out, "},");
}

static void put_process(struct buf *out, const struct container_plan *p)
{
    const struct run_intent *in = p->intent;
    const struct bytes *argv;
    struct arena mem = {0};
    uint32_t n = container_argv(in, p->image, &argv, &mem);
    struct bytes dir = in->container.workdir.len ? in->container.workdir : p->image->workdir;

    buf_str(out, "\"process\":{\"terminal\":false,");
    put_user(out, p->user);
    put_env(out, p);
    buf_str(out, "\"cwd\":");
    put_text(out, dir.len && dir.data[0] == '/' ? dir : bytes_str("/"));
    if (in->open_files)
        buf_printf(out, ",\"rlimits\":[{\"type\":\"RLIMIT_NOFILE\",\"soft\":%llu,\"hard\":%llu}]",
                   (unsigned long long)in->open_files, (unsigned long long)p->open_files_most);
    if (p->spared)
        buf_str(out, ",\"oomScoreAdj\":0");
    buf_printf(out, ",\"args\":[\"" CONTAINER_INIT "\",\"%u\",", in->stop.grace_ms);
    put_texts(out, argv, n);
    buf_str(out, "]},");
    arena_deinit(&mem);
}

/* ---- what it sees ---- */

static void put_bind(struct buf *out, const char *from, struct bytes at, const char *options)
{
    buf_str(out, ",{\"type\":\"bind\",\"source\":");
    put_text(out, bytes_str(from));
    buf_str(out, ",\"destination\":");
    put_text(out, at);
    buf_printf(out, ",\"options\":[%s]}", options);
}

void container_volume_order(const struct container_spec *spec,
                            uint32_t ret[CONTAINER_SPEC_VOLUMES_MAX_ITEMS])
{
    for (uint32_t i = 0; i < spec->volumes_n; i++) {
        uint32_t at = i;

        for (; at > 0 && spec->volumes[ret[at - 1]].at.len > spec->volumes[i].at.len; at--)
            ret[at] = ret[at - 1];
        ret[at] = i;
    }
}

static void put_mounts(struct buf *out, const struct container_plan *p)
{
    static const char always[] =
        "\"mounts\":["
        "{\"destination\":\"/proc\",\"type\":\"proc\",\"source\":\"proc\","
        "\"options\":[\"nosuid\",\"noexec\",\"nodev\"]},"
        "{\"destination\":\"/dev\",\"type\":\"tmpfs\",\"source\":\"tmpfs\","
        "\"options\":[\"nosuid\",\"strictatime\",\"mode=755\",\"size=65536k\"]},"
        "{\"destination\":\"/dev/pts\",\"type\":\"devpts\",\"source\":\"devpts\","
        "\"options\":[\"nosuid\",\"noexec\",\"newinstance\",\"ptmxmode=0666\",\"mode=0620\",\"gid=5\"]},"
        "{\"destination\":\"/dev/shm\",\"type\":\"tmpfs\",\"source\":\"shm\","
        "\"options\":[\"nosuid\",\"noexec\",\"nodev\",\"mode=1777\",\"size=65536k\"]},"
        "{\"destination\":\"/dev/mqueue\",\"type\":\"mqueue\",\"source\":\"mqueue\","
        "\"options\":[\"nosuid\",\"noexec\",\"nodev\"]},"
        "{\"destination\":\"/sys\",\"type\":\"sysfs\",\"source\":\"sysfs\","
        "\"options\":[\"nosuid\",\"noexec\",\"nodev\",\"ro\"]},"
        "{\"destination\":\"/sys/fs/cgroup\",\"type\":\"cgroup\",\"source\":\"cgroup\","
        "\"options\":[\"nosuid\",\"noexec\",\"nodev\",\"relatime\",\"ro\"]}";
    const struct container_spec *spec = &p->intent->container;
    uint32_t order[CONTAINER_SPEC_VOLUMES_MAX_ITEMS];

    container_volume_order(spec, order);
    buf_str(out, always);
    put_bind(out, p->init, bytes_str(CONTAINER_INIT), "\"bind\",\"ro\",\"nosuid\"");
    put_bind(out, "/etc/resolv.conf", bytes_str("/etc/resolv.conf"), "\"bind\",\"ro\"");
    for (uint32_t i = 0; i < spec->volumes_n; i++)
        put_bind(out, p->volumes[order[i]], spec->volumes[order[i]].at,
                 spec->volumes[order[i]].read_only ? "\"rbind\",\"ro\"" : "\"rbind\"");
    if (p->secrets)
        put_bind(out, p->secrets, bytes_str(RUNSECRETS_BOXED), "\"bind\",\"ro\"");
    buf_str(out, "],");
}

static void put_linux(struct buf *out, const struct container_plan *p)
{
    buf_str(
        out,
        "\"linux\":{\"namespaces\":[{\"type\":\"pid\"},{\"type\":\"ipc\"},{\"type\":\"mount\"}");
    if (p->cgroup[0] == '/') /* v2: it sees its own group as the root, and finds its limits there */
        buf_str(out, ",{\"type\":\"cgroup\"}");
    buf_str(
        out,
        "],\"resources\":{\"devices\":[{\"allow\":false,\"access\":\"rwm\"}]},"
        "\"maskedPaths\":[\"/proc/acpi\",\"/proc/kcore\",\"/proc/keys\",\"/proc/latency_stats\","
        "\"/proc/timer_list\",\"/proc/timer_stats\",\"/proc/sched_debug\",\"/proc/scsi\","
        "\"/sys/firmware\",\"/sys/fs/selinux\",\"/sys/dev/block\"],"
        "\"readonlyPaths\":[\"/proc/asound\",\"/proc/bus\",\"/proc/fs\",\"/proc/irq\",\"/proc/sys\","
        "\"/proc/sysrq-trigger\"],\"seccomp\":");
    buf_append(out, p->seccomp.data, p->seccomp.len);
    buf_str(out, ",\"cgroupsPath\":");
    put_text(out, bytes_str(p->cgroup));
    buf_str(out, "}}");
}

void container_config(struct buf *out, const struct container_plan *p)
{
    buf_str(out, "{\"ociVersion\":\"1.0.2\",\"root\":{\"path\":");
    put_text(out, bytes_str(p->root));
    buf_str(out, "},");
    put_process(out, p);
    put_mounts(out, p);
    put_linux(out, p);
}
