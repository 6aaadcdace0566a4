#include "core/control/commands/floating_update.h"

#include "core/control/commands/cmd_txn.h"
#include "core/control/control_internal.h"
#include "core/control/network/floating_service.h"

static bool apply_for_caller(struct control *c, struct turn *t, struct incoming in,
                             const struct service_spec *spec, struct arena *mem)
{
    struct apply request = {.id = turn_present_ulid(t), .specs = spec, .specs_n = 1};
    struct envelope envelope = *in.envelope;
    struct command_event_row verdict;
    struct buf payload = {0};

    wire_encode_unchecked(&payload, &apply_struct, &request); /* decoding checks the bounds */
    envelope.kind = WIRE_APPLY;
    in.envelope = &envelope;
    in.payload = buf_bytes(&payload);
    in.route = 0; /* the caller expects only one response */
    if (authorizer_check_follow_up(c, t, &in))
        command_apply(c, t, &in);
    buf_deinit(&payload);
    return cmd_txn_find_verdict(t->state, &request.id, mem, &verdict) &&
           verdict.state == COMMAND_STATE_ACCEPTED;
}

void floating_update_all(struct control *c, struct turn *t, const struct incoming *in,
                         const struct ingress_info *ingress, struct buf *text)
{
    struct floating_options options = {
        .port = ingress->http_port, .hosts = ingress->hosts, .hosts_n = ingress->hosts_n};
    struct arena mem = {0};
    struct service *s;

    SERVICES_FOREACH(s, &c->context.catalog)
    {
        if (!s->has_row || s->row.desired == DESIRED_REMOVED ||
            !bytes_starts(s->row.name, bytes_str(FLOATING_NAME_PREFIX)))
            continue;
        const struct service_spec *current = target_spec(&c->context.catalog, s);
        struct service_spec spec = current ? *current : (struct service_spec){0};

        if (!ingress->selected_n || !floating_service_update(&spec, &options, &mem) ||
            !apply_for_caller(c, t, *in, &spec, &mem))
            buf_printf(text,
                       "; warning: " BYTES_FMT
                       " keeps the previous settings: run `kith ingress address` again",
                       BYTES_ARG(s->row.name));
    }
    arena_deinit(&mem);
}
