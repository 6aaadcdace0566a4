#include "workload/image/image_seccomp.h"

#include <errno.h>
#include <linux/capability.h>
#include <linux/netlink.h>
#include <sched.h>
#include <string.h>
#include <sys/socket.h>

#define HAS(name) (UINT64_C(1) << CAP_##name)
#define NAMESPACES                                                                                 \
    (CLONE_NEWNS | CLONE_NEWCGROUP | CLONE_NEWUTS | CLONE_NEWIPC | CLONE_NEWUSER | CLONE_NEWPID |  \
     CLONE_NEWNET)

/* Each call needs one of the capabilities. */
static const struct {
    const char *name;
    uint64_t capabilities;
} restricted[] = {
    {"bpf", HAS(SYS_ADMIN) | HAS(BPF)},
    {"fsconfig", HAS(SYS_ADMIN)},
    {"fsmount", HAS(SYS_ADMIN)},
    {"fsopen", HAS(SYS_ADMIN)},
    {"fspick", HAS(SYS_ADMIN)},
    {"get_mempolicy", HAS(SYS_NICE)},
    {"keyctl", 0},
    {"lsm_get_self_attr", HAS(SYS_ADMIN)},
    {"lsm_list_modules", HAS(SYS_ADMIN)},
    {"lsm_set_self_attr", HAS(SYS_ADMIN)},
    {"mbind", HAS(SYS_NICE)},
    {"mount", HAS(SYS_ADMIN)},
    {"mount_setattr", HAS(SYS_ADMIN)},
    {"move_mount", HAS(SYS_ADMIN)},
    {"open_tree", HAS(SYS_ADMIN)},
    {"perf_event_open", HAS(SYS_ADMIN) | HAS(PERFMON)},
    {"pidfd_getfd", HAS(SYS_PTRACE)},
    {"pivot_root", 0},
    {"quotactl_fd", HAS(SYS_ADMIN)},
    {"reboot", HAS(SYS_BOOT)},
    {"set_mempolicy", HAS(SYS_NICE)},
    {"set_mempolicy_home_node", HAS(SYS_NICE)},
    {"setns", HAS(SYS_ADMIN)},
    {"syslog", HAS(SYS_ADMIN) | HAS(SYSLOG)},
    {"umount", HAS(SYS_ADMIN)},
    {"umount2", HAS(SYS_ADMIN)},
    {"unshare", HAS(SYS_ADMIN)},
};

/* Docker allows these, which some versions of the profile lack or deny. runc skips a name that it does not know. */
static const char *const allowed[] = {
    "cachestat",   "fchmodat2",        "futex_requeue", "futex_wait",           "futex_waitv",
    "futex_wake",  "getxattrat",       "io_pgetevents", "io_pgetevents_time64", "listmount",
    "listxattrat", "map_shadow_stack", "mseal",         "removexattrat",        "setxattrat",
    "statmount",   "uretprobe",        "vmsplice"};

/* These get the default, ENOSYS. Most are obsolete forms on 32-bit systems. */
static const char *const absent[] = {"query_module", "readdir",    "sigaction", "signal",
                                     "sigpending",   "sigsuspend", "syscall",   "timerfd"};

static void remove_call(json_t *rules, const char *name)
{
    for (size_t i = json_array_size(rules); i-- > 0;) {
        json_t *names = json_object_get(json_array_get(rules, i), "names");

        for (size_t k = json_array_size(names); k-- > 0;) {
            const char *other = json_string_value(json_array_get(names, k));

            if (other && strcmp(other, name) == 0)
                json_array_remove(names, k);
        }
        if (json_array_size(names) == 0)
            json_array_remove(rules, i);
    }
}

/* `error` is 0 to allow the call. Takes the reference to `conditions`, which may be NULL. */
static void add_rule(json_t *rules, const char *name, int error, json_t *conditions)
{
    json_t *rule =
        json_pack("{s[s]ss}", "names", name, "action", error ? "SCMP_ACT_ERRNO" : "SCMP_ACT_ALLOW");

    if (error)
        json_object_set_new(rule, "errnoRet", json_integer(error));
    if (conditions)
        json_object_set_new(rule, "args", conditions);
    json_array_append_new(rules, rule);
}

static json_t *test_argument(int index, const char *op, int value, int second_value)
{
    return json_pack("{sisssisi}", "index", index, "op", op, "value", value, "valueTwo",
                     second_value);
}

/* A filter cannot read the flags of clone3(). On ENOSYS, C libraries fall back to clone(). */
static void forbid_namespaces(json_t *rules)
{
    remove_call(rules, "clone3");
    remove_call(rules, "clone");
    add_rule(rules, "clone", 0,
             json_pack("[o]", test_argument(0, "SCMP_CMP_MASKED_EQ", NAMESPACES, 0)));
    for (int left = NAMESPACES; left; left &= left - 1)
        add_rule(
            rules, "clone", EPERM,
            json_pack("[o]", test_argument(0, "SCMP_CMP_MASKED_EQ", left & -left, left & -left)));
}

/* AF_VSOCK leads to the hypervisor, whatever the network namespace is. AF_ALG has let containers write to the host's
 * page cache (CVE-2026-31431). As in the profile, the audit socket is hidden from a container that may not write to it,
 * or su and sudo would fail. */
static void restrict_sockets(json_t *rules, uint64_t capabilities)
{
    remove_call(rules, "socket");
    for (int family = 0; family < AF_MAX; family++) {
        if (family != AF_NETLINK || (capabilities & HAS(AUDIT_WRITE)))
            add_rule(rules, "socket", family == AF_VSOCK || family == AF_ALG ? EPERM : 0,
                     json_pack("[o]", test_argument(0, "SCMP_CMP_EQ", family, 0)));
    }
    if (capabilities & HAS(AUDIT_WRITE))
        return;
    add_rule(rules, "socket", 0,
             json_pack("[oo]", test_argument(0, "SCMP_CMP_EQ", AF_NETLINK, 0),
                       test_argument(2, "SCMP_CMP_NE", NETLINK_AUDIT, 0)));
    add_rule(rules, "socket", EINVAL,
             json_pack("[oo]", test_argument(0, "SCMP_CMP_EQ", AF_NETLINK, 0),
                       test_argument(2, "SCMP_CMP_EQ", NETLINK_AUDIT, 0)));
}

void image_seccomp_harden(json_t *rules, uint64_t capabilities)
{
    for (size_t i = 0; i < sizeof(restricted) / sizeof(*restricted); i++) {
        remove_call(rules, restricted[i].name);
        add_rule(rules, restricted[i].name, capabilities & restricted[i].capabilities ? 0 : EPERM,
                 /* conditions= */ NULL);
    }
    for (size_t i = 0; i < sizeof(allowed) / sizeof(*allowed); i++) {
        remove_call(rules, allowed[i]);
        add_rule(rules, allowed[i], 0, /* conditions= */ NULL);
    }
    for (size_t i = 0; i < sizeof(absent) / sizeof(*absent); i++)
        remove_call(rules, absent[i]);
    if (!(capabilities & HAS(SYS_ADMIN)))
        forbid_namespaces(rules);
    restrict_sockets(rules, capabilities);
}
