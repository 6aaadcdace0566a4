#include "workload/runtime/portmap.h"

#include "workload/runtime/cgroup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FIELD(name)    ((int16_t)offsetof(struct bpf_sock_addr, name))
#define INSNS_PER_PORT 3u
#define INSNS_FIXED    64u
#define INSTRUCTIONS   (INSNS_FIXED + INSNS_PER_PORT * CONTAINER_SPEC_PORT_MAPS_MAX_ITEMS)

#define ALLOW          1
#define ALLOW_LOW_PORT 3 /* allows a bind without CAP_NET_BIND_SERVICE */

struct hook {
    enum bpf_attach_type type;
    bool v6;
    bool localhost; /* applies only if the address is localhost */
    /* Maps the host's port back to the container's, in addresses that the kernel reports. */
    bool reverse;
    bool required; /* the others need Linux 5.8 */
};

static const struct hook hooks[] = {
    {BPF_CGROUP_INET4_BIND, .required = true},
    {BPF_CGROUP_INET6_BIND, .v6 = true, .required = true},
    {BPF_CGROUP_INET4_CONNECT, .localhost = true, .required = true},
    {BPF_CGROUP_INET6_CONNECT, .v6 = true, .localhost = true, .required = true},
    {BPF_CGROUP_UDP4_SENDMSG, .localhost = true},
    {BPF_CGROUP_UDP6_SENDMSG, .v6 = true, .localhost = true},
    {BPF_CGROUP_UDP4_RECVMSG, .localhost = true, .reverse = true},
    {BPF_CGROUP_UDP6_RECVMSG, .v6 = true, .localhost = true, .reverse = true},
    {BPF_CGROUP_INET4_GETPEERNAME, .localhost = true, .reverse = true},
    {BPF_CGROUP_INET6_GETPEERNAME, .v6 = true, .localhost = true, .reverse = true},
    {BPF_CGROUP_INET4_GETSOCKNAME, .reverse = true},
    {BPF_CGROUP_INET6_GETSOCKNAME, .v6 = true, .reverse = true},
};

/* BPF registers. */
enum { RESULT = 0, CONTEXT = 1, PORT = 2, VALUE = 3 };

struct program {
    struct bpf_insn code[INSTRUCTIONS];
    uint32_t n;
};

static void emit_insn(struct program *p, struct bpf_insn instruction)
{
    p->code[p->n++] = instruction;
}

static void emit_load(struct program *p, unsigned to, int16_t field)
{
    emit_insn(p, (struct bpf_insn){.code = BPF_LDX | BPF_MEM | BPF_W,
                                   .dst_reg = to & 15u,
                                   .src_reg = CONTEXT,
                                   .off = field});
}

static void emit_mov(struct program *p, unsigned to, int32_t value)
{
    emit_insn(p, (struct bpf_insn){
                     .code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = to & 15u, .imm = value});
}

/* Skips `count` instructions unless the register equals `value`. */
static void emit_skip_unless(struct program *p, unsigned reg, int32_t value, uint32_t count)
{
    emit_insn(p, (struct bpf_insn){.code = BPF_JMP | BPF_JNE | BPF_K,
                                   .dst_reg = reg & 15u,
                                   .off = (int16_t)count,
                                   .imm = value});
}

static void emit_jump(struct program *p, uint32_t over)
{
    emit_insn(p, (struct bpf_insn){.code = BPF_JMP | BPF_JA, .off = (int16_t)over});
}

/* Skips the next `rest` instructions unless the address is localhost. Linux treats the unspecified address as
 * localhost too, and dual-stack sockets, as in Java, use ::ffff:127.0.0.1. Other loopback addresses belong to the
 * host, such as that of its resolver. */
static void emit_localhost_test(struct program *p, bool v6, uint32_t rest)
{
    static const uint32_t addresses[][4] = {
        {0, 0, 0xffff, INADDR_LOOPBACK}, {0, 0, 0xffff, 0}, {0, 0, 0, 1}, {0, 0, 0, 0}};
    uint32_t count = v6 ? 4 : 2, words = v6 ? 4 : 1;

    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 4 - words; k < 4; k++) {
            emit_load(p, VALUE, v6 ? (int16_t)(FIELD(user_ip6) + (int)(4 * k)) : FIELD(user_ip4));
            emit_insn(p, (struct bpf_insn){.code = BPF_ALU | BPF_XOR | BPF_K,
                                           .dst_reg = VALUE,
                                           .imm = (int32_t)htonl(addresses[i][k])});
            emit_skip_unless(p, VALUE, 0, 3 * (3 - k) + 1);
        }
        emit_jump(p, (count - 1 - i) * (3 * words + 1) + 1);
    }
    emit_jump(p, rest);
}

static void emit_return(struct program *p, int32_t result)
{
    emit_mov(p, RESULT, result);
    emit_insn(p, (struct bpf_insn){.code = BPF_JMP | BPF_EXIT});
}

static void write_program(struct program *p, const struct hook *hook, const struct port_map *maps,
                          uint32_t n)
{
    if (hook->localhost)
        emit_localhost_test(p, hook->v6, 1 + INSNS_PER_PORT * n);
    emit_load(p, PORT, FIELD(user_port));
    for (uint32_t i = 0; i < n; i++) {
        emit_skip_unless(p, PORT, htons(hook->reverse ? maps[i].port : maps[i].container_port), 2);
        emit_mov(p, VALUE, htons(hook->reverse ? maps[i].container_port : maps[i].port));
        emit_insn(p, (struct bpf_insn){.code = BPF_STX | BPF_MEM | BPF_W,
                                       .dst_reg = CONTEXT,
                                       .src_reg = VALUE,
                                       .off = FIELD(user_port)});
    }
    emit_return(p, ALLOW);
}

static int call_bpf(enum bpf_cmd command, union bpf_attr *attr)
{
    return (int)syscall(SYS_bpf, command, attr, sizeof *attr);
}

static int attach_program(int group, enum bpf_attach_type type, const struct program *p)
{
    union bpf_attr attr;

    memset(&attr, 0, sizeof(attr)); /* the padding must be zero too */
    attr.prog_type = type == BPF_CGROUP_INET_SOCK_CREATE ? BPF_PROG_TYPE_CGROUP_SOCK
                                                         : BPF_PROG_TYPE_CGROUP_SOCK_ADDR;
    attr.expected_attach_type = type;
    attr.insns = (uintptr_t)p->code;
    attr.insn_cnt = p->n;
    attr.license = (uintptr_t) "MIT";
    int program = call_bpf(BPF_PROG_LOAD, &attr);

    if (program < 0)
        return 1;
    memset(&attr, 0, sizeof(attr));
    attr.target_fd = (uint32_t)group;
    attr.attach_bpf_fd = (uint32_t)program;
    attr.attach_type = type;
    attr.attach_flags = BPF_F_ALLOW_MULTI;
    int rc = call_bpf(BPF_PROG_ATTACH, &attr);
    int error = errno;

    close(program);
    errno = error;
    return rc != 0;
}

/* Opens the cgroup2 directory of a process, or returns -1. */
static int open_group(pid_t pid)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    char path[64], line[PATH_MAX] = "", dir[3 * PATH_MAX] = "";
    unsigned n = cgroup_find_mounts("", mounts);

    snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    FILE *file = fopen(path, "re");

    while (file && fgets(line, sizeof(line), file) && strncmp(line, "0::", 3) != 0)
        line[0] = '\0';
    if (file)
        fclose(file);
    line[strcspn(line, "\n")] = '\0';
    for (unsigned i = 0; i < n && line[0]; i++) {
        const struct cgroup_mount *m = &mounts[i];
        size_t prefix_len = strcmp(m->root, "/") == 0 ? 0 : strlen(m->root);

        if (m->v2 && strncmp(line + 3, m->root, prefix_len) == 0)
            snprintf(dir, sizeof(dir), "%s%s", m->point, line + 3 + prefix_len);
    }
    return dir[0] ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
}

int portmap_attach(pid_t pid, const struct port_map *maps, uint32_t n, char *why, size_t why_size)
{
    int group = open_group(pid), rc = group < 0;

    for (size_t i = 0; i < sizeof(hooks) / sizeof(hooks[0]) && !rc; i++) {
        struct program p = {.n = 0};

        write_program(&p, &hooks[i], maps, n);
        rc = attach_program(group, hooks[i].type, &p) != 0 && hooks[i].required;
    }
    if (rc)
        snprintf(why, why_size, "this host cannot give a container another port (inside): %s",
                 group < 0 ? "no cgroup2 is mounted" : strerror(errno));
    if (group >= 0)
        close(group);
    return rc;
}

void portmap_allow_low_ports(pid_t pid)
{
    struct program p = {.n = 0};
    int group = open_group(pid);

    if (group < 0)
        return;
    emit_return(&p, ALLOW_LOW_PORT);
    (void)attach_program(group, BPF_CGROUP_INET4_BIND, &p);
    (void)attach_program(group, BPF_CGROUP_INET6_BIND, &p);
    close(group);
}

int portmap_mark_sockets(const char *dir, pid_t pid, uint32_t mark)
{
    struct program p = {.n = 0};
    int group = dir != NULL ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : open_group(pid);

    if (group < 0)
        return 1;
    emit_mov(&p, VALUE, (int32_t)mark);
    emit_insn(&p, (struct bpf_insn){.code = BPF_STX | BPF_MEM | BPF_W,
                                    .dst_reg = CONTEXT,
                                    .src_reg = VALUE,
                                    .off = (int16_t)offsetof(struct bpf_sock, mark)});
    emit_return(&p, ALLOW);
    int rc = attach_program(group, BPF_CGROUP_INET_SOCK_CREATE, &p);

    close(group);
    return rc;
}
