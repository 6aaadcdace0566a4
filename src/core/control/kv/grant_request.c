#include "core/control/kv/grant_request.h"

#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"
#include "core/control/kv/key_store.h"
#include "core/control/kv/kv_server.h"
#include "core/control/kv/paxos/proposer.h"

/* There is no response: the requester learns the result from the row. */
static void propose_ops(struct key_store *store, struct context *c, struct turn *t,
                        const struct key_op *ops, uint32_t ops_n)
{
    struct buf payload = {0};

    change_keys_encode(&payload, &(struct change_keys){.ops = ops, .ops_n = ops_n});
    proposer_submit(store, c, t, /* in= */ NULL, /* forwarded= */ false, buf_bytes(&payload));
    buf_deinit(&payload);
}

static void propose_run(struct key_store *store, struct context *c, struct turn *t,
                        const struct claim_run *claim)
{
    struct buf run = {0};

    job_run_encode(&run, &claim->run);
    propose_ops(store, c, t,
                &(struct key_op){.kind = KEY_OP_KIND_CLAIM,
                                 .key = ulid_bytes(&claim->service),
                                 .value = buf_bytes(&run)},
                1);
    buf_deinit(&run);
}

/* A claim can cover two leases, granted together: one keyed by the service's id and one by its name. */
static void propose_lease(struct key_store *store, struct context *c, struct turn *t,
                          const struct claim_lease *claim)
{
    struct lease_row named = claim->row;
    struct buf values[2] = {{0}};

    named.number = claim->name_number;
    lease_row_encode(&values[0], &claim->row);
    lease_row_encode(&values[1], &named);
    const struct key_op ops[] = {
        {.kind = KEY_OP_KIND_LEASE, .key = claim->key, .value = buf_bytes(&values[0])},
        {.kind = KEY_OP_KIND_LEASE, .key = claim->name_key, .value = buf_bytes(&values[1])}};

    propose_ops(store, c, t, ops, claim->name_key.len ? 2 : 1);
    buf_deinit(&values[0]);
    buf_deinit(&values[1]);
}

void grant_request_on_run(struct key_store *store, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct arena mem = {0};
    struct claim_run claim;
    struct wire_error err;

    if (claim_run_decode(&claim, in->payload, &mem, &err) == 0 &&
        catalog_get(&c->catalog, &claim.service))
        propose_run(store, c, t, &claim);
    arena_deinit(&mem);
}

void grant_request_on_lease(struct key_store *store, struct context *c, struct turn *t,
                            const struct incoming *in)
{
    struct arena mem = {0};
    struct claim_lease claim;
    struct wire_error err;

    if (claim_lease_decode(&claim, in->payload, &mem, &err) == 0)
        propose_lease(store, c, t, &claim);
    arena_deinit(&mem);
}

/* Returns the host that is the proposer, or NULL if this host must propose. */
static const struct member *remote_proposer(const struct context *c)
{
    struct ulid proposer;

    return kv_server_find_proposer(c, &proposer) && !ulid_equal(&proposer, &c->self)
               ? members_get(c->catalog.members, &proposer)
               : NULL;
}

static void send_to_proposer(struct turn *t, const struct member *proposer, enum wire_kind kind,
                             const struct buf *payload)
{
    post_send(t->post, t->out, member_uri(proposer, ADDR_ROLE_BULK), kind, buf_bytes(payload),
              /* correlation= */ 0);
}

static void request_run(struct key_store *store, struct context *c, struct turn *t,
                        const struct local_instance *i)
{
    /* Anything but a job asks for its migration lock, whose time only has to be above the floor of the row. */
    bool is_job = i->scheduled_run_ms != 0;
    struct claim_run claim = {.service = i->service,
                              .run = {.id = is_job ? i->id : i->service,
                                      .node = c->self,
                                      .scheduled_ms = is_job ? i->scheduled_run_ms : INT64_MAX,
                                      .previous_node = i->run_previous_host,
                                      .attempt = i->run_attempt,
                                      .previous_attempt = i->run_previous_attempt}};
    const struct member *proposer = remote_proposer(c);
    struct buf out = {0};

    if (!proposer) {
        propose_run(store, c, t, &claim);
        return;
    }
    claim_run_encode(&out, &claim);
    send_to_proposer(t, proposer, WIRE_CLAIM_RUN, &out);
    buf_deinit(&out);
}

static void send_lease(struct key_store *store, struct context *c, struct turn *t,
                       const struct claim_lease *claim)
{
    const struct member *proposer = remote_proposer(c);
    struct buf out = {0};

    if (proposer) {
        claim_lease_encode(&out, claim);
        send_to_proposer(t, proposer, WIRE_CLAIM_LEASE, &out);
    } else {
        propose_lease(store, c, t, claim);
    }
    buf_deinit(&out);
}

void grant_request_lease(struct key_store *store, struct context *c, struct turn *t,
                         struct bytes key, const struct lease_row *row)
{
    send_lease(store, c, t, &(struct claim_lease){.key = key, .row = *row});
}

static void request_lease(struct key_store *store, struct context *c, struct turn *t,
                          const struct local_instance *i)
{
    const struct lease *l = &i->lease;
    struct claim_lease claim = {.row = l->request};
    struct buf key = {0}, name_key = {0};

    placement_key_put(&key, &i->service, &i->slot);
    placement_key_put(&name_key, &l->name_id, &i->slot);
    claim.key = buf_bytes(l->request.number ? &key : &name_key);
    if (!l->request.number) {
        claim.row.number = l->name_number;
    } else if (l->name_number) {
        claim.name_key = buf_bytes(&name_key);
        claim.name_number = l->name_number;
    }
    send_lease(store, c, t, &claim);
    buf_deinit(&key);
    buf_deinit(&name_key);
}

kith_time grant_request_send_due(struct key_store *store, struct local_instances *locals,
                                 struct context *c, struct turn *t)
{
    kith_time at_us = KITH_NEVER;
    struct local_instance *i;

    if (!locals->has_requests)
        return KITH_NEVER;
    locals->has_requests = false;
    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->lease.send_due)
            request_lease(store, c, t, i);
        i->lease.send_due = false;
        if (!i->awaits_grant)
            continue;
        i->awaits_grant = false; /* host_reconcile() sets it again at each visit */
        if (t->now_us >= i->grant_retry_us) {
            i->grant_retry_us = t->now_us + GRANT_REQUEST_RETRY;
            request_run(store, c, t, i);
        }
        i->deadline_us = kith_time_min(i->deadline_us, i->grant_retry_us);
        at_us = kith_time_min(at_us, i->grant_retry_us);
    }
    return at_us;
}
