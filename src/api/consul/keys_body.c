#include "api/consul/keys_body.h"

#include "api/consul/consul_json.h"
#include "api/consul/consul_keys.h"
#include "lib/base/base64.h"

#include <string.h>

/* ---- sessions ---- */

/* Accepts serfHealth or an empty list. A Kith session cannot depend on any other check. */
static int parse_checks(struct consul_reader *r, json_t *session, const char *name,
                        struct session_row *ret)
{
    json_t *list = consul_get_field(session, name);
    size_t n = json_array_size(list);

    if (!list)
        return 0;
    if (!json_is_array(list))
        return consul_refuse(r, "Checks must be a list");
    ret->survives_host = n == 0;
    for (size_t i = 0; i < n; i++) {
        const char *check = json_string_value(json_array_get(list, i));

        if (!check || strcmp(check, "serfHealth") != 0)
            return consul_refuse(
                r, "a session can depend only on serfHealth: other checks are not supported");
    }
    return 0;
}

static int parse_behavior(struct consul_reader *r, json_t *session, struct session_row *ret)
{
    struct bytes behavior = bytes_str("release");

    if (consul_read_member(r, session, "Behavior", 16, &behavior))
        return 1;
    ret->delete_keys = bytes_equal_str(behavior, "delete");
    if (!ret->delete_keys && behavior.len && !bytes_equal_str(behavior, "release"))
        return consul_refuse(r, "Behavior must be release or delete");
    return 0;
}

static int parse_session(struct consul_reader *r, json_t *session, struct bytes node,
                         struct session_row *ret)
{
    struct bytes requested_node = node;
    json_t *services = consul_get_field(session, "ServiceChecks");

    if (!json_is_object(session))
        return consul_refuse(r, "the body is not a JSON object");
    ret->delay_ms = CONSUL_LOCK_DELAY_MS;
    if (consul_read_member(r, session, "Name", SESSION_ROW_NAME_MAX, &ret->name) ||
        consul_read_member(r, session, "Node", 256, &requested_node) ||
        consul_read_duration(r, session, "TTL", &ret->ttl_ms) ||
        consul_read_duration(r, session, "LockDelay", &ret->delay_ms) ||
        parse_behavior(r, session, ret) || parse_checks(r, session, "Checks", ret) ||
        parse_checks(r, session, "NodeChecks", ret))
        return 1;
    if (json_array_size(services))
        return consul_refuse(r, "a session cannot depend on service checks");
    if (requested_node.len && !bytes_equal(requested_node, node))
        return consul_refuse(
            r, "a session belongs to the host that creates it: send the request to that host");
    return 0;
}

int consul_read_session(struct session_row *ret, struct bytes body, struct bytes node,
                        struct arena *mem, const char **why)
{
    struct consul_reader r = {.mem = mem};

    *ret = (struct session_row){.delay_ms = CONSUL_LOCK_DELAY_MS};
    if (!body.len)
        return 0;
    json_t *json = consul_parse(body, why);

    if (!json)
        return 1;
    int bad = parse_session(&r, json, node, ret);

    json_decref(json);
    *why = r.why;
    return bad;
}

/* ---- transactions ---- */

static const struct {
    const char *verb;
    enum key_op_kind kind;
} verbs[] = {
    {"set", KEY_OP_KIND_SET},
    {"cas", KEY_OP_KIND_CAS},
    {"lock", KEY_OP_KIND_LOCK},
    {"unlock", KEY_OP_KIND_UNLOCK},
    {"get", KEY_OP_KIND_GET},
    {"get-or-empty", KEY_OP_KIND_GET_OR_EMPTY},
    {"get-tree", KEY_OP_KIND_GET_TREE},
    {"check-index", KEY_OP_KIND_CHECK_INDEX},
    {"check-session", KEY_OP_KIND_CHECK_SESSION},
    {"check-not-exists", KEY_OP_KIND_CHECK_NOT_EXISTS},
    {"delete", KEY_OP_KIND_DELETE},
    {"delete-tree", KEY_OP_KIND_DELETE_TREE},
    {"delete-cas", KEY_OP_KIND_DELETE_CAS},
};

static int parse_verb(struct consul_reader *r, json_t *kv, struct key_op *ret)
{
    struct bytes verb = {0};

    if (consul_read_member(r, kv, "Verb", 32, &verb))
        return 1;
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (!bytes_equal_str(verb, verbs[i].verb))
            continue;
        ret->kind = verbs[i].kind;
        return 0;
    }
    return consul_refuse(r, "Verb must be set, cas, lock, unlock, get, get-or-empty, get-tree, "
                            "check-index, check-session, check-not-exists, delete, delete-tree or "
                            "delete-cas");
}

static int parse_value(struct consul_reader *r, json_t *kv, struct key_op *ret)
{
    json_t *value = consul_get_field(kv, "Value");

    if (!value)
        return 0;
    struct bytes text = bytes_of(json_string_value(value), json_string_length(value));

    if (!json_is_string(value) ||
        !base64_read_copy(&ret->value, text, BASE64_ANY_LAST_BITS, r->mem))
        return consul_refuse(r, "Value must be base64");
    return ret->value.len > KEY_OP_VALUE_MAX ? consul_refuse(r, "a value is limited to 512 KiB")
                                             : 0;
}

static int parse_op(struct consul_reader *r, json_t *op, struct key_op *ret)
{
    json_t *kv = consul_get_field(op, "KV");
    struct bytes session = {0};

    if (!json_is_object(kv))
        return consul_refuse(r, "transactions support only KV operations");
    if (parse_verb(r, kv, ret) || consul_read_member(r, kv, "Key", KEY_OP_KEY_MAX, &ret->key) ||
        parse_value(r, kv, ret) || consul_read_unsigned(r, kv, "Flags", &ret->flags) ||
        consul_read_unsigned(r, kv, "Index", &ret->index) ||
        consul_read_member(r, kv, "Session", 64, &session))
        return 1;
    if (session.len && consul_read_uuid(session, &ret->session))
        return consul_refuse(r, "Session must be a session ID");
    return 0;
}

static int parse_ops(struct consul_reader *r, json_t *list, struct change_keys *ret)
{
    size_t n = json_array_size(list);

    if (!json_is_array(list) || n == 0 || n > CHANGE_KEYS_OPS_MAX_ITEMS)
        return consul_refuse(r, "a transaction must be a list of 1 to 64 operations");
    struct key_op *ops = arena_array(r->mem, n, sizeof(*ops));

    for (size_t i = 0; i < n; i++) {
        if (parse_op(r, json_array_get(list, i), &ops[i]))
            return 1;
    }
    ret->ops = ops;
    ret->ops_n = (uint32_t)n;
    ret->strict = true;
    return 0;
}

int consul_read_txn(struct change_keys *ret, struct bytes body, struct arena *mem, const char **why)
{
    struct consul_reader r = {.mem = mem};
    json_t *json = consul_parse(body, why);

    *ret = (struct change_keys){0};
    if (!json)
        return 1;
    int bad = parse_ops(&r, json, ret);

    json_decref(json);
    *why = r.why;
    return bad;
}
