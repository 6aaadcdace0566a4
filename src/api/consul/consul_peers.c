#include "api/consul/consul_peers.h"

#include "api/consul/consul.h"
#include "core/wire/effect.h"
#include "lib/base/json_writer.h"

#include <string.h>

struct bytes consul_cluster_of(const struct dir_service *s)
{
    for (uint32_t i = 0; i < s->info.meta_n; i++) {
        if (bytes_equal_str(s->info.meta[i].key, LOOKUP_META_CLUSTER))
            return s->info.meta[i].value;
    }
    return (struct bytes){0};
}

struct bytes consul_base_name(const struct dir_service *s)
{
    size_t cluster = consul_cluster_of(s).len;

    return cluster && s->name.len > cluster ? bytes_of(s->name.data, s->name.len - cluster - 1)
                                            : s->name;
}

struct bytes consul_datacenter(const struct hub *hub, const struct dir_service *s)
{
    struct bytes cluster = consul_cluster_of(s);

    return cluster.len ? cluster : bytes_str(hub->datacenter);
}

struct bytes consul_wanted_cluster(const struct exchange *x)
{
    struct bytes dc = target_get(&x->target, "dc"), peer = target_get(&x->target, "peer");

    if (dc.len == 0 || bytes_equal_str(dc, x->hub->datacenter))
        dc = peer;
    if (bytes_equal_str(dc, x->hub->datacenter))
        dc.len = 0;
    return dc;
}

static bool has_cluster_suffix(struct bytes name, struct bytes cluster)
{
    size_t at = name.len - cluster.len;

    return name.len > cluster.len + 1 && name.data[at - 1] == '@' &&
           memcmp(name.data + at, cluster.data, cluster.len) == 0;
}

/* Returns SERVICE@CLUSTER. With an empty name, this is the cluster's own entry. */
static struct bytes qualify_name(struct exchange *x, struct bytes name, struct bytes cluster)
{
    char *text = arena_alloc(&x->mem, name.len + 1 + cluster.len);

    if (name.len)
        memcpy(text, name.data, name.len);
    text[name.len] = '@';
    memcpy(text + name.len + 1, cluster.data, cluster.len);
    return bytes_of(text, name.len + 1 + cluster.len);
}

bool consul_knows_cluster(struct exchange *x, struct bytes cluster)
{
    return directory_read_service(&x->hub->directory,
                                  qualify_name(x, (struct bytes){0}, cluster)) != NULL;
}

bool consul_route_to_cluster(struct exchange *x, struct bytes cluster)
{
    static const char *const supported[] = {"/v1/health/service/:", "/v1/health/checks/:",
                                            "/v1/catalog/service/:", "/v1/catalog/services"};
    const char *path = x->match.route ? x->match.route->path : "";
    size_t i = 0;

    while (i < sizeof(supported) / sizeof(supported[0]) && strcmp(supported[i], path) != 0)
        i++;
    if (i == sizeof(supported) / sizeof(supported[0]) || !consul_knows_cluster(x, cluster))
        return false;
    /* A resumed blocking query has been rewritten already. */
    if (x->match.args_n && !has_cluster_suffix(x->match.args[0], cluster))
        x->match.args[0] = qualify_name(x, x->match.args[0], cluster);
    return true;
}

void consul_write_remote_services(struct exchange *x, struct bytes cluster,
                                  void (*write)(struct buf *out, struct bytes name,
                                                struct bytes tags))
{
    struct directory *d = &x->hub->directory;

    for (const struct dir_name *n = directory_first_name(d); n; n = directory_next_name(n)) {
        const struct fingerprint *fp = n->fingerprint;

        if (has_cluster_suffix(n->name, cluster) && fp->parts_n &&
            directory_permits(d, ACCESS_PERMISSION_SEE, OBJECT_KIND_SERVICE, n->name))
            write(&x->response.body, bytes_of(n->name.data, n->name.len - cluster.len - 1),
                  bytes_of(fp->list_entry.data + 1, fp->list_entry.len - 1));
    }
}

void consul_catalog_datacenters(struct exchange *x)
{
    struct buf *out = response_json(x);

    json_open(out, '[');
    json_text(out, bytes_str(x->hub->datacenter));
    for (const struct dir_name *n = directory_name_after(&x->hub->directory, bytes_str("@"));
         n && n->name.data[0] == '@'; n = directory_next_name(n))
        json_text(out, bytes_of(n->name.data + 1, n->name.len - 1));
    json_close(out, ']');
}
