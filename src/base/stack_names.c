#include "base/stack_names.h"

#define LABEL_MAX 63u
#define HASH_LEN  8u

static bool is_lower_or_digit(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

bool stack_name_ok(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!is_lower_or_digit(name.data[i]) &&
            (!i || (name.data[i] != '_' && name.data[i] != '-')))
            return false;
    }
    return name.len > 0 && name.len <= 64;
}

struct bytes stack_full_name(struct arena *mem, struct bytes stack, struct bytes service)
{
    char *name = arena_printf(mem, BYTES_FMT "-" BYTES_FMT, BYTES_ARG(stack), BYTES_ARG(service));
    uint32_t hash = 2166136261u; /* FNV-1a. Names are stored, so this must never change. */
    size_t len = 0;

    for (; name[len]; len++) {
        hash = (hash ^ (uint8_t)name[len]) * 16777619u;
        if (name[len] >= 'A' && name[len] <= 'Z')
            name[len] = (char)(name[len] - 'A' + 'a');
        else if (!is_lower_or_digit((uint8_t)name[len]))
            name[len] = '-';
    }
    if (len <= LABEL_MAX && name[len - 1] != '-')
        return bytes_of(name, len);
    return bytes_str(arena_printf(mem, "%.*s-%08x", (int)(LABEL_MAX - HASH_LEN - 1), name, hash));
}
