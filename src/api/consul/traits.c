#include "api/consul/traits.h"

#include "lib/base/json_writer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define META_TAG_OVERRIDE      "kith-tag-override"
#define META_ADDRESS_PREFIX    "kith-address-" /* followed by the address's tag */
#define TAGGED_MAX             8u
#define LONG_TAG_MAX           PAIR_VALUE_MAX
#define WEIGHT_MAX             65535u /* as in SRV records */
#define DEFAULT_WARNING_WEIGHT 1u

/* ---- parsing ---- */

struct traits { /* the meta being built */
    struct pair *meta;
    uint32_t n;
};

static void add_meta(struct consul_reader *r, struct traits *t, const char *key, const char *value)
{
    t->meta[t->n++] =
        (struct pair){arena_bytes(r->mem, bytes_str(key)), arena_bytes(r->mem, bytes_str(value))};
}

static int parse_weights(struct consul_reader *r, json_t *weights, struct traits *t)
{
    uint64_t passing = 1, warning = DEFAULT_WARNING_WEIGHT;

    if (!json_is_object(weights))
        return consul_refuse(r, "Weights must be an object with Passing and Warning");
    if (consul_read_unsigned(r, weights, "Passing", &passing) ||
        consul_read_unsigned(r, weights, "Warning", &warning))
        return 1;
    if (passing == 0 || passing > WEIGHT_MAX || warning > WEIGHT_MAX)
        return consul_refuse(
            r, "Passing must be a number from 1 to 65535, and Warning from 0 to 65535");
    add_meta(r, t, LOOKUP_META_WEIGHTS,
             arena_printf(r->mem, "%u %u", (unsigned)passing, (unsigned)warning));
    return 0;
}

/* {"lan": {"Address": "10.0.0.1", "Port": 80}} */
static int parse_addresses(struct consul_reader *r, json_t *all, struct traits *t)
{
    const char *name;
    json_t *entry;

    if (!json_is_object(all) || json_object_size(all) > TAGGED_MAX)
        return consul_refuse(r, "TaggedAddresses must be an object of up to 8 entries");
    json_object_foreach(all, name, entry)
    {
        struct bytes address = {0};
        uint64_t port = 0;

        if (!json_is_object(entry) || strlen(name) > 64 ||
            consul_read_member(r, entry, "Address", REGISTER_ENDPOINT_ADDR_MAX, &address) ||
            consul_read_unsigned(r, entry, "Port", &port) || port > UINT16_MAX)
            return consul_refuse(r, "each of TaggedAddresses needs an Address and a Port");
        add_meta(r, t, arena_printf(r->mem, META_ADDRESS_PREFIX "%s", name),
                 arena_printf(r->mem, "%u " BYTES_FMT, (unsigned)port, BYTES_ARG(address)));
    }
    return 0;
}

static bool is_long(const json_t *tag)
{
    return json_string_length(tag) > REGISTER_ENDPOINT_TAGS_MAX;
}

static uint32_t count_long(const json_t *tags)
{
    uint32_t n = 0;

    for (size_t i = 0; i < json_array_size(tags); i++)
        n += is_long(json_array_get(tags, i));
    return n;
}

static int parse_long_tags(struct consul_reader *r, json_t *tags, struct traits *t)
{
    for (size_t i = 0; i < json_array_size(tags); i++) {
        json_t *tag = json_array_get(tags, i);
        struct bytes text;

        if (!is_long(tag))
            continue;
        if (consul_read_text(r, tag, LONG_TAG_MAX, &text))
            return 1;
        t->meta[t->n++] =
            (struct pair){bytes_str(arena_printf(r->mem, LOOKUP_META_TAG "%u", (unsigned)i)), text};
    }
    return 0;
}

int consul_read_traits(struct consul_reader *r, json_t *service, struct register_endpoint *ret)
{
    json_t *weights = consul_get_field(service, "Weights");
    json_t *addresses = consul_get_field(service, "TaggedAddresses");
    json_t *tags = consul_get_field(service, "Tags");
    uint32_t long_n = count_long(tags);
    struct traits t = {.n = ret->meta_n};

    if (!weights && !addresses && !long_n &&
        !json_is_true(consul_get_field(service, "EnableTagOverride")))
        return 0;
    t.meta = arena_array(r->mem, ret->meta_n + TAGGED_MAX + 2 + long_n, sizeof(*t.meta));
    if (ret->meta_n)
        memcpy(t.meta, ret->meta, ret->meta_n * sizeof(*t.meta));
    if ((weights && parse_weights(r, weights, &t)) ||
        (addresses && parse_addresses(r, addresses, &t)) || parse_long_tags(r, tags, &t))
        return 1;
    if (json_is_true(consul_get_field(service, "EnableTagOverride")))
        add_meta(r, &t, META_TAG_OVERRIDE, "true");
    ret->meta = t.meta;
    ret->meta_n = t.n;
    return t.n > REGISTER_ENDPOINT_META_MAX_ITEMS
               ? consul_refuse(r, "Meta, TaggedAddresses and long Tags are too large together")
               : 0;
}

/* ---- output ---- */

void consul_write_weights(struct buf *out, const char *name, const struct consul_instance *inst)
{
    struct bytes stored = consul_meta_of(inst, LOOKUP_META_WEIGHTS);
    unsigned passing = inst->endpoints->weight, warning = DEFAULT_WARNING_WEIGHT;
    char text[32];

    snprintf(text, sizeof(text), BYTES_FMT, BYTES_ARG(stored));
    if (stored.len && sscanf(text, "%u %u", &passing, &warning) != 2)
        passing = inst->endpoints->weight;
    json_name(out, name);
    json_open(out, '{');
    json_put_unsigned(out, "Passing", passing);
    json_put_unsigned(out, "Warning", warning);
    json_close(out, '}');
}

static void write_address(struct buf *out, struct bytes name, struct bytes stored)
{
    const uint8_t *space = memchr(stored.data, ' ', stored.len);
    size_t len = space ? (size_t)(space - stored.data) : stored.len;
    uint64_t port = 0;

    (void)read_number(bytes_of(stored.data, len), &port);
    json_text(out, name);
    buf_byte(out, ':');
    json_open(out, '{');
    json_put_text(out, "Address",
                  space ? bytes_of(space + 1, stored.len - len - 1) : (struct bytes){0});
    json_put_unsigned(out, "Port", port);
    json_close(out, '}');
}

void consul_write_traits(struct buf *out, const char *prefix, const struct consul_instance *inst)
{
    const struct bytes tagged = bytes_str(META_ADDRESS_PREFIX);
    char name[48];

    snprintf(name, sizeof(name), "%sEnableTagOverride", prefix);
    json_put_bool(out, name, consul_meta_of(inst, META_TAG_OVERRIDE).len > 0);
    snprintf(name, sizeof(name), "%sTaggedAddresses", prefix);
    json_name(out, name);
    json_open(out, '{');
    for (uint32_t i = 0; i < inst->endpoints->meta_n; i++) {
        const struct pair *p = &inst->endpoints->meta[i];

        if (bytes_starts(p->key, tagged) && p->value.len)
            write_address(out, bytes_of(p->key.data + tagged.len, p->key.len - tagged.len),
                          p->value);
    }
    json_close(out, '}');
}
