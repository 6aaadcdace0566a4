#include "core/wire/ingress_names.h"

#include "lib/base/name_syntax.h"

#include <string.h>

uint32_t ingress_names_count(const struct mesh_spec *mesh)
{
    return mesh->host.len ? 1 + mesh->extra_names_n : 0;
}

struct ingress_name ingress_names_get(const struct mesh_spec *mesh, uint32_t index)
{
    if (index)
        return mesh->extra_names[index - 1];
    return (struct ingress_name){.host = mesh->host,
                                 .name_claim = mesh->name_claim,
                                 .path_claim = mesh->path_claim,
                                 .author = mesh->author};
}

void ingress_names_set(struct mesh_spec *mesh, const struct ingress_name *names, uint32_t count)
{
    struct ingress_name first = count ? names[0] : (struct ingress_name){0};

    mesh->host = first.host;
    mesh->name_claim = first.name_claim;
    mesh->path_claim = first.path_claim;
    mesh->author = first.author;
    mesh->extra_names = count > 1 ? names + 1 : NULL;
    mesh->extra_names_n = count > 1 ? count - 1 : 0;
}

static uint8_t to_lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

static struct bytes strip_trailing_dots(struct bytes host)
{
    while (host.len && host.data[host.len - 1] == '.')
        host.len--;
    return host;
}

struct bytes ingress_name_normalize(struct bytes host, struct arena *mem)
{
    host = strip_trailing_dots(host);
    uint8_t *name = arena_alloc(mem, host.len + 1);

    for (size_t k = 0; k < host.len; k++)
        name[k] = to_lower(host.data[k]);
    return bytes_of(name, host.len);
}

bool ingress_name_equal(struct bytes a, struct bytes b)
{
    size_t k = 0;

    a = strip_trailing_dots(a);
    b = strip_trailing_dots(b);
    while (a.len == b.len && k < a.len && to_lower(a.data[k]) == to_lower(b.data[k]))
        k++;
    return a.len == b.len && k == a.len;
}

bool ingress_name_is_wildcard(struct bytes host)
{
    return bytes_starts(host, bytes_str("*."));
}

struct bytes ingress_name_parent(struct bytes host)
{
    const uint8_t *dot = host.len ? memchr(host.data, '.', host.len) : NULL;

    return dot ? bytes_of(dot + 1, host.len - (size_t)(dot + 1 - host.data)) : (struct bytes){0};
}

bool ingress_name_is_in(struct bytes name, struct bytes domain)
{
    while (name.len > domain.len)
        name = ingress_name_parent(name);
    return name.len && bytes_equal(name, domain);
}

struct pair ingress_selector_tag(struct bytes selector)
{
    const uint8_t *equals = selector.len ? memchr(selector.data, '=', selector.len) : NULL;

    if (!equals)
        return (struct pair){bytes_str(HOST_NAME_TAG), selector};
    size_t len = (size_t)(equals - selector.data);

    return (struct pair){bytes_of(selector.data, len),
                         bytes_of(equals + 1, selector.len - len - 1)};
}
