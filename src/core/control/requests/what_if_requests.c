#include "core/control/requests/what_if_requests.h"

#include "core/control/commands/validate.h"
#include "core/control/common/reply.h"
#include "core/control/placement/impact.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/what_if.h"
#include "core/control/placement/what_if_apply.h"
#include "core/control/requests/data_exposure.h"
#include "core/control/requests/text_reply.h"

static void describe_slot(struct text_reply *l, const struct context *c,
                          const struct what_if_slot *slot)
{
    const char *slot_name = text_reply_format_slot(l, &slot->slot);
    struct bytes name = slot->service->row.name, from = node_name(&c->catalog, &slot->from);

    switch (slot->outcome) {
    case WHAT_IF_MOVES:
        text_reply_add(l, BYTES_FMT "/%s of " BYTES_FMT " starts on " BYTES_FMT, BYTES_ARG(name),
                       slot_name, BYTES_ARG(from), BYTES_ARG(node_name(&c->catalog, &slot->to)));
        break;
    case WHAT_IF_WAITS:
        text_reply_add(l, BYTES_FMT "/%s is down until " BYTES_FMT " is back, which %s",
                       BYTES_ARG(name), slot_name, BYTES_ARG(from),
                       startable_spec(&c->catalog, slot->service)->partition == PARTITION_OWNER
                           ? "owns it"
                           : "has its data");
        break;
    case WHAT_IF_NO_HOST:
        text_reply_add(l, BYTES_FMT "/%s of " BYTES_FMT " is down: no other host can run it",
                       BYTES_ARG(name), slot_name, BYTES_ARG(from));
        break;
    case WHAT_IF_NO_QUORUM:
        text_reply_add(
            l, BYTES_FMT "/%s of " BYTES_FMT " is down: it is not allowed to start elsewhere",
            BYTES_ARG(name), slot_name, BYTES_ARG(from));
        break;
    case WHAT_IF_DROPPED:
        break; /* a per-host slot needs no replacement */
    }
}

static void describe_totals(struct text_reply *l, const char *prefix, const struct what_if *w)
{
    text_reply_add(l, "%s: %u start elsewhere, %u wait for their data, %u have no other host",
                   prefix, w->outcomes[WHAT_IF_MOVES], w->outcomes[WHAT_IF_WAITS],
                   w->outcomes[WHAT_IF_NO_HOST] + w->outcomes[WHAT_IF_NO_QUORUM]);
}

/* If no majority would remain, lists the features and services that would also fail on the surviving hosts. */
static void describe_quorum_loss(struct text_reply *l, const struct context *c,
                                 const struct what_if *w)
{
    struct buf names = {0};
    struct service *s;

    if (quorum_has_majority(w->votes))
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec = startable_spec(&c->catalog, s);

        if (service_is_active(&c->catalog, s) && spec && spec->partition == PARTITION_QUORUM)
            buf_printf(&names, "%s" BYTES_FMT,
                       names.len ? ", " : "; these would stop: ", BYTES_ARG(s->row.name));
    }
    text_reply_add(
        l, "no majority would be left, %u of %u votes: keys, locks and jobs would be unavailable%s",
        w->votes.alive, w->votes.total, buf_cstr(&names));
    buf_deinit(&names);
}

/* Lists the effects on dependent services. */
static void describe_impact(struct text_reply *l, struct impact *analysis, const struct what_if *w,
                            bool transient)
{
    struct arena mem = {0};
    struct impact_list affected = impact_of_hosts(analysis, w, transient, &mem);

    for (uint32_t k = 0; k < affected.services_n; k++) {
        const struct impact_info *info = &affected.services[k];

        if (info->through.len)
            text_reply_add(l, "%s" BYTES_FMT " %s%s: " BYTES_FMT, transient ? "until then " : "",
                           BYTES_ARG(info->service),
                           info->effect == IMPACT_EFFECT_DOWN ? "is " : "",
                           impact_effect_name(info->effect), BYTES_ARG(info->why));
    }
    arena_deinit(&mem);
}

/* Summarizes the impact in one line, so that all hosts fit into the response. */
static void count_impact(struct text_reply *l, struct impact *analysis, const struct what_if *w,
                         struct bytes host)
{
    struct arena mem = {0};
    struct impact_list affected = impact_of_hosts(analysis, w, /* transient= */ false, &mem);
    uint32_t stop = 0, degrade = 0;

    for (uint32_t k = 0; k < affected.services_n; k++) {
        if (affected.services[k].through.len)
            ++*(affected.services[k].effect >= IMPACT_EFFECT_UNREADY ? &stop : &degrade);
    }
    if (stop || degrade)
        text_reply_add(
            l,
            "of the services that depend on this, %u would be down and %u degraded: `kith debug impact " BYTES_FMT
            "`",
            stop, degrade, BYTES_ARG(host));
    arena_deinit(&mem);
}

static void describe_slots(struct text_reply *l, const struct context *c, const struct what_if *w,
                           bool moving)
{
    for (uint32_t k = 0; k < w->count; k++) {
        if ((w->slots[k].outcome == WHAT_IF_MOVES) == moving)
            describe_slot(l, c, &w->slots[k]);
    }
}

/* Outages come first, because the response may be truncated. */
static void describe_loss(struct text_reply *l, const struct context *c, const struct what_if *w)
{
    struct impact *analysis = impact_new(&c->catalog, &l->mem);

    describe_totals(l, "instances after that loss", w);
    describe_quorum_loss(l, c, w);
    describe_slots(l, c, w, /* moving= */ false);
    describe_impact(l, analysis, w, /* transient= */ false);
    describe_slots(l, c, w, /* moving= */ true);
    if (w->outcomes[WHAT_IF_MOVES])
        describe_impact(l, analysis, w, /* transient= */ true);
}

static void describe_each_host(struct text_reply *l, struct scheduler *scheduler, struct context *c,
                               const struct turn *t)
{
    struct impact *analysis = impact_new(&c->catalog, &l->mem);

    for (const struct member *m = members_first(c->catalog.members); m;
         m = members_next(c->catalog.members, m)) {
        struct arena mem = {0};
        struct what_if w;

        if (node_is_alive(&c->catalog, &m->id)) {
            what_if_simulate_loss(scheduler, c, t, &m->id, 1, &w, &mem);
            describe_totals(l, arena_str(&mem, node_name(&c->catalog, &m->id)), &w);
            describe_quorum_loss(l, c, &w);
            describe_slots(l, c, &w, /* moving= */ false);
            count_impact(l, analysis, &w, node_name(&c->catalog, &m->id));
        }
        arena_deinit(&mem);
    }
}

enum pass { PASS_COUNTS, PASS_UNPLACED, PASS_PLACED };

/* Slots without a host are listed first, because the response may be truncated. */
struct apply_report {
    struct text_reply *lines;
    const struct context *context;
    enum pass pass;
    uint32_t counts[WHAT_IF_NOWHERE + 1];
};

static void describe_applied_slot(void *arg, struct bytes service, const struct slot *slot,
                                  enum what_if_placement outcome, const struct ulid *host,
                                  struct bytes why)
{
    struct apply_report *a = arg;
    const char *slot_name = text_reply_format_slot(a->lines, slot);

    if (a->pass == PASS_COUNTS)
        a->counts[outcome]++;
    else if (a->pass == PASS_UNPLACED && outcome == WHAT_IF_NOWHERE)
        text_reply_add(a->lines, BYTES_FMT "/%s: " BYTES_FMT, BYTES_ARG(service), slot_name,
                       BYTES_ARG(why));
    else if (a->pass == PASS_PLACED && outcome != WHAT_IF_NOWHERE)
        text_reply_add(a->lines, BYTES_FMT "/%s %s on " BYTES_FMT "%s" BYTES_FMT,
                       BYTES_ARG(service), slot_name, outcome == WHAT_IF_STAYS ? "stays" : "starts",
                       BYTES_ARG(node_name(&a->context->catalog, host)),
                       outcome == WHAT_IF_PREEMPTS ? ", preempting instances with a lower priority"
                       : why.len                   ? ", though that host "
                                                   : "",
                       BYTES_ARG(why));
}

/* Validates the specifications as a real apply would, and fails the request if they are invalid. */
static bool can_be_applied(struct context *c, struct turn *t, const struct incoming *in,
                           const struct get_what_if *request, struct arena *mem)
{
    struct apply apply = {.specs = request->specs, .specs_n = request->specs_n};
    struct ulid *ids = arena_array(mem, request->specs_n, sizeof(*ids));
    struct validate_error err = {0};

    for (uint32_t k = 0; k < request->specs_n; k++) {
        const struct service *s = catalog_find(&c->catalog, request->specs[k].name);

        ids[k] = s ? s->id : (struct ulid){{(uint8_t)(k >> 8), (uint8_t)k, 1}};
    }
    bool valid = validate_apply(&c->catalog, &apply, ids, &err);

    if (!valid)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(err.service),
                  BYTES_ARG(buf_bytes(&err.text)));
    buf_deinit(&err.text);
    return valid;
}

static void what_if_apply(struct scheduler *scheduler, struct context *c, struct turn *t,
                          const struct incoming *in, const struct get_what_if *request,
                          struct text_reply *l)
{
    struct apply_report a = {.lines = l, .context = c};

    if (!can_be_applied(c, t, in, request, &l->mem))
        return;
    for (; a.pass <= PASS_PLACED; a.pass++) {
        what_if_simulate_apply(scheduler, c, t, request->specs, request->specs_n,
                               describe_applied_slot, &a);
        if (a.pass == PASS_COUNTS)
            text_reply_add(
                l, "if this were applied: %u would start, %u stay where they are, %u have no host",
                a.counts[WHAT_IF_STARTS] + a.counts[WHAT_IF_PREEMPTS], a.counts[WHAT_IF_STAYS],
                a.counts[WHAT_IF_NOWHERE]);
    }
    text_reply_send(l, t, in);
}

void what_if_on_request(struct scheduler *scheduler, struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct ulid lost[GET_WHAT_IF_LOST_HOSTS_MAX_ITEMS];
    struct get_what_if request;
    struct text_reply l = {0};
    struct what_if w;
    struct wire_error err;
    uint32_t n = 0;

    if (get_what_if_decode(&request, in->payload, &l.mem, &err)) {
        reply_malformed(t, in, &err);
        text_reply_deinit(&l);
        return;
    }
    if (request.specs_n) {
        what_if_apply(scheduler, c, t, in, &request, &l);
        text_reply_deinit(&l);
        return;
    }
    while (n < request.lost_hosts_n) {
        const struct member *m = text_reply_find_member(c, t, in, request.lost_hosts[n]);

        if (!m) {
            text_reply_deinit(&l);
            return;
        }
        lost[n++] = m->id;
    }
    if (n) {
        what_if_simulate_loss(scheduler, c, t, lost, n, &w, &l.mem);
        describe_loss(&l, c, &w);
        data_exposure_add(&l, c, t, lost, n);
        text_reply_send(&l, t, in);
    } else if (members_alive_count(c->catalog.members) >= WHAT_IF_HOSTS_LIMIT) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  "the cluster has too many hosts to list: specify which hosts would be lost");
    } else {
        describe_each_host(&l, scheduler, c, t);
        data_exposure_add(&l, c, t, /* lost= */ NULL, 0);
        text_reply_send(&l, t, in);
    }
    text_reply_deinit(&l);
}
