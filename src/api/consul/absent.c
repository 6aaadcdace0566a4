/* Parts of Consul that Kith has no such thing for: what is called there is told so. */
#include "api/consul/consul.h"
#include "base/json_writer.h"

void consul_no_acl(struct exchange *x)
{
    /* As Consul without ACLs, which its clients know. */
    answer_error(x, 401, "not_allowed",
                 "ACL support disabled for this: Kith has tokens, policies, roles and login, and "
                 "`kith issuer apply` for auth methods");
}

static const struct {
    const char *part, *why; /* the first segment behind /v1 */
} reasons[] = {
    {"coordinate", "Kith reports round-trip times, not coordinates: GET /api/v1/members/NODE/rtt"},
    {"operator", "Kith has no leader and no Raft, so the operator endpoints do not apply"},
    {"snapshot", "Kith's backups have their own format: POST /api/v1/backup"},
    {"peering", "this cluster is one datacenter and has no peers"},
    {"peerings", "this cluster is one datacenter and has no peers"},
    {"exported-services", "this cluster is one datacenter and has no peers"},
    {"imported-services", "this cluster is one datacenter and has no peers"},
    {"internal", "this path belongs to Consul's UI: Kith's dashboard is at /"},
};

void consul_absent(struct exchange *x)
{
    const char *why = "Kith does not implement Consul's service mesh API: no proxies, intentions "
                      "or configuration entries";

    for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
        if (bytes_equal_str(x->target.segments[1], reasons[i].part))
            why = reasons[i].why;
    }
    answer_error(x, 501, "absent", "%s", why);
}

void consul_no_mesh(struct exchange *x)
{
    if (exchange_blocks(x, directory_resource(&x->hub->directory, x->match.args[0])))
        return;
    struct buf *out = answer_json(x);

    json_open(out, '[');
    json_close(out, ']');
}
