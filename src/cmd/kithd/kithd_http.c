#include "cmd/kithd/kithd_http.h"

#include "lib/os/listen.h"

#include <string.h>

#define HTTPS          "https://" /* address prefix that enables TLS */
#define DATACENTER     "kith"
#define DATACENTER_MAX 63

const struct flag kithd_http_flags[] = {
    {"--http", "ADDR:PORT",
     "HTTP listen address, or none; may be repeated (default: --bind, at --port-base + 2)"},
    {"--http-name", "NAME", "additional host name for HTTP, such as a proxy's; may be repeated"},
    {"--http-cert", "FILE", "certificate chain for --http https://ADDR:PORT"},
    {"--http-key", "FILE", "private key for --http-cert"},
    {"--http-log", "FILE", "log each HTTP request to this file (default: none)"},
    {"--ingress", "ADDR:PORT,...",
     "ingress addresses of this host, overriding `kith ingress`; https://ADDR:PORT for TLS"},
    {"--ingress-cert", "PATH",
     "ingress certificate and key in one file, or a directory of such files"},
    {"--datacenter", "NAME", "datacenter name for Consul clients (default: kith)"},
    {"--check-scripts", NULL, "allow checks of registered services to run programs on this host"},
    {"--check-other-hosts", NULL, "allow checks of registered services to connect to other hosts"},
};
const size_t kithd_http_flags_n = sizeof kithd_http_flags / sizeof *kithd_http_flags;

/* ---- the configuration file ---- */

static void set_if_empty(struct bytes *field, struct bytes other)
{
    if (field->len == 0)
        *field = other;
}

void kithd_http_merge(struct config *c, const struct config *file)
{
    set_if_empty(&c->http_log, file->http_log);
    set_if_empty(&c->datacenter, file->datacenter);
    set_if_empty(&c->ingress, file->ingress);
    set_if_empty(&c->ingress_cert, file->ingress_cert);
    c->check_scripts = c->check_scripts || file->check_scripts;
    c->check_other_hosts = c->check_other_hosts || file->check_other_hosts;
    set_if_empty(&c->http_cert, file->http_cert);
    set_if_empty(&c->http_key, file->http_key);
    /* `https` is the list of --http addresses, with or without TLS. */
    if (c->https_n == 0) {
        c->https = file->https;
        c->https_n = file->https_n;
    }
    if (c->http_names_n == 0) {
        c->http_names = file->http_names;
        c->http_names_n = file->http_names_n;
    }
}

/* ---- checks and defaults ---- */

/* `tls` is true if a certificate is configured. With --insecure there is no token, so the address must be loopback. */
static int check_address(const char *address, bool insecure, bool tls, struct buf *why)
{
    struct sockaddr_storage addr;
    socklen_t len;
    bool https = strncmp(address, HTTPS, strlen(HTTPS)) == 0;
    if (listen_parse(https ? address + strlen(HTTPS) : address, &addr, &len) != 0)
        buf_printf(why,
                   "--http \"%s\": expected a numeric ADDR:PORT, such as 127.0.0.1:5486 or "
                   "[::1]:5486, or https://ADDR:PORT\n",
                   address);
    else if (https && !tls)
        buf_printf(why, "--http %s: needs --http-cert FILE and --http-key FILE\n", address);
    else if (insecure && !listen_is_loopback((const struct sockaddr *)&addr))
        buf_printf(why, "--http %s: --insecure requires a loopback address\n", address);
    else
        return 0;
    return 1;
}

/* Follows Consul's rules, because the name appears in URLs and DNS names. */
static int read_datacenter(struct flags_http *f, const struct config *c, struct arena *mem,
                           struct buf *why)
{
    struct bytes name = c->datacenter;

    f->datacenter = name.len > 0 ? arena_str(mem, name) : DATACENTER;
    for (size_t i = 0; i < name.len; i++) {
        if (strchr("abcdefghijklmnopqrstuvwxyz0123456789-_", name.data[i]) != NULL &&
            name.len <= DATACENTER_MAX)
            continue;
        buf_printf(why,
                   "--datacenter \"%s\": expected up to 63 characters of a to z, 0 to 9, - and _\n",
                   f->datacenter);
        return 1;
    }
    return 0;
}

static int read_names(struct flags_http *f, const struct config *c, const char *own_name,
                      struct arena *mem, struct buf *why)
{
    for (uint32_t i = 0; i < c->http_names_n; i++) {
        const char *name = f->names[f->names_n++] = arena_str(mem, c->http_names[i]);
        if (strpbrk(name, ":/* ") == NULL)
            continue;
        buf_printf(why, "--http-name \"%s\": expected only a host name, such as kith.example.com\n",
                   name);
        return 1;
    }
    f->names[f->names_n++] = own_name;
    /* Some Consul clients always send this; it is not a registrable domain. */
    f->names[f->names_n++] = "consul";
    return 0;
}

static int read_ingress(struct flags_http *f, const struct config *c, struct arena *mem,
                        struct buf *why)
{
    struct sockaddr_storage addr;
    socklen_t len;
    char *rest = arena_str(mem, c->ingress);

    f->ingress_cert = c->ingress_cert.len > 0 ? arena_str(mem, c->ingress_cert) : NULL;
    for (char *address; c->ingress.len > 0 && (address = strsep(&rest, ",")) != NULL;) {
        address += strspn(address, " ");
        bool https = strncmp(address, HTTPS, strlen(HTTPS)) == 0;
        if (f->ingress_n == CONFIG_MAX_HTTP ||
            listen_parse(https ? address + strlen(HTTPS) : address, &addr, &len) != 0) {
            buf_printf(why,
                       "--ingress \"%s\": expected a numeric ADDR:PORT, such as 0.0.0.0:80, or "
                       "https://0.0.0.0:443; up to %d, separated by commas\n",
                       address, CONFIG_MAX_HTTP);
            return 1;
        }
        f->ingress[f->ingress_n++] = address;
    }
    return 0;
}

int kithd_http_read(struct flags_http *ret, const struct config *c, const char *default_addr,
                    const char *name, struct arena *mem, struct buf *why)
{
    *ret = (struct flags_http){.by_default = c->https_n == 0};
    ret->log = c->http_log.len > 0 ? arena_str(mem, c->http_log) : NULL;
    ret->cert = c->http_cert.len > 0 ? arena_str(mem, c->http_cert) : NULL;
    ret->key = c->http_key.len > 0 ? arena_str(mem, c->http_key) : NULL;
    if ((ret->cert == NULL) != (ret->key == NULL)) {
        buf_str(why, "--http-cert and --http-key: give both, or neither\n");
        return 1;
    }
    if (read_ingress(ret, c, mem, why) != 0 || read_datacenter(ret, c, mem, why) != 0 ||
        read_names(ret, c, name, mem, why) != 0)
        return 1;
    if (ret->by_default && default_addr != NULL)
        ret->addresses[ret->addresses_n++] = default_addr;
    if (c->https_n == 1 && bytes_equal_str(c->https[0], "none"))
        return 0;
    for (uint32_t i = 0; i < c->https_n; i++) {
        const char *address = ret->addresses[ret->addresses_n++] = arena_str(mem, c->https[i]);
        if (check_address(address, c->insecure, ret->cert != NULL, why) != 0)
            return 1;
    }
    return 0;
}
