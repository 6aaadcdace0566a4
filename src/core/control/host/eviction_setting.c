#include "core/control/host/eviction_setting.h"

#include "core/control/common/reply.h"
#include "core/state/state.h"
#include "core/wire/gen/heal.h"

#define EVICTION_KEY "eviction"

bool eviction_setting_is_on(const struct state *state)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, bytes_str(EVICTION_KEY));
    struct eviction_setting setting;
    struct wire_error err;

    return row && eviction_setting_decode(&setting, row->value, /* mem= */ NULL, &err) == 0 &&
           setting.enabled;
}

static int write_setting(struct context *c, struct turn *t, bool enabled)
{
    struct buf value = {0};

    eviction_setting_encode(&value, &(struct eviction_setting){.enabled = enabled});
    int r = context_put(c, t, TABLE_ID_CLUSTER, bytes_str(EVICTION_KEY), buf_bytes(&value),
                        /* major= */ 0);

    buf_deinit(&value);
    return r;
}

/* A host with a founder's token may also have joined an existing cluster, or restored one. */
static bool has_earlier_services(const struct context *c)
{
    const struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if ((int64_t)ulid_ms(&s->id) < c->started_ms)
            return true;
    }
    return false;
}

void eviction_setting_apply_default(struct context *c, struct turn *t)
{
    const struct first_start *first = t->first_start;
    const struct members *members = c->catalog.members;

    if (!first || !first->founder || first->token_reused || first->stage != FIRST_START_OVER ||
        state_get(t->state, TABLE_ID_CLUSTER, bytes_str(EVICTION_KEY)))
        return;
    bool has_state =
        c->caught_up || members_alive_count(members) + members_dead_count(members) <= 1;

    if (has_state && members_feature_level(members) >= FEATURE_RESILIENCE &&
        !has_earlier_services(c))
        (void)write_setting(c, t, /* enabled= */ true);
}

void eviction_setting_handle_get(struct turn *t, const struct incoming *in)
{
    struct eviction_setting setting = {.enabled = eviction_setting_is_on(t->state)};
    struct buf out = {0};

    eviction_setting_encode(&out, &setting);
    reply_send(t, in, WIRE_EVICTION_SETTING, &out);
    buf_deinit(&out);
}

void eviction_setting_handle_put(struct context *c, struct turn *t, const struct incoming *in)
{
    struct waiter client = waiter_of(in);
    struct put_eviction request;
    struct wire_error err;

    if (put_eviction_decode(&request, in->payload, /* mem= */ NULL, &err))
        reply_malformed(t, in, &err);
    else if (write_setting(c, t, request.enabled))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        waiter_respond_done(&client, t,
                            bytes_str(request.enabled ? "eviction is on" : "eviction is off"));
}
