#include "core/auth/access_text.h"

#include "core/auth/rolebook.h"
#include "lib/base/ascii.h"

#include <string.h>

static bool has_names(enum object_kind kind)
{
    return kind != OBJECT_KIND_CLUSTER && kind != OBJECT_KIND_ACCESS;
}

/* Looks up an enum value by name, and returns false if there is none. Skips the first value, which users cannot
 * write here. */
static bool read_name(const struct wire_enum *names, struct bytes text, uint32_t *ret)
{
    for (uint32_t i = 1; i < names->values_n; i++) {
        if (bytes_equal_str(text, names->values[i].name)) {
            *ret = names->values[i].id;
            return true;
        }
    }
    return false;
}

const char *access_read_object(struct access_object *ret, struct bytes text)
{
    const uint8_t *colon = text.len ? memchr(text.data, ':', text.len) : NULL;
    size_t at = colon ? (size_t)(colon - text.data) : text.len;
    uint32_t kind;

    *ret = authority_wildcard(OBJECT_KIND_ANY);
    if (bytes_equal_str(text, "*"))
        return NULL;
    if (!read_name(&object_kind_enum, bytes_of(text.data, at), &kind))
        return "an object must be service, stack, key, topic, stream, node, agent, session, query, "
               "event, secret, flag or bridge with a colon and a name, or cluster, access or *";
    ret->kind = (enum object_kind)kind;
    if (!has_names(ret->kind))
        return colon ? "cluster and access have no names" : NULL;
    if (at + 1 >= text.len)
        return "the name is missing after the colon; * matches all names";
    ret->prefix = text.data[text.len - 1] == '*';
    ret->name = bytes_of(text.data + at + 1, text.len - at - 1 - ret->prefix);
    if (ret->name.len > ACCESS_OBJECT_NAME_MAX)
        return "a name can have at most 256 bytes";
    if (memchr(ret->name.data, '*', ret->name.len))
        return "* is allowed only at the end, where it matches all names with that prefix";
    bool wild = ret->name.len && (memchr(ret->name.data, '#', ret->name.len) ||
                                  memchr(ret->name.data, '>', ret->name.len));

    return wild && ret->kind == OBJECT_KIND_TOPIC
               ? "a rule cannot contain # or >: a * at the end matches all topics with that prefix"
               : NULL;
}

bool access_read_permission(enum access_permission *ret, struct bytes text)
{
    uint32_t permission;

    if (!read_name(&access_permission_enum, text, &permission))
        return false;
    *ret = (enum access_permission)permission;
    return true;
}

const char *access_check_role_name(struct bytes name)
{
    bool good = name.len > 0 && name.len <= ROLE_ROW_NAME_MAX;

    for (size_t i = 0; good && i < name.len; i++) {
        uint8_t c = name.data[i];

        good = ascii_is_alnum(c) || (i > 0 && (c == '-' || c == '_' || c == '.' || c == ':'));
    }
    if (!good)
        return "a role name must have at most 80 letters, digits and - _ . : and start with a "
               "letter or digit";
    return rolebook_find_builtin(name) ? "it is built in and cannot be changed" : NULL;
}

void access_print_object(struct buf *out, const struct access_object *object)
{
    if (object->kind == OBJECT_KIND_ANY) {
        buf_byte(out, '*');
        return;
    }
    buf_str(out, object_kind_name(object->kind));
    if (has_names(object->kind))
        buf_printf(out, ":" BYTES_FMT "%s", BYTES_ARG(object->name), object->prefix ? "*" : "");
}

void access_print_rule(struct buf *out, const struct access_rule *rule)
{
    buf_printf(out, "%s on ", access_permission_name(rule->permission));
    access_print_object(out, &rule->object);
}

void access_explain(struct buf *out, const struct authority_subject *who,
                    const struct access_rule *need, const struct authority_verdict *verdict)
{
    buf_append(out, who->name.data, who->name.len);
    if (who->token)
        buf_printf(out, "%stoken " BYTES_FMT "%s", who->name.len ? " (" : "",
                   BYTES_ARG(who->token->accessor), who->name.len ? ")" : "");
    buf_str(out, verdict->allowed ? " has " : " lacks ");
    access_print_rule(out, need);
    if (!verdict->role.len) {
        buf_str(out, who->roles_n ? ": no rule of its roles covers that" : ": it has no role");
        return;
    }
    /* A rule on service:* covers all stacks too, but widening it is not what the caller needs. */
    if (!verdict->allowed && verdict->rule.permission != ACCESS_PERMISSION_DENY &&
        need->object.kind == OBJECT_KIND_STACK &&
        verdict->rule.object.kind == OBJECT_KIND_SERVICE) {
        buf_str(out, ": its roles need a rule for that stack");
        return;
    }
    buf_printf(out, ": the role " BYTES_FMT " says ", BYTES_ARG(verdict->role));
    access_print_rule(out, &verdict->rule);
}
