#include "daemon/mesh/ingress_certs.h"

#include "daemon/mesh/proxy_files.h"
#include "lib/os/log.h"

#include <string.h>

void ingress_certs_init(struct ingress_certs *c, const struct haproxy_listeners *listeners,
                        int (*check)(const char *path, struct buf *why))
{
    *c = (struct ingress_certs){.check = check,
                                .path = listeners->addresses_n ? NULL : listeners->certificates};
    for (uint32_t i = 0; i < listeners->addresses_n; i++)
        if (haproxy_ingress_is_https(listeners->addresses[i]))
            c->path = listeners->certificates;
}

void ingress_certs_deinit(struct ingress_certs *c)
{
    buf_deinit(&c->error);
}

static void set_error(struct ingress_certs *c, const char *text)
{
    if (strcmp(buf_cstr(&c->error), text) == 0)
        return;
    if (*text != '\0')
        log_line(LOG_ERROR_, "mesh: HTTPS of --ingress is disabled: %s", text);
    else
        log_line(LOG_INFO_, "mesh: the certificates of --ingress-cert are valid again");
    buf_reset(&c->error);
    buf_str(&c->error, text);
}

bool ingress_certs_are_usable(const struct ingress_certs *c)
{
    return c->error.len == 0;
}

bool ingress_certs_poll(struct ingress_certs *c)
{
    struct buf error = {0};
    if (c->path == NULL)
        return false;
    /* First, since the files may change during the check. */
    uint64_t current = proxy_files_fingerprint(c->path);
    bool changed = !c->polled || current != c->fingerprint,
         was_usable = ingress_certs_are_usable(c);
    c->polled = true;
    c->fingerprint = current;
    c->refused = c->refused && !changed;
    if ((!changed && was_usable) || c->refused)
        return changed;
    if (c->check(c->path, &error) == 0)
        buf_reset(&error);
    set_error(c, buf_cstr(&error));
    buf_deinit(&error);
    return changed || was_usable != ingress_certs_are_usable(c);
}

bool ingress_certs_blame(struct ingress_certs *c, const char *problem)
{
    if (c->path == NULL || strstr(problem, c->path) == NULL)
        return false;
    c->refused = true;
    set_error(c, problem);
    return true;
}
