#include "lib/base/capabilities.h"

#include <assert.h>

#define NAME_MAX_BYTES 32

static const char *const names[CAPABILITIES_COUNT] = {"CHOWN",
                                                      "DAC_OVERRIDE",
                                                      "DAC_READ_SEARCH",
                                                      "FOWNER",
                                                      "FSETID",
                                                      "KILL",
                                                      "SETGID",
                                                      "SETUID",
                                                      "SETPCAP",
                                                      "LINUX_IMMUTABLE",
                                                      "NET_BIND_SERVICE",
                                                      "NET_BROADCAST",
                                                      "NET_ADMIN",
                                                      "NET_RAW",
                                                      "IPC_LOCK",
                                                      "IPC_OWNER",
                                                      "SYS_MODULE",
                                                      "SYS_RAWIO",
                                                      "SYS_CHROOT",
                                                      "SYS_PTRACE",
                                                      "SYS_PACCT",
                                                      "SYS_ADMIN",
                                                      "SYS_BOOT",
                                                      "SYS_NICE",
                                                      "SYS_RESOURCE",
                                                      "SYS_TIME",
                                                      "SYS_TTY_CONFIG",
                                                      "MKNOD",
                                                      "LEASE",
                                                      "AUDIT_WRITE",
                                                      "AUDIT_CONTROL",
                                                      "SETFCAP",
                                                      "MAC_OVERRIDE",
                                                      "MAC_ADMIN",
                                                      "SYSLOG",
                                                      "WAKE_ALARM",
                                                      "BLOCK_SUSPEND",
                                                      "AUDIT_READ",
                                                      "PERFMON",
                                                      "BPF",
                                                      "CHECKPOINT_RESTORE"};

uint64_t capabilities_parse(struct bytes name)
{
    uint8_t upper[NAME_MAX_BYTES];

    if (name.len > sizeof(upper))
        return 0;
    for (size_t i = 0; i < name.len; i++)
        upper[i] = name.data[i] >= 'a' && name.data[i] <= 'z' ? (uint8_t)(name.data[i] - 'a' + 'A')
                                                              : name.data[i];
    name = bytes_of(upper, name.len);
    if (bytes_equal_str(name, "ALL"))
        return CAPABILITIES_ALL;
    if (bytes_starts(name, bytes_str("CAP_")))
        name = bytes_of(name.data + 4, name.len - 4);
    for (unsigned number = 0; number < CAPABILITIES_COUNT; number++) {
        if (bytes_equal_str(name, names[number]))
            return UINT64_C(1) << number;
    }
    return 0;
}

const char *capabilities_name(unsigned number)
{
    assert(number < CAPABILITIES_COUNT);
    return names[number];
}

uint64_t capabilities_safe_set(bool own_network)
{
    return own_network ? CAPABILITIES_DOCKER : CAPABILITIES_DOCKER & ~CAPABILITY_NET_RAW;
}
