#include "api/consul/acl.h"

#include "api/consul/consul_params.h"
#include "api/http/http_auth.h"
#include "core/wire/frame.h"
#include "daemon/store/identity.h"
#include "lib/base/json_writer.h"

#include <string.h>

#define LINKS_MAX TOKEN_ROW_ROLES_MAX_ITEMS

/* ---- requests ---- */

bool acl_begin_read(struct exchange *x)
{
    if (!http_auth_require(x, ACCESS_PERMISSION_READ, authority_wildcard(OBJECT_KIND_ACCESS)) ||
        consul_validate_scope(x) || exchange_await_change(x, &x->hub->roles))
        return false;
    x->response.no_cache = true; /* the response cache is shared by all callers */
    return true;
}

json_t *acl_begin_write(struct exchange *x)
{
    const char *why = "the body is not a JSON object";

    if (!http_auth_require(x, ACCESS_PERMISSION_GRANT, authority_wildcard(OBJECT_KIND_ACCESS)) ||
        consul_validate_scope(x))
        return NULL;
    json_t *body = x->body.len ? consul_parse(buf_bytes(&x->body), &why) : json_object();

    if (json_is_object(body))
        return body;
    json_decref(body);
    response_error(x, 400, "bad_request", "%s", why);
    return NULL;
}

void acl_send_request(struct exchange *x, enum wire_kind kind, const void *request,
                      exchange_reply_fn *on_reply)
{
    const struct wire_struct *type = frame_kind(kind)->type;
    struct buf payload = {0};
    struct wire_error err;

    if (wire_check(type, request, &err)) {
        response_error(x, 400, "bad_request", "%s: %s", err.field, err.why);
        return;
    }
    wire_encode(&payload, type, request);
    exchange_call(x, kind, payload, on_reply);
}

void acl_respond_true(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    buf_str(response_json(x), "true");
}

/* ---- names and IDs ---- */

struct bytes acl_random_uuid(struct arena *mem)
{
    struct bearer_secret entropy;

    identity_random(&entropy, sizeof(entropy));
    return arena_bytes(mem, bytes_str(bearer_uuid(bytes_of(&entropy, sizeof(entropy))).s));
}

/* Returns false if `name` does not start with `prefix`. */
static bool strip_prefix(struct bytes name, const char *prefix, struct bytes *ret)
{
    size_t len = strlen(prefix);

    if (!bytes_starts(name, bytes_str(prefix)))
        return false;
    *ret = bytes_of(name.data + len, name.len - len);
    return true;
}

static bool is_management(const struct role_row *role)
{
    return bytes_equal_str(role->name, ROLEBOOK_ADMIN);
}

/* To Consul's clients, the admin role is a policy, and Kith's other native roles are roles. */
static bool is_kind(const struct role_row *role, const char *kind)
{
    bool policy = is_management(role) || bytes_starts(role->name, bytes_str(ACL_POLICY));

    return policy == (strcmp(kind, ACL_POLICY) == 0);
}

static struct bytes consul_role_name(const struct role_row *role)
{
    return is_management(role) ? bytes_str(ACL_MANAGEMENT_NAME)
           : role->label.len   ? role->label
                               : role->name;
}

/* The result may point into the role or into *storage. */
static struct bytes consul_role_id(const struct role_row *role, struct bearer_uuid *storage)
{
    struct bytes id;

    if (is_management(role))
        return bytes_str(ACL_MANAGEMENT_ID);
    if (strip_prefix(role->name, ACL_POLICY, &id) || strip_prefix(role->name, ACL_ROLE, &id))
        return id;
    *storage = bearer_uuid(role->name);
    return bytes_str(storage->s);
}

static bool role_matches(const struct role_row *role, const char *kind, struct bytes wanted,
                         bool by_id)
{
    struct bearer_uuid storage;

    return is_kind(role, kind) &&
           bytes_equal(by_id ? consul_role_id(role, &storage) : consul_role_name(role), wanted);
}

static const struct role_row *find_role(const struct rolebook *book, const char *kind,
                                        struct bytes wanted, bool by_id)
{
    for (uint32_t i = 0; rolebook_builtin(i); i++) {
        if (role_matches(rolebook_builtin(i), kind, wanted, by_id))
            return rolebook_builtin(i);
    }
    const struct rolebook_entry *e = rolebook_first(book, TABLE_ID_ROLE);

    while (e && !role_matches(&e->role, kind, wanted, by_id))
        e = rolebook_next(e);
    return e ? &e->role : NULL;
}

const struct role_row *acl_find_by_id(const struct rolebook *book, const char *kind,
                                      struct bytes id)
{
    return find_role(book, kind, id, /* by_id= */ true);
}

const struct role_row *acl_find_by_name(const struct rolebook *book, const char *kind,
                                        struct bytes name)
{
    return find_role(book, kind, name, /* by_id= */ false);
}

void acl_write_names(struct buf *out, const struct role_row *role)
{
    struct bearer_uuid storage;

    json_put_text(out, "ID", consul_role_id(role, &storage));
    json_put_text(out, "Name", consul_role_name(role));
}

void acl_write_version(struct buf *out, int64_t created_ms, int64_t changed_ms)
{
    json_put_base64(out, "Hash", bytes_of(&changed_ms, sizeof(changed_ms)));
    json_put_unsigned(out, "CreateIndex", created_ms > 0 ? (uint64_t)created_ms : 1);
    json_put_unsigned(out, "ModifyIndex", changed_ms > 0 ? (uint64_t)changed_ms : 1);
}

/* ---- links ---- */

/* `kind` is the prefix of the linked role's name. */
static const struct link_kind {
    const char *list; /* JSON member of a token or role */
    const char *kind;
    const char *name;        /* JSON member with an identity's name; NULL if not an identity */
    const char *datacenters; /* JSON member with an identity's datacenters */
} link_kinds[] = {
    {"Policies", ACL_POLICY, NULL, NULL},
    {"Roles", ACL_ROLE, NULL, NULL},
    {"ServiceIdentities", ROLEBOOK_APP, "ServiceName", "Datacenters"},
    {"NodeIdentities", ROLEBOOK_HOST, "NodeName", "Datacenter"},
};

#define LINK_KINDS (sizeof(link_kinds) / sizeof(link_kinds[0]))

bool acl_applies_here(const struct exchange *x, json_t *datacenters)
{
    json_t *item;
    size_t i;

    if (json_is_string(datacenters))
        return strcmp(json_string_value(datacenters), x->hub->datacenter) == 0;
    json_array_foreach(datacenters, i, item)
    {
        if (json_is_string(item) && strcmp(json_string_value(item), x->hub->datacenter) == 0)
            return true;
    }
    return json_array_size(datacenters) == 0;
}

/* Returns the linked role's name. It is empty on error (r->why is set), and for an identity that applies only to
 * other clusters. */
static struct bytes read_link(struct exchange *x, struct consul_reader *r,
                              const struct link_kind *k, json_t *link)
{
    struct bytes id = {0}, name = {0};

    if (consul_read_member(r, link, k->name ? k->name : "Name", ROLE_ROW_LABEL_MAX, &name) ||
        consul_read_member(r, link, "ID", ROLE_ROW_LABEL_MAX, &id))
        return (struct bytes){0};
    if (k->name && !name.len)
        consul_refuse(r, "an identity needs its ServiceName or NodeName");
    if (k->name)
        return name.len && acl_applies_here(x, consul_get_field(link, k->datacenters))
                   ? bytes_str(arena_printf(r->mem, "%s" BYTES_FMT, k->kind, BYTES_ARG(name)))
                   : (struct bytes){0};
    const struct role_row *role =
        find_role(&x->hub->rolebook, k->kind, id.len ? id : name, id.len > 0);

    if (!role)
        consul_refuse(r,
                      arena_printf(r->mem, "%s: there is none with the %s \"" BYTES_FMT "\"",
                                   k->list, id.len ? "ID" : "name", BYTES_ARG(id.len ? id : name)));
    return role ? arena_bytes(r->mem, role->name) : (struct bytes){0};
}

int acl_read_links(struct exchange *x, struct consul_reader *r, json_t *body,
                   const struct bytes **ret, uint32_t *ret_n)
{
    struct bytes *names = arena_array(r->mem, LINKS_MAX, sizeof(*names));
    size_t count = 0, i;
    json_t *link;

    *ret = names;
    *ret_n = 0;
    if (json_array_size(consul_get_field(body, "TemplatedPolicies")))
        return consul_refuse(r,
                             "Kith has no templated policies: use ServiceIdentities or a policy");
    for (const struct link_kind *k = link_kinds; k < link_kinds + LINK_KINDS && !r->why; k++) {
        json_t *list = consul_get_field(body, k->list);

        if (list && !json_is_array(list))
            return consul_refuse(r, "Policies, Roles and identities must be lists");
        if ((count += json_array_size(list)) > LINKS_MAX)
            return consul_refuse(r,
                                 "at most 32 policies, roles and identities are allowed in total");
        json_array_foreach(list, i, link)
        {
            names[*ret_n] = read_link(x, r, k, link);
            *ret_n += names[*ret_n].len > 0;
        }
    }
    return r->why != NULL;
}

/* Writes nothing if the role is of another kind, or no longer exists. */
static void write_link(struct buf *out, const struct exchange *x, const struct link_kind *k,
                       struct bytes name)
{
    const struct rolebook_entry *e = rolebook_find(&x->hub->rolebook, TABLE_ID_ROLE, name);
    const struct role_row *role = e ? &e->role : rolebook_find_builtin(name);
    struct bytes identity_name;
    bool identity = strip_prefix(name, ROLEBOOK_APP, &identity_name) ||
                    strip_prefix(name, ROLEBOOK_HOST, &identity_name);

    if (k->name ? !strip_prefix(name, k->kind, &identity_name)
                : identity || !role || !is_kind(role, k->kind))
        return;
    json_open(out, '{');
    if (k->name)
        json_put_text(out, k->name, identity_name);
    else
        acl_write_names(out, role);
    if (strcmp(k->kind, ROLEBOOK_HOST) == 0)
        json_put_string(out, k->datacenters, x->hub->datacenter);
    json_close(out, '}');
}

void acl_write_links(struct buf *out, const struct exchange *x, const struct bytes *names,
                     uint32_t n)
{
    for (const struct link_kind *k = link_kinds; k < link_kinds + LINK_KINDS; k++) {
        json_name(out, k->list);
        json_open(out, '[');
        for (uint32_t i = 0; i < n; i++)
            write_link(out, x, k, names[i]);
        json_close(out, ']');
    }
}
