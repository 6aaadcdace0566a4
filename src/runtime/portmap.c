#include "runtime/portmap.h"

#include "runtime/cgroup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FIELD(name)  ((int16_t)offsetof(struct bpf_sock_addr, name))
#define OF_PORT      3u /* instructions a port */
#define OF_FRAME     12u
#define INSTRUCTIONS (OF_FRAME + OF_PORT * CONTAINER_SPEC_LISTENS_MAX_ITEMS)

/* The registers of a program; the first has what it is about. */
enum { RESULT = 0, CONTEXT = 1, PORT = 2, VALUE = 3 };

struct program {
    struct bpf_insn code[INSTRUCTIONS];
    uint32_t n;
};

static void add(struct program *p, struct bpf_insn instruction)
{
    p->code[p->n++] = instruction;
}

static void load(struct program *p, unsigned to, int16_t field)
{
    add(p, (struct bpf_insn){.code = BPF_LDX | BPF_MEM | BPF_W,
                             .dst_reg = to & 15u,
                             .src_reg = CONTEXT,
                             .off = field});
}

static void set(struct program *p, unsigned to, int32_t value)
{
    add(p,
        (struct bpf_insn){.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = to & 15u, .imm = value});
}

/* Passes over `count` instructions unless the register has the value. */
static void skip_unless(struct program *p, unsigned reg, int32_t value, uint32_t count)
{
    add(p, (struct bpf_insn){.code = BPF_JMP | BPF_JNE | BPF_K,
                             .dst_reg = reg & 15u,
                             .off = (int16_t)count,
                             .imm = value});
}

/* Goes on only with 127.0.0.0/8 or ::1. `rest` instructions follow. */
static void want_loopback(struct program *p, bool v6, uint32_t rest)
{
    if (!v6) {
        load(p, VALUE, FIELD(user_ip4));
        add(p, (struct bpf_insn){.code = BPF_ALU64 | BPF_AND | BPF_K,
                                 .dst_reg = VALUE,
                                 .imm = (int32_t)htonl(0xff000000)});
        skip_unless(p, VALUE, (int32_t)htonl(0x7f000000), rest);
        return;
    }
    for (uint32_t i = 0; i < 4; i++) {
        load(p, VALUE, (int16_t)(FIELD(user_ip6) + (int)(4 * i)));
        skip_unless(p, VALUE, i == 3 ? (int32_t)htonl(1) : 0, rest + 2 * (3 - i));
    }
}

static void write_program(struct program *p, enum bpf_attach_type type, const struct port_map *maps,
                          uint32_t n)
{
    bool connects = type == BPF_CGROUP_INET4_CONNECT || type == BPF_CGROUP_INET6_CONNECT;

    if (connects)
        want_loopback(p, type == BPF_CGROUP_INET6_CONNECT, 1 + 3 * n);
    load(p, PORT, FIELD(user_port));
    for (uint32_t i = 0; i < n; i++) {
        skip_unless(p, PORT, htons(maps[i].inside), 2);
        set(p, VALUE, htons(maps[i].port));
        add(p, (struct bpf_insn){.code = BPF_STX | BPF_MEM | BPF_W,
                                 .dst_reg = CONTEXT,
                                 .src_reg = VALUE,
                                 .off = FIELD(user_port)});
    }
    set(p, RESULT, /* allowed */ 1);
    add(p, (struct bpf_insn){.code = BPF_JMP | BPF_EXIT});
}

static int bpf(enum bpf_cmd command, union bpf_attr *attr)
{
    return (int)syscall(SYS_bpf, command, attr, sizeof *attr);
}

static int attach(int group, enum bpf_attach_type type, const struct port_map *maps, uint32_t n)
{
    struct program p = {.n = 0};
    union bpf_attr attr;

    write_program(&p, type, maps, n);
    memset(&attr, 0, sizeof(attr)); /* all of it, also what is between its fields */
    attr.prog_type = BPF_PROG_TYPE_CGROUP_SOCK_ADDR;
    attr.expected_attach_type = type;
    attr.insns = (uintptr_t)p.code;
    attr.insn_cnt = p.n;
    attr.license = (uintptr_t) "MIT";
    int program = bpf(BPF_PROG_LOAD, &attr);

    if (program < 0)
        return 1;
    memset(&attr, 0, sizeof(attr));
    attr.target_fd = (uint32_t)group;
    attr.attach_bpf_fd = (uint32_t)program;
    attr.attach_type = type;
    attr.attach_flags = BPF_F_ALLOW_MULTI;
    int rc = bpf(BPF_PROG_ATTACH, &attr);
    int why = errno;

    close(program);
    errno = why;
    return rc != 0;
}

/* Its group in cgroup2, as a folder; -1: there is none. */
static int open_group(pid_t pid)
{
    struct cgroup_mount mounts[CGROUP_MOUNTS_MAX];
    char path[64], line[PATH_MAX] = "", folder[3 * PATH_MAX] = "";
    unsigned n = cgroup_mounts("", mounts);

    snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
    FILE *file = fopen(path, "re");

    while (file && fgets(line, sizeof(line), file) && strncmp(line, "0::", 3) != 0)
        line[0] = '\0';
    if (file)
        fclose(file);
    line[strcspn(line, "\n")] = '\0';
    for (unsigned i = 0; i < n && line[0]; i++) {
        const struct cgroup_mount *m = &mounts[i];
        size_t above = strcmp(m->root, "/") == 0 ? 0 : strlen(m->root);

        if (m->v2 && strncmp(line + 3, m->root, above) == 0)
            snprintf(folder, sizeof(folder), "%s%s", m->point, line + 3 + above);
    }
    return folder[0] ? open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
}

int portmap_attach(pid_t pid, const struct port_map *maps, uint32_t n, char *why, size_t why_size)
{
    static const enum bpf_attach_type types[] = {BPF_CGROUP_INET4_BIND, BPF_CGROUP_INET6_BIND,
                                                 BPF_CGROUP_INET4_CONNECT,
                                                 BPF_CGROUP_INET6_CONNECT};
    int group = open_group(pid), rc = group < 0;

    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]) && !rc; i++)
        rc = attach(group, types[i], maps, n);
    if (rc)
        snprintf(why, why_size, "this host cannot give a container another port (inside): %s",
                 group < 0 ? "no cgroup2 is mounted" : strerror(errno));
    if (group >= 0)
        close(group);
    return rc;
}
