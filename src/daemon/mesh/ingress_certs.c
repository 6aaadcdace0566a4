#include "daemon/mesh/ingress_certs.h"

#include "daemon/mesh/proxy_files.h"
#include "lib/os/log.h"

#include <string.h>

void entry_certs_init(struct entry_certs *p, const struct haproxy_entry *entry,
                      int (*check)(const char *path, struct buf *why))
{
    *p = (struct entry_certs){.check = check,
                              .path = entry->addresses_n ? NULL : entry->certificates};
    for (uint32_t i = 0; i < entry->addresses_n; i++)
        if (haproxy_entry_is_https(entry->addresses[i]))
            p->path = entry->certificates;
}

void entry_certs_deinit(struct entry_certs *p)
{
    buf_deinit(&p->wrong);
}

static void set_wrong(struct entry_certs *p, const char *text)
{
    if (strcmp(buf_cstr(&p->wrong), text) == 0)
        return;
    if (*text != '\0')
        log_line(LOG_ERROR_, "mesh: HTTPS of --ingress is disabled: %s", text);
    else
        log_line(LOG_INFO_, "mesh: the certificates of --ingress-cert are valid again");
    buf_reset(&p->wrong);
    buf_str(&p->wrong, text);
}

bool entry_certs_good(const struct entry_certs *p)
{
    return p->wrong.len == 0;
}

bool entry_certs_look(struct entry_certs *p)
{
    struct buf wrong = {0};
    if (p->path == NULL)
        return false;
    /* First, since the files may change during the check. */
    uint64_t now = proxy_files_changed(p->path);
    bool changed = !p->looked || now != p->changed, before = entry_certs_good(p);
    p->looked = true;
    p->changed = now;
    p->refused = p->refused && !changed;
    if ((!changed && before) || p->refused)
        return changed;
    if (p->check(p->path, &wrong) == 0)
        buf_reset(&wrong);
    set_wrong(p, buf_cstr(&wrong));
    buf_deinit(&wrong);
    return changed || before != entry_certs_good(p);
}

bool entry_certs_blame(struct entry_certs *p, const char *problem)
{
    if (p->path == NULL || strstr(problem, p->path) == NULL)
        return false;
    p->refused = true;
    set_wrong(p, problem);
    return true;
}
