#include "api/consul/acl.h"

#include "api/consul/wanted.h"
#include "api/http/http_auth.h"
#include "core/wire/frame.h"
#include "daemon/store/identity.h"
#include "lib/base/json_writer.h"

#include <string.h>

#define LINKS_MAX TOKEN_ROW_ROLES_MAX_ITEMS

/* ---- requests ---- */

bool acl_begin_read(struct exchange *x)
{
    if (!http_auth_need(x, ACCESS_RIGHT_READ, authority_all(OBJECT_KIND_ACCESS)) ||
        consul_check_place(x) || exchange_blocks(x, &x->hub->roles))
        return false;
    x->answer.fleeting = true; /* the response cache is shared by all callers */
    return true;
}

json_t *acl_begin_write(struct exchange *x)
{
    const char *why = "the body is not a JSON object";

    if (!http_auth_need(x, ACCESS_RIGHT_GRANT, authority_all(OBJECT_KIND_ACCESS)) ||
        consul_check_place(x))
        return NULL;
    json_t *body = x->body.len ? consul_parse(buf_bytes(&x->body), &why) : json_object();

    if (json_is_object(body))
        return body;
    json_decref(body);
    answer_error(x, 400, "bad_request", "%s", why);
    return NULL;
}

void acl_ask(struct exchange *x, enum wire_kind kind, const void *request, exchange_answered *then)
{
    const struct wire_struct *type = frame_kind(kind)->type;
    struct buf question = {0};
    struct wire_error err;

    if (wire_check(type, request, &err)) {
        answer_error(x, 400, "bad_request", "%s: %s", err.field, err.why);
        return;
    }
    wire_encode(&question, type, request);
    exchange_ask(x, kind, question, then);
}

void acl_answer_true(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    buf_str(answer_json(x), "true");
}

/* ---- names and IDs ---- */

struct bytes acl_fresh_uuid(struct arena *mem)
{
    struct bearer_secret drawn;

    identity_random(&drawn, sizeof(drawn));
    return arena_bytes(mem, bytes_str(bearer_uuid(bytes_of(&drawn, sizeof(drawn))).s));
}

/* Returns false if `name` does not start with `prefix`. */
static bool behind(struct bytes name, const char *prefix, struct bytes *ret)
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

static struct bytes name_of(const struct role_row *role)
{
    return is_management(role) ? bytes_str(ACL_MANAGEMENT_NAME)
           : role->label.len   ? role->label
                               : role->name;
}

/* The result may point into the role or into *storage. */
static struct bytes id_of(const struct role_row *role, struct bearer_uuid *room)
{
    struct bytes id;

    if (is_management(role))
        return bytes_str(ACL_MANAGEMENT_ID);
    if (behind(role->name, ACL_POLICY, &id) || behind(role->name, ACL_ROLE, &id))
        return id;
    *room = bearer_uuid(role->name);
    return bytes_str(room->s);
}

static bool is_meant(const struct role_row *role, const char *kind, struct bytes wanted, bool by_id)
{
    struct bearer_uuid room;

    return is_kind(role, kind) && bytes_equal(by_id ? id_of(role, &room) : name_of(role), wanted);
}

static const struct role_row *find(const struct rolebook *book, const char *kind,
                                   struct bytes wanted, bool by_id)
{
    for (uint32_t i = 0; rolebook_ready_made(i); i++) {
        if (is_meant(rolebook_ready_made(i), kind, wanted, by_id))
            return rolebook_ready_made(i);
    }
    const struct rolebook_entry *e = rolebook_first(book, TABLE_ID_ROLE);

    while (e && !is_meant(&e->role, kind, wanted, by_id))
        e = rolebook_next(e);
    return e ? &e->role : NULL;
}

const struct role_row *acl_find(const struct rolebook *book, const char *kind, struct bytes id)
{
    return find(book, kind, id, /* by_id= */ true);
}

const struct role_row *acl_find_named(const struct rolebook *book, const char *kind,
                                      struct bytes name)
{
    return find(book, kind, name, /* by_id= */ false);
}

void acl_write_names(struct buf *out, const struct role_row *role)
{
    struct bearer_uuid room;

    json_text_of(out, "ID", id_of(role, &room));
    json_text_of(out, "Name", name_of(role));
}

void acl_write_version(struct buf *out, int64_t made_ms, int64_t changed_ms)
{
    json_base64_of(out, "Hash", bytes_of(&changed_ms, sizeof(changed_ms)));
    json_unsigned_of(out, "CreateIndex", made_ms > 0 ? (uint64_t)made_ms : 1);
    json_unsigned_of(out, "ModifyIndex", changed_ms > 0 ? (uint64_t)changed_ms : 1);
}

/* ---- links ---- */

/* `kind` is the prefix of the linked role's name. */
static const struct link_kind {
    const char *list; /* JSON member of a token or role */
    const char *kind;
    const char *name;  /* JSON member with an identity's name; NULL if not an identity */
    const char *where; /* JSON member with an identity's datacenters */
} link_kinds[] = {
    {"Policies", ACL_POLICY, NULL, NULL},
    {"Roles", ACL_ROLE, NULL, NULL},
    {"ServiceIdentities", ROLEBOOK_APP, "ServiceName", "Datacenters"},
    {"NodeIdentities", ROLEBOOK_HOST, "NodeName", "Datacenter"},
};

#define LINK_KINDS (sizeof(link_kinds) / sizeof(link_kinds[0]))

bool acl_counts_here(const struct exchange *x, json_t *where)
{
    json_t *one;
    size_t i;

    if (json_is_string(where))
        return strcmp(json_string_value(where), x->hub->datacenter) == 0;
    json_array_foreach(where, i, one)
    {
        if (json_is_string(one) && strcmp(json_string_value(one), x->hub->datacenter) == 0)
            return true;
    }
    return json_array_size(where) == 0;
}

/* Returns the linked role's name. It is empty on error (r->why is set), and for an identity that applies only to
 * other clusters. */
static struct bytes read_link(struct exchange *x, struct consul_reader *r,
                              const struct link_kind *k, json_t *link)
{
    struct bytes id = {0}, name = {0};

    if (consul_take_member(r, link, k->name ? k->name : "Name", ROLE_ROW_LABEL_MAX, &name) ||
        consul_take_member(r, link, "ID", ROLE_ROW_LABEL_MAX, &id))
        return (struct bytes){0};
    if (k->name && !name.len)
        consul_refuse(r, "an identity needs its ServiceName or NodeName");
    if (k->name)
        return name.len && acl_counts_here(x, consul_value(link, k->where))
                   ? bytes_str(arena_printf(r->mem, "%s" BYTES_FMT, k->kind, BYTES_ARG(name)))
                   : (struct bytes){0};
    const struct role_row *role = find(&x->hub->rolebook, k->kind, id.len ? id : name, id.len > 0);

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
    if (json_array_size(consul_value(body, "TemplatedPolicies")))
        return consul_refuse(r,
                             "Kith has no templated policies: use ServiceIdentities or a policy");
    for (const struct link_kind *k = link_kinds; k < link_kinds + LINK_KINDS && !r->why; k++) {
        json_t *list = consul_value(body, k->list);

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
    const struct role_row *role = e ? &e->role : rolebook_ready_made_named(name);
    struct bytes of;
    bool identity = behind(name, ROLEBOOK_APP, &of) || behind(name, ROLEBOOK_HOST, &of);

    if (k->name ? !behind(name, k->kind, &of) : identity || !role || !is_kind(role, k->kind))
        return;
    json_open(out, '{');
    if (k->name)
        json_text_of(out, k->name, of);
    else
        acl_write_names(out, role);
    if (strcmp(k->kind, ROLEBOOK_HOST) == 0)
        json_string_of(out, k->where, x->hub->datacenter);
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
