/* The permissions required for KV keys, sessions and topics. Each needs_*() function adds the permissions for one
 * decoded request to `n`. */
#include "core/control/access/required_permissions.h"
#include "core/control/catalog/service_status.h"
#include "core/control/control_internal.h"
#include "core/wire/gen/bridge.h"

#define USER_EVENTS "consul/event" /* the topic of Consul's events */

/* ---- keys and sessions ---- */

static void require_for_key_op(struct needs *n, const struct key_op *op)
{
    switch (op->kind) {
    case KEY_OP_KIND_GET_TREE: /* the response is filtered instead */
        return;
    case KEY_OP_KIND_GET:
    case KEY_OP_KIND_GET_OR_EMPTY:
    case KEY_OP_KIND_CHECK_INDEX:
    case KEY_OP_KIND_CHECK_SESSION:
    case KEY_OP_KIND_CHECK_NOT_EXISTS:
        NEED(READ, KEY, op->key);
        return;
    case KEY_OP_KIND_SET:
    case KEY_OP_KIND_CAS:
    case KEY_OP_KIND_LOCK:
    case KEY_OP_KIND_UNLOCK:
    case KEY_OP_KIND_DELETE:
    case KEY_OP_KIND_DELETE_CAS:
        NEED(WRITE, KEY, op->key);
        return;
    case KEY_OP_KIND_DELETE_TREE:
        needs_add(n, ACCESS_PERMISSION_WRITE,
                  (struct access_object){OBJECT_KIND_KEY, op->key, .prefix = true});
        return;
    default: /* internal operations between peers */
        NEED_ALL(GRANT, ANY);
    }
}

void needs_keys(struct needs *n, const void *request)
{
    const struct change_keys *r = request;

    for (uint32_t i = 0; i < r->ops_n; i++)
        require_for_key_op(n, &r->ops[i]);
    if (r->records_n)
        NEED_ALL(GRANT, ANY);
}

void needs_remote_keys(struct needs *n, const void *request)
{
    const struct read_remote_keys *r = request;

    if (!r->recurse) /* the response for a tree is filtered instead */
        NEED(READ, KEY, r->key);
}

static void require_for_session(struct needs *n, const struct ulid *id)
{
    struct context *c = &n->control->context;
    struct session_row row;
    struct ulid node;

    if (sessions_read(&n->control->kv, c, n->turn, id, &node, &row, &n->mem))
        NEED(WRITE, SESSION, node_name(&c->catalog, &node));
    else
        needs_add_this_host(n, ACCESS_PERMISSION_WRITE, OBJECT_KIND_SESSION);
}

void needs_renew_session(struct needs *n, const void *request)
{
    require_for_session(n, &((const struct renew_session *)request)->id);
}

void needs_end_session(struct needs *n, const void *request)
{
    require_for_session(n, &((const struct end_session *)request)->id);
}

/* ---- topics ---- */

void needs_publish(struct needs *n, const void *request)
{
    const struct publish *r = request;
    struct user_event event;
    struct wire_error err;

    if (r->payloads_n == 1 && bytes_equal_str(r->topic, USER_EVENTS) &&
        user_event_decode(&event, r->payloads[0], &n->mem, &err) == 0)
        NEED(WRITE, EVENT, event.name);
    else
        NEED(WRITE, TOPIC, r->topic);
}

void needs_subscribe(struct needs *n, const void *request)
{
    const struct subscribe *r = request;

    for (uint32_t i = 0; i < r->patterns_n; i++) {
        struct access_object topics[2];
        uint32_t count = authority_subscribed_topics(r->patterns[i], topics);

        for (uint32_t k = 0; k < count; k++)
            needs_add(n, ACCESS_PERMISSION_READ, topics[k]);
    }
}
