/* Handles the requests that write, remove and list roles. */
#include "core/auth/access_text.h"
#include "core/control/access/access_requests.h"
#include "core/control/catalog/realm_rows.h"
#include "core/control/common/reply.h"
#include "core/control/services/name_rules.h"
#include "lib/base/name_index.h"

/* ---- lockout protection: some token must keep the `grant` permission ---- */

/* Returns whether a valid token in `tokens` has `grant`, given the role definitions in `roles`. */
static bool has_granting_token(const struct rolebook *tokens, const struct rolebook *roles,
                               kith_time wall_us)
{
    for (const struct rolebook_entry *e = rolebook_first(tokens, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        if (token_can_grant(&e->token, roles, wall_us))
            return true;
    }
    return false;
}

/* The new value of a role. */
struct role_change {
    struct bytes name;
    struct bytes value; /* empty to remove the role */
};

static bool removes_last_grant(const struct access_call *a, const struct role_change *changes,
                               uint32_t n)
{
    const struct rolebook *current = &a->context->rolebook;
    struct rolebook after = {0};
    struct row row = {0};

    if (!has_granting_token(current, current, a->turn->wall_us))
        return false;
    while (state_walk(a->turn->state, TABLE_ID_ROLE, &row))
        rolebook_apply_row(&after, TABLE_ID_ROLE, row.key, row.value);
    for (uint32_t i = 0; i < n; i++)
        rolebook_apply_row(&after, TABLE_ID_ROLE, changes[i].name, changes[i].value);
    bool removes = !has_granting_token(current, &after, a->turn->wall_us);

    rolebook_deinit(&after);
    return removes;
}

/* Refuses to change a role of a realm (failover group) that is on standby here, because the next replication would
 * overwrite the change. Returns true after sending an error response. */
static bool refuse_standby_role(struct access_call *a, struct bytes role)
{
    struct realm realm;

    if (!realm_is_standby_role(a->turn->state, role, &realm, &a->mem))
        return false;
    turn_fail(a->turn, a->in, FAIL_CODE_REJECTED,
              "the role " BYTES_FMT " belongs to the realm " BYTES_FMT
              ", which is not active here: change it in " BYTES_FMT ", or see `kith realm ls`",
              BYTES_ARG(role), BYTES_ARG(realm.name), BYTES_ARG(realm.row.bridge));
    return true;
}

/* On failure, sends an error response and returns false. */
static bool write_changes(struct access_call *a, const struct role_change *changes, uint32_t n,
                          bool force)
{
    for (uint32_t i = 0; i < n; i++) {
        if (refuse_standby_role(a, changes[i].name))
            return false;
    }
    if ((!force || a->in->permissions->token) && removes_last_grant(a, changes, n)) {
        turn_fail(
            a->turn, a->in, FAIL_CODE_REJECTED,
            "no token would be left with the grant permission: give it to another token first. With an operator's key or at the daemon's socket, --force overrides this");
        return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        if (access_write_row(a->turn, TABLE_ID_ROLE, changes[i].name, changes[i].value) == 0)
            continue;
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_READY, BYTES_FMT " cannot be written now",
                  BYTES_ARG(changes[i].name));
        return false;
    }
    return true;
}

/* ---- put ---- */

/* Returns NULL if the role is valid, or an error message. `requested` indexes the first role of each name in the
 * request. */
static const char *validate_role(struct access_call *a, const struct name_index *requested,
                                 const struct role_row *role)
{
    const char *why = access_check_role_name(role->name);

    if (!why && name_index_find(requested, role->name) != role)
        why = "it is defined twice";
    for (uint32_t i = 0; !why && i < role->rules_n; i++) {
        if (role->rules[i].object.kind == OBJECT_KIND_STACK &&
            members_feature_level(a->context->catalog.members) < FEATURE_STACKS)
            why = "hosts with an earlier version of Kith do not support stacks: upgrade them first";
    }
    for (uint32_t i = 0; !why && i < role->includes_n; i++) {
        if (!rolebook_has_role(&a->context->rolebook, role->includes[i]) &&
            !name_index_find(requested, role->includes[i]))
            why = arena_printf(&a->mem, "there is no role " BYTES_FMT " to include",
                               BYTES_ARG(role->includes[i]));
    }
    return why ? why : name_rules_validate(&a->context->catalog, role, &a->mem);
}

static struct bytes encode_role(struct access_call *a, struct role_row role)
{
    const struct rolebook_entry *existing =
        rolebook_find(&a->context->rolebook, TABLE_ID_ROLE, role.name);
    struct buf value = {0};

    role.changed_ms = a->turn->wall_us / KITH_MS;
    role.created_ms = existing ? existing->role.created_ms : role.changed_ms;
    role_row_encode(&value, &role);
    struct bytes encoded = arena_bytes(&a->mem, buf_bytes(&value));

    buf_deinit(&value);
    return encoded;
}

void roles_put(struct access_call *a, const void *request)
{
    const struct put_roles *r = request;
    struct role_change *changes = arena_array(&a->mem, r->roles_n, sizeof(*changes));
    uint32_t count = a->context->rolebook.roles_n;
    struct name_index requested = {0};

    for (uint32_t i = 0; i < r->roles_n; i++)
        (void)name_index_add(&requested, r->roles[i].name, &r->roles[i], &a->mem);
    for (uint32_t i = 0; i < r->roles_n; i++) {
        const char *why = validate_role(a, &requested, &r->roles[i]);

        if (why) {
            turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "role " BYTES_FMT ": %s",
                      BYTES_ARG(r->roles[i].name), why);
            return;
        }
        changes[i] = (struct role_change){r->roles[i].name, encode_role(a, r->roles[i])};
        count += !rolebook_find(&a->context->rolebook, TABLE_ID_ROLE, changes[i].name);
    }
    if (!r->roles_n)
        turn_fail(a->turn, a->in, FAIL_CODE_BAD_REQUEST, "the request has no roles");
    else if (count > ROLES_MAX && count > a->context->rolebook.roles_n)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "a cluster has %u roles at most", ROLES_MAX);
    else if (!write_changes(a, changes, r->roles_n, r->force))
        return;
    else if (r->roles_n == 1)
        access_respond_done(a, &r->ack, "the role " BYTES_FMT " is in effect",
                            BYTES_ARG(changes[0].name));
    else
        access_respond_done(a, &r->ack, "%u roles are in effect", (unsigned)r->roles_n);
}

/* ---- remove and list ---- */

static void reply_not_found(struct access_call *a, struct bytes name)
{
    turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND,
              "there is no role " BYTES_FMT ": `kith auth role ls` lists them", BYTES_ARG(name));
}

/* Removes a deleted role from all tokens, which would otherwise inherit any later role with this name, and responds.
 * app:NAME and host:NAME exist without a row, so tokens keep them. */
static void remove_from_tokens(struct access_call *a, const struct drop_role *r)
{
    bool is_implied = rolebook_has_role(&(struct rolebook){0}, r->name);
    uint32_t n = is_implied ? 0 : tokens_remove_role(a, r->name);

    access_respond_done(
        a, &r->ack, "the role " BYTES_FMT " is removed%s", BYTES_ARG(r->name),
        n ? arena_printf(&a->mem, ", and taken from %u token%s", (unsigned)n, n > 1 ? "s" : "")
          : "");
}

void roles_drop(struct access_call *a, const void *request)
{
    const struct drop_role *r = request;

    if (rolebook_find_builtin(r->name))
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "role " BYTES_FMT ": %s", BYTES_ARG(r->name),
                  access_check_role_name(r->name));
    else if (!rolebook_find(&a->context->rolebook, TABLE_ID_ROLE, r->name))
        reply_not_found(a, r->name);
    else if (write_changes(a, &(struct role_change){.name = r->name}, 1, r->force))
        remove_from_tokens(a, r);
}

static uint32_t list_roles(const struct rolebook *rolebook, struct role_row *ret, uint32_t capacity)
{
    uint32_t n = 0;

    for (; rolebook_builtin(n); n++)
        ret[n] = *rolebook_builtin(n);
    for (const struct rolebook_entry *e = rolebook_first(rolebook, TABLE_ID_ROLE);
         e && n < capacity; e = rolebook_next(e)) {
        ret[n] = e->role;
        ret[n++].source = (struct bytes){0}; /* redundant with the rules */
    }
    return n;
}

void roles_get(struct access_call *a, const void *request)
{
    const struct get_roles *r = request;
    const struct rolebook *rolebook = &a->context->rolebook;
    uint32_t capacity = rolebook->roles_n + ROLEBOOK_BUILTIN_ROLES;
    struct authority_subject who;
    struct buf out = {0};

    if (capacity > ROLE_LIST_ROLES_MAX_ITEMS)
        capacity = ROLE_LIST_ROLES_MAX_ITEMS;
    if (r->name.len && !rolebook_has_role(rolebook, r->name)) {
        reply_not_found(a, r->name);
        return;
    }
    struct role_row *items = arena_array(&a->mem, capacity, sizeof(*items));
    struct role_list response = {.roles = items, .roles_n = 1};

    if (r->name.len) {
        rolebook_make_subject(rolebook, r->name, &r->name, 1, &who);
        items[0] =
            who.roles[0].row ? *who.roles[0].row : authority_describe_role(&who.roles[0], &a->mem);
    } else {
        response.roles_n = list_roles(rolebook, items, capacity);
    }
    role_list_encode(&out, &response);
    reply_send(a->turn, a->in, WIRE_ROLE_LIST, &out);
    buf_deinit(&out);
}
