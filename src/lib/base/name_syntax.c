#include "lib/base/name_syntax.h"

#include "lib/base/ascii.h"

#define LABEL_MAX 63u

/* ---- DNS labels and variables ---- */

bool label_is_valid(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        uint8_t ch = name.data[k];
        bool alnum = ascii_is_lower_alnum(ch);

        if (!alnum && !(ch == '-' && k > 0 && k + 1 < name.len))
            return false;
    }
    return name.len != 0 && name.len <= LABEL_MAX;
}

bool label_is_variable(struct bytes name)
{
    for (size_t k = 0; k < name.len; k++) {
        uint8_t ch = name.data[k];
        bool letter = (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || ch == '_';

        if (!letter && !(k && ascii_is_digit(ch)))
            return false;
    }
    return name.len != 0;
}

/* ---- relative paths ---- */

#define NAME_MAX_BYTES 255 /* the usual file system limit */

static bool is_valid_component(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] < ' ' || name.data[i] == 0x7f)
            return false;
    }
    return name.len > 0 && name.len <= NAME_MAX_BYTES && !bytes_equal_str(name, ".") &&
           !bytes_equal_str(name, "..");
}

bool relpath_is_valid(struct bytes path)
{
    size_t begin = 0;

    for (size_t i = 0; i <= path.len; i++) {
        if (i < path.len && path.data[i] != '/')
            continue;
        if (!is_valid_component(bytes_of(path.data + begin, i - begin)))
            return false;
        begin = i + 1;
    }
    return true;
}

/* ---- stacks ---- */

#define HASH_LEN 8u

bool stack_name_is_valid(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!ascii_is_lower_alnum(name.data[i]) &&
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
        else if (!ascii_is_lower_alnum((uint8_t)name[len]))
            name[len] = '-';
    }
    if (len <= LABEL_MAX && name[len - 1] != '-')
        return bytes_of(name, len);
    return bytes_str(arena_printf(mem, "%.*s-%08x", (int)(LABEL_MAX - HASH_LEN - 1), name, hash));
}
