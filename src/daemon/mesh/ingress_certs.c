#include "daemon/mesh/ingress_certs.h"

#include "daemon/mesh/proxy_files.h"
#include "lib/os/log.h"

#include <string.h>

void ingress_certs_init(struct ingress_certs *p, const struct haproxy_listeners *entry,
                        int (*check)(const char *path, struct buf *why))
{
    *p = (struct ingress_certs){.check = check,
                                .path = entry->addresses_n ? NULL : entry->certificates};
    for (uint32_t i = 0; i < entry->addresses_n; i++)
        if (haproxy_ingress_is_https(entry->addresses[i]))
            p->path = entry->certificates;
}

void ingress_certs_deinit(struct ingress_certs *p)
{
    buf_deinit(&p->error);
}

static void set_error(struct ingress_certs *p, const char *text)
{
    if (strcmp(buf_cstr(&p->error), text) == 0)
        return;
    if (*text != '\0')
        log_line(LOG_ERROR_, "mesh: HTTPS of --ingress is disabled: %s", text);
    else
        log_line(LOG_INFO_, "mesh: the certificates of --ingress-cert are valid again");
    buf_reset(&p->error);
    buf_str(&p->error, text);
}

bool ingress_certs_usable(const struct ingress_certs *p)
{
    return p->error.len == 0;
}

bool ingress_certs_poll(struct ingress_certs *p)
{
    struct buf error = {0};
    if (p->path == NULL)
        return false;
    /* First, since the files may change during the check. */
    uint64_t now = proxy_files_fingerprint(p->path);
    bool changed = !p->polled || now != p->fingerprint, was_usable = ingress_certs_usable(p);
    p->polled = true;
    p->fingerprint = now;
    p->refused = p->refused && !changed;
    if ((!changed && was_usable) || p->refused)
        return changed;
    if (p->check(p->path, &error) == 0)
        buf_reset(&error);
    set_error(p, buf_cstr(&error));
    buf_deinit(&error);
    return changed || was_usable != ingress_certs_usable(p);
}

bool ingress_certs_blame(struct ingress_certs *p, const char *problem)
{
    if (p->path == NULL || strstr(problem, p->path) == NULL)
        return false;
    p->refused = true;
    set_error(p, problem);
    return true;
}
