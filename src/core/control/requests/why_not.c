#include "core/control/requests/why_not.h"

#include "core/control/catalog/tags.h"
#include "core/control/common/reply.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/slot_data.h"
#include "core/control/requests/text_reply.h"
#include "core/control/requests/why_remote.h"

#include <string.h>

static void describe_host_load(struct text_reply *l, const struct context *c,
                               const struct service *s, const char *head,
                               const struct ranked_host *h)
{
    text_reply_add(l,
                   "%s" BYTES_FMT ": %u of this service there, %u placements, %u permille reserved",
                   head, BYTES_ARG(node_name(&c->catalog, &h->node)), h->service_count,
                   h->placements, ranking_used_permille(h, startable_spec(&c->catalog, s)));
}

/* The host is eligible, but another one ranks higher or already has the slot. */
static void explain_ranking(struct text_reply *l, struct scheduler *scheduler,
                            const struct context *c, const struct turn *t,
                            const struct slot_eval *eval, const struct ranking *ranking,
                            const struct ranked_host *h)
{
    uint32_t fitting;
    const struct ranked_host *best = host_select_best(scheduler, c, t, eval, ranking, &fitting);

    if (best == h) {
        text_reply_add(
            l,
            "it would be chosen now, but running instances are not moved; `kith instance move " BYTES_FMT
            "/%s " BYTES_FMT "` moves it there",
            BYTES_ARG(eval->service->row.name), text_reply_format_slot(l, &eval->slot),
            BYTES_ARG(node_name(&c->catalog, &h->node)));
        return;
    }
    text_reply_add(
        l, "it is one of %u eligible hosts; another is %s", fitting,
        best && !ranking_compare_hosts(startable_spec(&c->catalog, eval->service), best, h)
            ? "equally good, and wins the random tie-break"
            : "better");
    if (best && best->preferences > h->preferences)
        text_reply_add(l, "that host has more of the tags and neighbours that the service prefers");
    describe_host_load(l, c, eval->service, "this one, ", h);
    if (best)
        describe_host_load(l, c, eval->service, "the best, ", best);
}

static void explain_affinity(struct text_reply *l, const struct affinity_exclusion *conflict)
{
    struct buf why = {0};

    colocation_print(&why, conflict);
    text_reply_add(l, "it %s", buf_cstr(&why));
    buf_deinit(&why);
}

static void explain_tags(struct text_reply *l, const struct service_spec *spec,
                         const struct member *host)
{
    if (host && !tags_allow_image(host, spec))
        text_reply_add(l,
                       "its CPU is " BYTES_FMT ", and the image is for " BYTES_FMT
                       "%s: build the image for that architecture",
                       BYTES_ARG(host->row->architecture),
                       BYTES_ARG(spec->container.architectures[0]),
                       spec->container.architectures_n > 1 ? " and others" : "");
    else
        text_reply_add(l, "it lacks a tag that place.require names (`kithd --tag`)");
}

static void explain_capacity(struct text_reply *l, const struct service_spec *spec,
                             const struct ranked_host *h)
{
    if (spec->resources.devices && (h->lacks_devices || !h->capacity.devices)) {
        text_reply_add(
            l, "it has too few free devices of the kind or model that the service requests");
        return;
    }
    text_reply_add(
        l,
        "it lacks capacity: the service requests %llu millicores and %llu MiB, and %llu and %llu of %llu and %llu are reserved",
        (unsigned long long)spec->resources.cpu_millis,
        (unsigned long long)(spec->resources.memory_bytes >> 20),
        (unsigned long long)h->used.cpu_millis, (unsigned long long)(h->used.memory_bytes >> 20),
        (unsigned long long)h->allocatable.cpu_millis,
        (unsigned long long)(h->allocatable.memory_bytes >> 20));
}

static void explain_binding(struct text_reply *l, const struct context *c,
                            const struct slot_eval *eval, struct bytes host)
{
    if (slot_data_find_pinning_volume(&c->catalog, eval->service)) {
        text_reply_add(l,
                       "it mounts a volume that is on " BYTES_FMT "; `kith volume move` moves both",
                       BYTES_ARG(host));
        return;
    }
    if (!slot_data_is_persistent(&c->catalog, eval->service, eval->previous)) {
        text_reply_add(l,
                       "slot %s waits for " BYTES_FMT
                       ", which may still run it: with `partition: owner` no other host starts it",
                       text_reply_format_slot(l, &eval->slot), BYTES_ARG(host));
        return;
    }
    text_reply_add(l, "slot %s is bound to " BYTES_FMT ", which has its data%s",
                   text_reply_format_slot(l, &eval->slot), BYTES_ARG(host),
                   eval->service->is_job ? "" : "; `kith instance move` moves the data too");
}

static void explain_choice(struct text_reply *l, struct scheduler *scheduler,
                           const struct context *c, const struct turn *t,
                           const struct slot_eval *eval, struct ranking *ranking,
                           const struct ranked_host *h)
{
    const struct service_spec *spec = startable_spec(&c->catalog, eval->service);
    kith_time at_us = KITH_NEVER;
    struct ulid data_host;
    bool bound = slot_data_find_bound_host(&c->catalog, &scheduler->lost_hosts, t, eval->service,
                                           eval->previous, &data_host, &at_us);

    switch (host_select_evaluate(scheduler, c, t, eval, h, bound ? &data_host : NULL)) {
    case HOST_ELIGIBLE:
        if (quarantines_has(&c->quarantines, &h->node, t->wall_us / KITH_MS))
            text_reply_add(
                l,
                "it is quarantined after repeated failures, so other hosts come first: see `kith cluster heal --all`; `kith host undrain " BYTES_FMT
                "` ends that",
                BYTES_ARG(node_name(&c->catalog, &h->node)));
        explain_ranking(l, scheduler, c, t, eval, ranking, h);
        break;
    case EXCLUDED_OTHERS_SLOT:
        text_reply_add(l, "its slot there is withdrawn, or about to be placed");
        break;
    case EXCLUDED_LEAVING:
        text_reply_add(l, "the host is leaving the cluster");
        break;
    case EXCLUDED_DRAINED:
        text_reply_add(
            l, "the host is drained: `kith host undrain " BYTES_FMT "` makes it schedulable again",
            BYTES_ARG(node_name(&c->catalog, &h->node)));
        break;
    case EXCLUDED_DATA_ELSEWHERE:
        explain_binding(l, c, eval, node_name(&c->catalog, &data_host));
        break;
    case EXCLUDED_TAGS:
        explain_tags(l, spec, members_get(c->catalog.members, &h->node));
        break;
    case EXCLUDED_AFFINITY:
        explain_affinity(l, &h->conflict);
        break;
    case EXCLUDED_NO_CAPACITY:
        explain_capacity(l, spec, h);
        break;
    case EXCLUDED_ONE_PER_HOST:
        text_reply_add(
            l,
            "another instance of the service is there: with `place: {apart: true}` or a fixed port, a host runs only one");
        break;
    case EXCLUDED_ALREADY_RUNNING:
        text_reply_add(l, "an instance of slot %s runs there already",
                       text_reply_format_slot(l, &eval->slot));
        break;
    case EXCLUDED_STALLED:
        text_reply_add(l, "its disk is not writable (is it full, or does it hang?)");
        break;
    case EXCLUDED_BACKOFF:
        text_reply_add(
            l, "it recently refused slot %s, or the instance failed there: see `kith events`",
            text_reply_format_slot(l, &eval->slot));
        break;
    }
}

/* Picks the host's own slot for a per-host service. Otherwise picks the first slot without an instance, or slot 0. */
static struct slot_eval pick_slot(const struct context *c, struct service *s,
                                  const struct ulid *node)
{
    struct slot_eval eval = {.service = s, .slot = slot_ordinal(0)};

    if (service_is_per_host(s))
        eval.slot = slot_node(node);
    for (uint32_t k = 0; k < service_desired_count(&c->catalog, s) && !service_is_per_host(s);
         k++) {
        struct slot slot = slot_ordinal(k);
        const struct placement *p = catalog_placement(s, &slot);

        if (!p || !catalog_placed_instance(&c->catalog, p)) {
            eval.slot = slot;
            break;
        }
    }
    eval.previous = catalog_placement(s, &eval.slot);
    return eval;
}

static void explain_host(struct text_reply *l, struct scheduler *scheduler, const struct context *c,
                         const struct turn *t, struct service *s, const struct member *m)
{
    struct ranking ranking = {.mem = &l->mem};
    struct slot_eval eval = pick_slot(c, s, &m->id);
    kith_time at_us = scheduler->recheck_us; /* a query must not change the scheduler's deadline */

    ranking_select_service(&ranking, &c->catalog, s);
    const struct ranked_host *h = ranking_find_host(&ranking, &m->id);

    text_reply_add(l, BYTES_FMT " should have %u instances, and " BYTES_FMT " has %u of them",
                   BYTES_ARG(s->row.name), service_desired_count(&c->catalog, s),
                   BYTES_ARG(node_name(&c->catalog, &m->id)), h ? h->service_count : 0);
    if (!service_is_active(&c->catalog, s))
        text_reply_add(l, "it should not be running now");
    else if (!h)
        text_reply_add(l, "the host is not alive");
    else if (service_is_per_host(s) && h->service_count)
        text_reply_add(l, "it runs once on every host, including that one");
    else
        explain_choice(l, scheduler, c, t, &eval, &ranking, h);
    scheduler->recheck_us = at_us;
}

static void explain_remote(struct text_reply *l, const struct endpoint_set *ep,
                           const struct context *c, struct turn *t, const struct incoming *in,
                           struct bytes name, size_t at)
{
    struct bytes bridge = bytes_of(name.data + at + 1, name.len - at - 1);

    if (why_remote_explain(l, ep, c, t, bytes_of(name.data, at), bridge))
        text_reply_send(l, t, in);
    else
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT, BYTES_ARG(bridge));
}

void handle_get_why_not(const struct endpoint_set *ep, struct scheduler *scheduler,
                        struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_why_not request;
    struct text_reply l = {0};
    struct wire_error err;

    if (get_why_not_decode(&request, in->payload, &l.mem, &err)) {
        reply_malformed(t, in, &err);
        text_reply_deinit(&l);
        return;
    }
    const uint8_t *at =
        request.service.len ? memchr(request.service.data, '@', request.service.len) : NULL;

    if (at) {
        explain_remote(&l, ep, c, t, in, request.service, (size_t)(at - request.service.data));
        text_reply_deinit(&l);
        return;
    }
    struct service *s = catalog_find(&c->catalog, request.service);
    const struct member *m = s ? text_reply_find_member(c, t, in, request.node) : NULL;

    if (!s) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request.service));
    } else if (m) {
        explain_host(&l, scheduler, c, t, s, m);
        text_reply_send(&l, t, in);
    }
    text_reply_deinit(&l);
}
