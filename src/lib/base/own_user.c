#include "lib/base/own_user.h"

#include "lib/base/ascii.h"

#define BUILTIN_FIRST 60900u /* neither Debian nor systemd assigns ids here */
#define DIGITS_MAX    10

/* The position gives the id, which is on disk: only append. */
static const char *const builtins[] = {"kith-nats",   "kith-bus", "kith-rules", "kith-bridge",
                                       "kith-topics", "kith-do",  "kith-acme",  "kith-gateway"};
#define BUILTINS_N (sizeof(builtins) / sizeof(*builtins))

bool own_user_is_dedicated(uint32_t id)
{
    return id - OWN_USER_FIRST < OWN_USER_COUNT || id - BUILTIN_FIRST < BUILTINS_N;
}

uint32_t own_user_parse(struct bytes user)
{
    size_t digits = user.len / 2;
    uint64_t id = 0;

    if (user.len % 2 == 0 || digits > DIGITS_MAX || user.data[digits] != ':')
        return 0;
    struct bytes uid = bytes_of(user.data, digits), gid = bytes_of(user.data + digits + 1, digits);

    if (!bytes_equal(uid, gid) || !ascii_read_number(uid, UINT32_MAX, &id))
        return 0;
    return own_user_is_dedicated((uint32_t)id) ? (uint32_t)id : 0;
}

uint32_t own_user_builtin_id(struct bytes service)
{
    for (uint32_t i = 0; i < BUILTINS_N; i++) {
        if (bytes_equal_str(service, builtins[i]))
            return BUILTIN_FIRST + i;
    }
    return 0;
}
