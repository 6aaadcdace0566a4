#include "client/admin/host_config.h"

#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"
#include "lib/os/file.h"

#include <string.h>

static bool starts_key(const char *line, const char *key)
{
    size_t len = strlen(key);

    return strncmp(line, key, len) == 0 && line[len + strspn(line + len, " ")] == ':';
}

/* Removes a top-level key with the lines that continue its value. Comment lines stay. */
static void remove_key(struct buf *text, const char *key)
{
    struct buf kept = {0};
    bool inside = false;

    for (const char *line = buf_cstr(text); *line;) {
        size_t len = strcspn(line, "\n");
        bool has_content = !strchr("#\r\n", line[strspn(line, " ")]);

        if (has_content && !strchr(" -]", *line))
            inside = starts_key(line, key);
        if (!inside || !has_content)
            buf_printf(&kept, "%.*s\n", (int)len, line);
        line += len + (line[len] == '\n');
    }
    buf_deinit(text);
    *text = kept;
}

static void set_text(struct buf *text, const char *key, struct bytes old, const char *value)
{
    if (!value || bytes_equal_str(old, value))
        return;
    remove_key(text, key);
    if (*value)
        buf_printf(text, "%s: \"%s\"\n", key, value);
}

/* Omits duplicates. */
static void set_list(struct buf *text, const char *key, const struct bytes *items, uint32_t n)
{
    remove_key(text, key);
    buf_printf(text, "%s: [", key);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t first = 0;

        while (!bytes_equal(items[first], items[i]))
            first++;
        if (first == i)
            buf_printf(text, "%s\"" BYTES_FMT "\"", i ? ", " : "", BYTES_ARG(items[i]));
    }
    buf_str(text, "]\n");
}

static void set_keys(struct buf *text, const struct config *old, const struct host_settings *s)
{
    const struct bytes none = {0};

    if (s->bind) {
        set_text(text, "bind", old->binds_n ? old->binds[0] : none, s->bind);
        set_text(text, "advertise", old->advertises_n ? old->advertises[0] : none,
                 s->advertise && strcmp(s->advertise, s->bind) != 0 ? s->advertise : "");
    }
    set_text(text, "proxy", old->proxy, s->proxy);
    /* kithd refuses `no-proxy` alone. */
    set_text(text, "no-proxy", old->no_proxy, s->proxy && !*s->proxy ? "" : s->no_proxy);
}

/* DNS has no authentication, and behind 1:1 NAT even a private address is public. So both stay on loopback. */
void host_config_print(struct buf *out, const struct host_settings *s, const char *name,
                       const char *user)
{
    buf_str(out, "# Configuration of kithd, written by `kith setup`. Every flag of kithd is a key "
                 "here:\n# kithd --sample shows them all.\n");
    set_keys(out, &(struct config){0}, s);
    buf_printf(out, "token: %s\nhttp: [\"127.0.0.1:%d\"]\ndns: [\"127.0.0.1:%d\"]\n",
               HOST_CONFIG_TOKEN, PORT_HTTP_API, PORT_DNS);
    if (name)
        buf_printf(out, "name: \"%s\"\n", name);
    if (user)
        buf_printf(out, "user: %s\n", user);
}

struct listener_move {
    const char *from, *to; /* "ADDRESS:" */
    struct arena *mem;
};

/* Without the key, kithd listens on the bind address at `default_port`. */
static void move_listeners(struct buf *text, const struct listener_move *move, const char *key,
                           const struct bytes *old, uint32_t n, unsigned default_port)
{
    struct bytes *items = arena_array(move->mem, n + 1, sizeof(*items));
    bool changed = n == 0;

    items[0] = bytes_str(arena_printf(move->mem, "%s%u", move->to, default_port));
    for (uint32_t i = 0; i < n; i++) {
        items[i] = old[i];
        if (!bytes_starts(old[i], bytes_str(move->from)))
            continue;
        items[i] = bytes_str(arena_printf(move->mem, "%s%s", move->to,
                                          arena_str(move->mem, old[i]) + strlen(move->from)));
        changed = true;
    }
    if (changed)
        set_list(text, key, items, n ? n : 1);
}

static void follow_address(struct buf *text, const struct config *old,
                           const struct host_settings *s, struct arena *mem)
{
    struct host_settings was = host_config_get_address(old, mem);
    const char *outer = s->advertise ? s->advertise : s->bind;
    unsigned base = old->port_base ? old->port_base : PORT_BASE;

    if (!was.bind || (strcmp(was.bind, s->bind) == 0 && strcmp(was.advertise, outer) == 0))
        return;
    bool is_private = ipaddr_scope(bytes_str(outer)) == IPADDR_PRIVATE &&
                      ipaddr_scope(bytes_str(s->bind)) == IPADDR_PRIVATE;
    struct listener_move move = {
        arena_printf(mem, "%s:", host_settings_format_seed(was.bind, mem)),
        arena_printf(mem,
                     "%s:", is_private ? host_settings_format_seed(s->bind, mem) : "127.0.0.1"),
        mem};

    move_listeners(text, &move, "http", old->https, old->https_n,
                   base + PORT_OFFSET(PORT_HTTP_API));
    move_listeners(text, &move, "dns", old->dnses, old->dnses_n, base + PORT_OFFSET(PORT_DNS));
}

static void add_seeds(struct buf *text, const struct config *old, const struct host_settings *s)
{
    struct bytes seeds[CONFIG_MAX_SEEDS];
    uint32_t n = 0;

    for (; n < old->seeds_n; n++)
        seeds[n] = old->seeds[n];
    for (uint32_t i = 0; i < s->seeds_n && n < CONFIG_MAX_SEEDS; i++)
        seeds[n++] = bytes_str(s->seeds[i]);
    if (n > old->seeds_n)
        set_list(text, "seed", seeds, n);
}

static bool parse_config(struct config *ret, const struct buf *text, struct arena *mem)
{
    struct bytes copy = arena_bytes(mem, buf_bytes(text));
    struct spec_errors errors;

    spec_errors_init(&errors, HOST_CONFIG_FILE, copy, mem);
    *ret = (struct config){0};
    return config_read(ret, copy, mem, &errors) == 0;
}

bool host_config_update(struct buf *text, const struct host_settings *s)
{
    struct arena mem = {0};
    struct config config;
    bool ok = parse_config(&config, text, &mem);

    if (ok) {
        set_keys(text, &config, s);
        if (s->bind)
            follow_address(text, &config, s, &mem);
        add_seeds(text, &config, s);
        ok = parse_config(&config, text, &mem);
    }
    arena_deinit(&mem);
    return ok;
}

struct config host_config_load(struct arena *mem)
{
    struct buf text = {0};
    struct config config;
    bool ok =
        file_read(&text, HOST_CONFIG_FILE, INT32_MAX) == 0 && parse_config(&config, &text, mem);

    buf_deinit(&text);
    return ok ? config : (struct config){0};
}

struct host_settings host_config_get_address(const struct config *config, struct arena *mem)
{
    if (config->binds_n != 1 || config->advertises_n > 1)
        return (struct host_settings){0};
    struct bytes bind = config->binds[0],
                 outer = config->advertises_n ? config->advertises[0] : bind;

    if (ipaddr_scope(bind) <= IPADDR_UNSPECIFIED || ipaddr_scope(outer) <= IPADDR_UNSPECIFIED)
        return (struct host_settings){0};
    return (struct host_settings){.bind = arena_str(mem, bind), .advertise = arena_str(mem, outer)};
}
