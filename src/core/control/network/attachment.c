#include "core/control/network/attachment.h"

#include "lib/base/ascii.h"

#define HOSTNAME_LEN 12u /* placement/slot_identity.h preserves this part of an id */

struct network_attachment attachment_of(const struct service_spec *spec, struct arena *mem)
{
    struct network_attachment a = {.stack = spec->stack.name,
                                   .networks = spec->network.networks,
                                   .networks_n = spec->network.networks_n};

    if (a.networks_n)
        return a;
    struct network_use *only = arena_alloc(mem, sizeof(*only));

    only->name = bytes_str(a.stack.len ? arena_printf(mem, BYTES_FMT "_default", BYTES_ARG(a.stack))
                                       : "default");
    a.networks = only;
    a.networks_n = 1;
    return a;
}

bool attachment_is_on(const struct network_attachment *a, struct bytes stack,
                      const struct network_use *network)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (bytes_equal(a->networks[k].name, network->name) &&
            (a->networks[k].external || network->external || bytes_equal(a->stack, stack)))
            return true;
    }
    return false;
}

bool attachments_share_network(const struct network_attachment *a,
                               const struct network_attachment *b)
{
    for (uint32_t k = 0; k < b->networks_n; k++) {
        if (attachment_is_on(a, b->stack, &b->networks[k]))
            return true;
    }
    return false;
}

bool attachments_match(const struct network_attachment *a, const struct network_attachment *b)
{
    if (!bytes_equal(a->stack, b->stack) || a->networks_n != b->networks_n)
        return false;
    for (uint32_t k = 0; k < a->networks_n; k++) {
        const struct network_use *x = &a->networks[k], *y = &b->networks[k];

        if (!bytes_equal(x->name, y->name) || x->external != y->external ||
            x->internal != y->internal)
            return false;
    }
    return true;
}

bool attachment_is_internal(const struct network_attachment *a)
{
    for (uint32_t k = 0; k < a->networks_n; k++) {
        if (!a->networks[k].internal)
            return false;
    }
    return true;
}

struct bytes attachment_hostname(const struct ulid *instance, struct arena *mem)
{
    struct ulid_text text = ulid_text(instance);

    return attachment_normalize_name(bytes_of(text.s + ULID_TEXT_LEN - HOSTNAME_LEN, HOSTNAME_LEN),
                                     mem);
}

struct bytes attachment_normalize_name(struct bytes text, struct arena *mem)
{
    uint8_t *lower = arena_alloc(mem, text.len + 1);

    for (size_t k = 0; k < text.len; k++) {
        uint8_t c = text.data[k];

        lower[k] = c = c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
        if (!ascii_is_lower_alnum(c) && c != '-' && c != '_' && c != '.')
            return (struct bytes){0};
    }
    return bytes_of(lower, text.len);
}
