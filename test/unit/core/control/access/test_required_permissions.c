/* Who may send each message, and with which permissions. Any change shows as a diff of required_permissions.txt. */
#include "core/control/access/required_permissions.h"

#include "core/auth/access_text.h"
#include "core/auth/rolebook.h"
#include "core/control/control_internal.h"

#include "copy_cluster.h"
#include "golden.h"
#include "stacks/shop.h"

#define SAMPLE_DEPTH 2

static const char *const senders[] = {
    [AUTHORITY_NOTHING] = "nothing",     [AUTHORITY_HELLO] = "hello",
    [AUTHORITY_GOSSIP] = "gossip",       [AUTHORITY_FORWARD] = "forward",
    [AUTHORITY_ANSWER] = "answer",       [AUTHORITY_READ] = "read",
    [AUTHORITY_LOGS] = "logs",           [AUTHORITY_APPLY] = "apply",
    [AUTHORITY_CHANGE] = "change",       [AUTHORITY_REGISTER] = "register",
    [AUTHORITY_KEYS] = "keys",           [AUTHORITY_BACKUP] = "backup",
    [AUTHORITY_HALT] = "halt",           [AUTHORITY_MEMBER] = "member",
    [AUTHORITY_FORGET] = "forget",       [AUTHORITY_PUBLISH] = "publish",
    [AUTHORITY_SUBSCRIBE] = "subscribe",
};

static void fill_sample(const struct wire_struct *type, uint8_t *v, int depth, struct arena *mem);

/* A text is the name of its field, so that the dump shows which field names the object. */
static void fill_value(const struct wire_field *f, void *p, int depth, struct arena *mem)
{
    if (f->type == WIRE_T_STR || f->type == WIRE_T_BYTES)
        *(struct bytes *)p = bytes_of(f->name, strlen(f->name) < f->max ? strlen(f->name) : f->max);
    else if (f->type == WIRE_T_STRUCT)
        fill_sample(f->sub, p, depth - 1, mem);
    else if (f->type == WIRE_T_ENUM)
        wire_store(f, p, f->names->values[0].id);
    else if (f->min > 0)
        wire_store(f, p, (uint64_t)f->min);
}

/* Below `depth` levels of structs, only the required fields are set. */
static void fill_sample(const struct wire_struct *type, uint8_t *v, int depth, struct arena *mem)
{
    for (const struct wire_field *f = type->fields; f && f < type->fields + type->fields_n; f++) {
        void *p = v + f->offset;

        if (f->optional || (depth <= 0 && !f->required))
            continue;
        if (f->list) {
            p = *(void **)p = arena_alloc(mem, f->item_size);
            *(uint32_t *)(v + f->offset_n) = 1;
        }
        fill_value(f, p, depth, mem);
    }
}

static void print_request_needs(struct buf *out, struct node *node,
                                const struct wire_kind_info *info, const void *request)
{
    static struct authority_subject who;
    struct turn t = world_begin(node);
    struct needs n = {.control = node->control, .turn = &t, .caller = &who};
    struct envelope envelope = {.lane = info->lane, .kind = (uint16_t)info->kind};
    struct buf payload = {0};
    struct wire_error err;

    rolebook_make_subject(&node->control->context.rolebook, bytes_str("tester"), NULL, 0, &who);
    wire_encode(&payload, info->type, request);
    struct incoming in = {.envelope = &envelope, .payload = buf_bytes(&payload)};
    enum needs_result result = needs_collect(&n, &in, &err);

    assert_int_not_equal(result, NEEDS_MALFORMED);
    for (uint32_t i = 0; i < n.count; i++) {
        buf_str(out, i ? ", " : "");
        access_print_rule(out, &n.items[i]);
    }
    if (!n.count)
        buf_str(out, "none");
    if (result == NEEDS_UNDECLARED &&
        authority_may_send(PRINCIPAL_KIND_CLIENT, authority_verb_of(info->kind)))
        buf_str(out, " (or a client's key)");
    buf_deinit(&payload);
    arena_deinit(&n.mem);
    world_finish(node, &t);
}

static void print_needs(struct buf *out, struct node *node, const struct wire_kind_info *info,
                        int depth)
{
    uint8_t *request = arena_alloc(&node->world->kept, info->type->size);

    fill_sample(info->type, request, depth, &node->world->kept);
    print_request_needs(out, node, info, request);
}

/* The sender is unauthenticated, so the message is refused before it reaches a handler. */
static bool is_dispatched(struct node *node, const struct wire_kind_info *info)
{
    struct envelope envelope = {.lane = info->lane, .kind = (uint16_t)info->kind};
    struct incoming in = {.who = {.kind = PRINCIPAL_KIND_UNAUTHENTICATED},
                          .envelope = &envelope,
                          .socket = SOCKET_BULK,
                          .route = CLIENT_ROUTE};
    struct turn t = world_begin(node);
    bool dispatched = control_receive(node->control, &t, &in);

    world_finish(node, &t);
    return dispatched;
}

static void senders_and_permissions_match_the_golden_file(void **state)
{
    struct world *w = world_new(1);
    struct buf out = {0};

    (void)state;
    world_run(w, KITH_SEC);
    buf_str(&out, "# message: sender class, whether control dispatches it; "
                  "permissions of a minimal request; of a full one\n");
    for (const struct wire_kind_info *info = wire_kinds; info < wire_kinds + wire_kinds_n; info++) {
        enum authority_verb verb = authority_verb_of(info->kind);

        buf_printf(&out, "%s: %s%s", info->type->name, senders[verb],
                   is_dispatched(&w->nodes[0], info) ? ", dispatched" : "");
        if (authority_may_send(PRINCIPAL_KIND_LOCAL, verb)) {
            buf_str(&out, "; ");
            print_needs(&out, &w->nodes[0], info, 0);
            buf_str(&out, "; ");
            print_needs(&out, &w->nodes[0], info, SAMPLE_DEPTH);
        }
        buf_byte(&out, '\n');
    }
    assert_golden("test/unit/core/control/access/required_permissions.txt", &out);
    buf_deinit(&out);
    world_free(w);
}

static void assert_needs(struct world *w, enum wire_kind kind, const void *request,
                         const char *expected)
{
    struct buf found = {0};

    print_request_needs(&found, w->nodes, frame_kind(kind), request);
    assert_string_equal(buf_cstr(&found), expected);
    buf_deinit(&found);
}

static void a_flag_that_widens_a_request_needs_the_wider_permission(void **state)
{
    struct world *w = world_new(1);
    struct bytes web = bytes_str("web");

    (void)state;
    assert_needs(w, WIRE_CHANGE, &(struct change){.kind = COMMAND_KIND_REBALANCE},
                 "run on cluster");
    assert_needs(w, WIRE_CHANGE, CHANGE(STOP, "web", .cascade = true),
                 "run on service:web, run on service:*");
    assert_needs(w, WIRE_CHANGE, CHANGE(RENAME, "web", .name = bytes_str("kith-web")),
                 "run on service:web, run on service:kith-web, run on *");
    assert_needs(w, WIRE_EXEC, &(struct exec){.instance = web, .daemon = true}, "run on agent:*");
    assert_needs(w, WIRE_MANAGE_BACKUPS,
                 &(struct manage_backups){.service = web, .action = BACKUP_ACTION_ADOPT},
                 "run on service:web, run on node:*");
    assert_needs(w, WIRE_MANAGE_BACKUPS,
                 &(struct manage_backups){.service = web, .action = BACKUP_ACTION_REKEY},
                 "run on service:web, run on node:*, read on service:*");
    assert_needs(w, WIRE_MANAGE_DATA,
                 &(struct manage_data){.action = DATA_ACTION_DISCARD, .retained = {{1}}},
                 "run on service:*");
    world_free(w);
}

static void the_bus_key_of_a_service_needs_all_of_its_topics(void **state)
{
    struct world *w = world_new(1);
    struct service_spec spec = world_spec("web", 1, NULL);
    struct bytes orders = bytes_str("orders"), payments = bytes_str("payments");

    (void)state;
    spec.bus = (struct bus_spec){.enabled = true,
                                 .publish = &orders,
                                 .publish_n = 1,
                                 .subscribe = &payments,
                                 .subscribe_n = 1};
    apply(w, spec);
    assert_needs(w, WIRE_GET_BUS, &(struct get_bus){spec.name},
                 "run on service:web, write on topic:orders, read on topic:payments");
    world_free(w);
}

static void replacing_or_exporting_data_needs_permission_for_their_owner(void **state)
{
    struct world *w = cluster_new(3);
    struct shop shop = {.db = 15, .copies = true, .snapshots = 2, .migration = 1, .web = 1};

    (void)state;
    shop_release(w, shop);
    shop.migration = shop.web = 2;
    shop_release(w, shop);
    assert_needs(
        w, WIRE_MANAGE_DATA,
        &(struct manage_data){.action = DATA_ACTION_EXPORT, .name = bytes_str("shop_orders")},
        "run on stack:shop");
    assert_needs(w, WIRE_CHANGE, CHANGE(ROLLBACK, "shop-db", .with_data = true),
                 "run on service:shop-db, run on stack:shop");
    cluster_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(senders_and_permissions_match_the_golden_file),
        cmocka_unit_test(a_flag_that_widens_a_request_needs_the_wider_permission),
        cmocka_unit_test(the_bus_key_of_a_service_needs_all_of_its_topics),
        cmocka_unit_test(replacing_or_exporting_data_needs_permission_for_their_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
