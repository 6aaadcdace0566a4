/* The permissions required to register endpoints and prepared queries. Each needs_*() function adds the permissions
 * for one decoded request to `n`. A request that names an existing object also needs permission on that object as it
 * is now. */
#include "core/control/access/required_permissions.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/checktarget.h"
#include "core/control/endpoints/queries.h"
#include "core/control/endpoints/registrar.h"
#include "core/control/requests/find_instance.h"

/* A script check runs on the host with the daemon's privileges. */
static void require_for_check(struct needs *n, const struct check_plan *plan)
{
    struct checktarget target;
    const char *why;

    if (plan && plan->kind == CHECK_PLAN_KIND_SCRIPT)
        needs_add_this_host(n, ACCESS_PERMISSION_RUN, OBJECT_KIND_NODE);
    else if (plan && plan->kind != CHECK_PLAN_KIND_ALIAS &&
             checktarget_parse(&target, plan, &why) == 0)
        needs_add_endpoint_addr(n, target.host);
}

/* A registration belongs to a service, to an external host, or to both. With neither, it holds this host's own
 * checks. */
static void require_for_row(struct needs *n, const struct registration_row *row)
{
    struct bytes host = registration_meta(row, LOOKUP_META_HOST);

    if (row->service.len)
        needs_add(n, ACCESS_PERMISSION_WRITE, authority_object(OBJECT_KIND_SERVICE, row->service));
    if (host.len)
        needs_add(n, ACCESS_PERMISSION_WRITE, authority_object(OBJECT_KIND_NODE, host));
    if (!row->service.len && !host.len)
        needs_add_this_host(n, ACCESS_PERMISSION_WRITE, OBJECT_KIND_NODE);
}

/* A missing registration needs no permission: the handler reports that it does not exist. */
static void require_for_existing(struct needs *n, const struct registration *existing)
{
    if (existing)
        require_for_row(n, registration_read(existing, &n->mem));
}

static const struct registration *find_registration(const struct needs *n, struct bytes name)
{
    struct ulid id = registrar_id_of_name(name);

    return registrations_find(&n->control->endpoints, &n->control->context, &id);
}

void needs_register(struct needs *n, const void *request)
{
    const struct register_endpoint *r = request;
    struct registration_row row = {
        .service = r->service,
        .addr = r->addr.len ? r->addr : bytes_str(n->control->context.host.advertised),
        .ports = r->ports,
        .ports_n = r->ports_n,
        .meta = r->meta,
        .meta_n = r->meta_n};

    require_for_row(n, &row);
    needs_add_endpoint_addr(n, r->addr);
    for (uint32_t i = 0; i < r->checks_n; i++)
        require_for_check(n, r->checks[i].plan);
    if (!authority_is_admin(n->caller)) /* an admin may replace anything, so skip the lookup */
        require_for_existing(
            n, find_registration(n, r->name.len ? r->name : registrar_default_name(&row, &n->mem)));
}

void needs_register_all(struct needs *n, const void *request)
{
    const struct register_endpoints *r = request;
    uint32_t count = r->endpoints_n;
    struct register_endpoint endpoint;
    struct wire_error err;

    if (count > ACCESS_DECISION_REQUIRED_MAX_ITEMS && authority_is_admin(n->caller)) {
        needs_add(n, ACCESS_PERMISSION_WRITE, authority_wildcard(OBJECT_KIND_SERVICE));
        return;
    }
    /* If one endpoint cannot be decoded, the handler accepts none. */
    for (uint32_t i = 0;
         i < count && !register_endpoint_decode(&endpoint, r->endpoints[i], &n->mem, &err); i++)
        needs_register(n, &endpoint);
}

void needs_deregister(struct needs *n, const void *request)
{
    const struct deregister_endpoint *r = request;

    require_for_existing(n, find_registration(n, r->name));
}

void needs_report(struct needs *n, const void *request)
{
    const struct report_endpoint *r = request;

    require_for_existing(
        n, registrar_resolve(&n->control->endpoints, &n->control->context, r->name, r->check));
}

void needs_check(struct needs *n, const void *request)
{
    const struct check_endpoint *r = request;

    if (!r->name.len && (r->ttl_ms || r->plan))
        needs_add_this_host(n, ACCESS_PERMISSION_WRITE, OBJECT_KIND_NODE);
    else
        require_for_existing(
            n, registrar_resolve(&n->control->endpoints, &n->control->context, r->name, r->check));
    require_for_check(n, r->plan);
}

void needs_maintain(struct needs *n, const void *request)
{
    const struct set_maintenance *r = request;

    if (!r->name.len) {
        needs_add_this_host(n, ACCESS_PERMISSION_WRITE, OBJECT_KIND_NODE);
        return;
    }
    const struct registration *existing = find_registration(n, r->name);
    const struct instance *i = existing ? NULL : find_instance(&n->control->context, r->name);

    if (existing)
        require_for_existing(n, existing);
    else
        needs_add(n, ACCESS_PERMISSION_WRITE,
                  authority_object(OBJECT_KIND_SERVICE, i ? i->service->row.name : r->name));
}

static void require_for_query(struct needs *n, const struct ulid *id)
{
    needs_add(n, ACCESS_PERMISSION_WRITE,
              authority_object(OBJECT_KIND_QUERY, queries_name_of(n->turn, id, &n->mem)));
}

void needs_put_query(struct needs *n, const void *request)
{
    const struct prepared_query *q = &((const struct put_query *)request)->query;

    needs_add(n, ACCESS_PERMISSION_WRITE,
              (struct access_object){OBJECT_KIND_QUERY, q->name, .prefix = q->template});
    if (!q->template)
        needs_add(n, ACCESS_PERMISSION_SEE, authority_object(OBJECT_KIND_SERVICE, q->service));
    if (!ulid_is_zero(&q->id))
        require_for_query(n, &q->id);
}

void needs_drop_query(struct needs *n, const void *request)
{
    require_for_query(n, &((const struct drop_query *)request)->id);
}
