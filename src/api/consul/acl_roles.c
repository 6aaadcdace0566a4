/* Consul's policies and roles: /v1/acl/policy and /v1/acl/role. */
#include "api/consul/acl.h"
#include "api/consul/policy.h"
#include "lib/base/json_writer.h"

#include <ctype.h>
#include <string.h>

static bool is_policy_route(const struct exchange *x)
{
    return bytes_starts(x->target.segments[2], bytes_str("polic"));
}

static const char *route_role_kind(const struct exchange *x)
{
    return is_policy_route(x) ? ACL_POLICY : ACL_ROLE;
}

/* True if the role was created through this API. */
static bool is_consul_role(const struct exchange *x, const struct role_row *role)
{
    return bytes_starts(role->name, bytes_str(route_role_kind(x)));
}

/* ---- reads ---- */

static void write_role(struct buf *out, const struct exchange *x, const struct role_row *role,
                       bool rules)
{
    json_open(out, '{');
    acl_write_names(out, role);
    json_put_text(out, "Description", role->description);
    if (!is_policy_route(x))
        acl_write_links(out, x, role->includes, role->includes_n);
    else if (rules)
        json_put_text(out, "Rules", role->source);
    if (role->datacenters_n)
        json_put_texts(out, "Datacenters", role->datacenters, role->datacenters_n);
    acl_write_version(out, role->created_ms, role->changed_ms);
    json_close(out, '}');
}

static void respond_not_found(struct exchange *x)
{
    response_error(x, 404, "not_found", "ACL not found: there is no such %s",
                   is_policy_route(x) ? "policy" : "role");
}

static void respond_with_role(struct exchange *x, const struct role_row *role)
{
    if (role)
        write_role(response_json(x), x, role, /* rules= */ true);
    else
        respond_not_found(x);
}

void acl_get(struct exchange *x)
{
    if (acl_begin_read(x))
        respond_with_role(x,
                          acl_find_by_id(&x->hub->rolebook, route_role_kind(x), x->match.args[0]));
}

void acl_get_named(struct exchange *x)
{
    if (acl_begin_read(x))
        respond_with_role(
            x, acl_find_by_name(&x->hub->rolebook, route_role_kind(x), x->match.args[0]));
}

void acl_list(struct exchange *x)
{
    if (!acl_begin_read(x))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    if (is_policy_route(x))
        write_role(out, x, rolebook_find_builtin(bytes_str(ROLEBOOK_ADMIN)), /* rules= */ false);
    for (const struct rolebook_entry *e = rolebook_first(&x->hub->rolebook, TABLE_ID_ROLE); e;
         e = rolebook_next(e)) {
        if (is_consul_role(x, &e->role))
            write_role(out, x, &e->role, /* rules= */ false);
    }
    json_close(out, ']');
}

/* ---- writes ---- */

static bool is_valid_name(struct bytes name)
{
    size_t i = 0;

    while (i < name.len && (isalnum(name.data[i]) || name.data[i] == '-' || name.data[i] == '_'))
        i++;
    return name.len && i == name.len;
}

static int read_policy(struct exchange *x, struct consul_reader *r, json_t *body,
                       struct role_row *ret)
{
    json_t *datacenters = consul_get_field(body, "Datacenters");
    struct bytes *names = arena_array(r->mem, json_array_size(datacenters), sizeof(*names));

    ret->policy = true;
    ret->datacenters = names;
    if (datacenters && !json_is_array(datacenters))
        return consul_refuse(r, "Datacenters must be a list");
    for (; ret->datacenters_n < json_array_size(datacenters); ret->datacenters_n++) {
        if (consul_read_text(r, json_array_get(datacenters, ret->datacenters_n),
                             ROLE_ROW_DATACENTERS_MAX, &names[ret->datacenters_n]))
            return 1;
    }
    if (consul_read_member(r, body, "Rules", ROLE_ROW_SOURCE_MAX, &ret->source))
        return 1;
    const char *why = policy_read(ret, ret->source, r->mem);

    if (!acl_applies_here(x, datacenters))
        ret->rules_n = 0;
    return why ? consul_refuse(r, arena_printf(r->mem, "Failed to parse ACL rules: %s", why)) : 0;
}

static int read_role(struct exchange *x, struct consul_reader *r, json_t *body,
                     struct role_row *ret)
{
    if (consul_read_member(r, body, "Name", ROLE_ROW_LABEL_MAX, &ret->label) ||
        consul_read_member(r, body, "Description", ROLE_ROW_DESCRIPTION_MAX, &ret->description))
        return 1;
    const struct role_row *other =
        acl_find_by_name(&x->hub->rolebook, route_role_kind(x), ret->label);

    if (!is_valid_name(ret->label))
        return consul_refuse(r, "Name: expected up to 128 letters, digits, - and _");
    if (other && !bytes_equal(other->name, ret->name))
        return consul_refuse(r, arena_printf(r->mem,
                                             "one with the name \"" BYTES_FMT "\" already exists",
                                             BYTES_ARG(ret->label)));
    if (is_policy_route(x))
        return read_policy(x, r, body, ret);
    if (json_array_size(consul_get_field(body, "Roles")))
        return consul_refuse(r, "a role can have policies and identities, but not other roles");
    return acl_read_links(x, r, body, &ret->includes, &ret->includes_n);
}

/* Returns the role that the path names, if this API may modify it. Otherwise sets an error response and returns
 * NULL. */
static const struct role_row *find_writable_role(struct exchange *x)
{
    const struct role_row *role =
        acl_find_by_id(&x->hub->rolebook, route_role_kind(x), x->match.args[0]);

    if (!role)
        respond_not_found(x);
    else if (!is_consul_role(x, role))
        response_error(x, 400, "bad_request",
                       BYTES_FMT " is a Kith role, which cannot be changed through this API",
                       BYTES_ARG(role->name));
    return role && is_consul_role(x, role) ? role : NULL;
}

/* The rolebook is updated before the peer's reply arrives, except during a large burst of changes. */
static void on_role_written(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct role_row *role = x->work;
    const struct rolebook_entry *e = rolebook_find(&x->hub->rolebook, TABLE_ID_ROLE, role->name);

    (void)kind;
    (void)payload;
    if (e) {
        role->created_ms = e->role.created_ms;
        role->changed_ms = e->role.changed_ms;
    }
    respond_with_role(x, role);
}

void acl_put(struct exchange *x)
{
    struct consul_reader r = {.mem = &x->mem};
    json_t *body = acl_begin_write(x);

    if (body && (!x->match.args_n || find_writable_role(x))) {
        struct role_row *role = x->work = arena_alloc(&x->mem, sizeof(*role));
        struct bytes id = x->match.args_n ? x->match.args[0] : acl_random_uuid(&x->mem);

        role->name =
            bytes_str(arena_printf(&x->mem, "%s" BYTES_FMT, route_role_kind(x), BYTES_ARG(id)));
        if (read_role(x, &r, body, role))
            response_error(x, 400, "bad_request", "%s", r.why);
        else
            acl_send_request(x, WIRE_PUT_ROLES, &(struct put_roles){.roles = role, .roles_n = 1},
                             on_role_written);
    }
    json_decref(body);
}

void acl_delete(struct exchange *x)
{
    json_t *body = acl_begin_write(x);
    const struct role_row *role = body ? find_writable_role(x) : NULL;

    if (role)
        acl_send_request(x, WIRE_DROP_ROLE, &(struct drop_role){.name = role->name},
                         acl_respond_true);
    json_decref(body);
}
