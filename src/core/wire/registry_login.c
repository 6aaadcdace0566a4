#include "core/wire/registry_login.h"

#include "core/wire/image_reference.h"

#include <string.h>

#define DOCKER_HUB   "docker.io"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyz0123456789"
#define HASH_DIGITS  8

static struct bytes prefix_before(struct bytes text, uint8_t delimiter)
{
    const uint8_t *at = text.len ? memchr(text.data, delimiter, text.len) : NULL;

    return at ? bytes_of(text.data, (size_t)(at - text.data)) : text;
}

static struct bytes skip_bytes(struct bytes text, size_t len)
{
    return bytes_of(text.data + len, text.len - len);
}

static struct bytes without_alias(struct bytes host)
{
    return bytes_equal_str(host, "index." DOCKER_HUB) ||
                   bytes_equal_str(host, "registry-1." DOCKER_HUB)
               ? bytes_str(DOCKER_HUB)
               : host;
}

struct bytes registry_login_registry(struct bytes image)
{
    struct bytes first = prefix_before(image, '/');

    if (!image.len || image_reference_is_layout(image) || image_reference_is_pushed(image))
        return (struct bytes){0};
    bool is_host = prefix_before(first, '.').len < first.len ||
                   prefix_before(first, ':').len < first.len || bytes_equal_str(first, "localhost");

    return first.len < image.len && is_host ? without_alias(first) : bytes_str(DOCKER_HUB);
}

struct bytes registry_login_normalize(struct bytes typed, struct arena *mem)
{
    char *text = arena_str(mem, typed);

    for (char *c = text; *c; c++) {
        if (*c >= 'A' && *c <= 'Z')
            *c += 'a' - 'A';
    }
    struct bytes host = bytes_str(text);

    if (bytes_starts(host, bytes_str("https://")) || bytes_starts(host, bytes_str("http://")))
        host = skip_bytes(host, prefix_before(host, '/').len + 2);
    host = prefix_before(host, '/');
    if (strspn((const char *)host.data, ALPHANUMERIC ".:-_[]") < host.len)
        return bytes_str("");
    return without_alias(host);
}

struct bytes registry_login_secret_name(struct bytes prefix, struct bytes registry,
                                        struct arena *mem)
{
    char *host = arena_str(mem, registry_login_normalize(registry, mem));
    bool ambiguous =
        strlen(host) > REGISTRY_LOGIN_HOST_MAX || host[strspn(host, ALPHANUMERIC ".:")];
    uint32_t hash = 2166136261u; /* FNV-1a. Names are stored, so this must never change. */

    for (char *c = host; *c; c++) {
        hash = (hash ^ (uint8_t)*c) * 16777619u;
        if (!strchr(ALPHANUMERIC, *c))
            *c = '-';
    }
    if (ambiguous)
        host =
            arena_printf(mem, "%.*s-%08x", REGISTRY_LOGIN_HOST_MAX - HASH_DIGITS - 1, host, hash);
    return bytes_str(arena_printf(mem, BYTES_FMT "%sregistry-%s", BYTES_ARG(prefix),
                                  prefix.len ? "-" : "", host));
}

bool registry_login_split(struct bytes value, struct bytes *ret_registry,
                          struct bytes *ret_credentials)
{
    *ret_registry = prefix_before(value, '\n');
    if (!ret_registry->len || ret_registry->len == value.len)
        return false;
    *ret_credentials = skip_bytes(value, ret_registry->len + 1);
    return prefix_before(*ret_credentials, ':').len < ret_credentials->len;
}

static bool is_refusal(const char *output)
{
    static const char *const patterns[] = {
        "unauthorized",    "authentication required", "denied: ",       "invalid username/password",
        "403 (Forbidden)", "403 Forbidden",           "StatusCode: 403"};

    for (size_t i = 0; i < sizeof(patterns) / sizeof(*patterns); i++) {
        if (strstr(output, patterns[i]))
            return true;
    }
    return false;
}

const char *registry_login_advice(const char *output, struct bytes image, struct arena *mem)
{
    if (!is_refusal(output))
        return "";
    return arena_printf(mem,
                        "; if the image is private, run `kith images login " BYTES_FMT
                        " USER`. A token also needs `read` on the secret of that login",
                        BYTES_ARG(registry_login_registry(image)));
}
