#include "core/control/requests/why_not.h"

#include "core/control/catalog/tags.h"
#include "core/control/common/reply.h"
#include "core/control/placement/choice.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/hold.h"
#include "core/control/requests/lines.h"
#include "core/control/requests/why_remote.h"

#include <string.h>

static void describe_host_load(struct lines *l, const struct context *c, const struct service *s,
                               const char *head, const struct tally_host *h)
{
    lines_add(l, "%s" BYTES_FMT ": %u of this service there, %u placements, %u permille reserved",
              head, BYTES_ARG(node_name(&c->catalog, &h->node)), h->service_count, h->placements,
              tally_permille(h, service_spec(&c->catalog, s)));
}

/* The host is eligible, but another one ranks higher or already has the slot. */
static void explain_ranking(struct lines *l, struct place *place, const struct context *c,
                            const struct turn *t, const struct vacancy *v,
                            const struct tally *tally, const struct tally_host *h)
{
    uint32_t fitting;
    const struct tally_host *best = choice_find_best(place, c, t, v, tally, &fitting);

    if (best == h) {
        lines_add(
            l,
            "it would be chosen now, but running instances are not moved; `kith move " BYTES_FMT
            "/%s " BYTES_FMT "` moves it there",
            BYTES_ARG(v->service->row.name), lines_format_slot(l, &v->slot),
            BYTES_ARG(node_name(&c->catalog, &h->node)));
        return;
    }
    lines_add(l, "it is one of %u eligible hosts; another is %s", fitting,
              best && !tally_compare_hosts(service_spec(&c->catalog, v->service), best, h)
                  ? "equally good, and wins the random tie-break"
                  : "better");
    if (best && best->preferences > h->preferences)
        lines_add(l, "that host has more of the tags and neighbours that the service prefers");
    describe_host_load(l, c, v->service, "this one, ", h);
    if (best)
        describe_host_load(l, c, v->service, "the best, ", best);
}

static void explain_affinity(struct lines *l, const struct affinity_exclusion *conflict)
{
    struct buf why = {0};

    colocation_print(&why, conflict);
    lines_add(l, "it %s", buf_cstr(&why));
    buf_deinit(&why);
}

static void explain_tags(struct lines *l, const struct service_spec *spec,
                         const struct member *host)
{
    if (host && !tags_allow_image(host, spec))
        lines_add(l,
                  "its CPU is " BYTES_FMT ", and the image is for " BYTES_FMT
                  "%s: build the image for that architecture",
                  BYTES_ARG(host->row->architecture), BYTES_ARG(spec->container.architectures[0]),
                  spec->container.architectures_n > 1 ? " and others" : "");
    else
        lines_add(l, "it lacks a tag that place.require names (`kithd --tag`)");
}

static void explain_capacity(struct lines *l, const struct service_spec *spec,
                             const struct tally_host *h)
{
    if (spec->resources.devices && (h->no_devices || !h->capacity.devices)) {
        lines_add(l, "it has too few free devices of the kind or model that the service requests");
        return;
    }
    lines_add(
        l,
        "it lacks capacity: the service requests %llu millicores and %llu MiB, and %llu and %llu of %llu and %llu are reserved",
        (unsigned long long)spec->resources.cpu_millis,
        (unsigned long long)(spec->resources.memory_bytes >> 20),
        (unsigned long long)h->used.cpu_millis, (unsigned long long)(h->used.memory_bytes >> 20),
        (unsigned long long)h->allocatable.cpu_millis,
        (unsigned long long)(h->allocatable.memory_bytes >> 20));
}

static void explain_choice(struct lines *l, struct place *place, const struct context *c,
                           const struct turn *t, const struct vacancy *v, struct tally *tally,
                           const struct tally_host *h)
{
    const struct service_spec *spec = service_spec(&c->catalog, v->service);
    kith_time at_us = KITH_NEVER;
    struct ulid holder;
    bool bound = hold_find_bound_host(&c->catalog, &place->lost, t, v->service, v->previous,
                                      &holder, &at_us);

    switch (choice_evaluate(place, c, t, v, h, bound ? &holder : NULL)) {
    case CHOICE_FITS:
        if (quarantines_has(&c->quarantines, &h->node, t->wall_us / KITH_MS))
            lines_add(
                l,
                "it is quarantined after repeated failures, so other hosts come first: see `kith heal --all`; `kith undrain " BYTES_FMT
                "` ends that",
                BYTES_ARG(node_name(&c->catalog, &h->node)));
        explain_ranking(l, place, c, t, v, tally, h);
        break;
    case CHOICE_OTHERS_SLOT:
        lines_add(l, "its slot there is withdrawn, or about to be placed");
        break;
    case CHOICE_LEAVING:
        lines_add(l, "the host is leaving the cluster");
        break;
    case CHOICE_DRAINED:
        lines_add(l, "the host is drained: `kith undrain " BYTES_FMT "` makes it schedulable again",
                  BYTES_ARG(node_name(&c->catalog, &h->node)));
        break;
    case CHOICE_DATA:
        if (volumes_find_anchor(&c->catalog, spec)) {
            lines_add(l,
                      "it mounts a volume that is on " BYTES_FMT "; `kith volume move` moves both",
                      BYTES_ARG(node_name(&c->catalog, &holder)));
            break;
        }
        if (spec->data != DATA_KIND_STATE) {
            lines_add(l,
                      "slot %s waits for " BYTES_FMT
                      ", which may still run it: with `partition: owner` no other host starts it",
                      lines_format_slot(l, &v->slot), BYTES_ARG(node_name(&c->catalog, &holder)));
            break;
        }
        lines_add(l, "slot %s is bound to " BYTES_FMT ", which has its data%s",
                  lines_format_slot(l, &v->slot), BYTES_ARG(node_name(&c->catalog, &holder)),
                  v->service->job ? "" : "; `kith move` moves the data too");
        break;
    case CHOICE_TAGS:
        explain_tags(l, spec, members_get(c->catalog.members, &h->node));
        break;
    case CHOICE_AFFINITY:
        explain_affinity(l, &h->conflict);
        break;
    case CHOICE_NO_CAPACITY:
        explain_capacity(l, spec, h);
        break;
    case CHOICE_ONE_PER_HOST:
        lines_add(
            l,
            "another instance of the service is there: with `place: {apart: true}` or a fixed port, a host runs only one");
        break;
    case CHOICE_ALREADY_RUNNING:
        lines_add(l, "an instance of slot %s runs there already", lines_format_slot(l, &v->slot));
        break;
    case CHOICE_STALLED:
        lines_add(l, "its disk is not writable (is it full, or does it hang?)");
        break;
    case CHOICE_AVOIDED:
        lines_add(l, "it recently refused slot %s, or the instance failed there: see `kith events`",
                  lines_format_slot(l, &v->slot));
        break;
    }
}

/* Picks the host's own slot for a per-host service. Otherwise picks the first slot without an instance, or slot 0. */
static struct vacancy pick_slot(const struct context *c, struct service *s, const struct ulid *node)
{
    struct vacancy v = {.service = s, .slot = slot_ordinal(0)};

    if (service_is_per_host(s))
        v.slot = slot_node(node);
    for (uint32_t k = 0; k < service_wanted_count(&c->catalog, s) && !service_is_per_host(s); k++) {
        struct slot slot = slot_ordinal(k);
        const struct placement *p = catalog_placement(s, &slot);

        if (!p || !catalog_placed_instance(&c->catalog, p)) {
            v.slot = slot;
            break;
        }
    }
    v.previous = catalog_placement(s, &v.slot);
    return v;
}

static void explain_host(struct lines *l, struct place *place, const struct context *c,
                         const struct turn *t, struct service *s, const struct member *m)
{
    struct tally tally = {.mem = &l->mem};
    struct vacancy v = pick_slot(c, s, &m->id);
    kith_time at_us = place->recheck_us; /* a query must not change the scheduler's deadline */

    tally_select_service(&tally, &c->catalog, s);
    const struct tally_host *h = tally_find(&tally, &m->id);

    lines_add(l, BYTES_FMT " should have %u instances, and " BYTES_FMT " has %u of them",
              BYTES_ARG(s->row.name), service_wanted_count(&c->catalog, s),
              BYTES_ARG(node_name(&c->catalog, &m->id)), h ? h->service_count : 0);
    if (!service_is_active(&c->catalog, s))
        lines_add(l, "it should not be running now");
    else if (!h)
        lines_add(l, "the host is not alive");
    else if (service_is_per_host(s) && h->service_count)
        lines_add(l, "it runs once on every host, including that one");
    else
        explain_choice(l, place, c, t, &v, &tally, h);
    place->recheck_us = at_us;
}

static void explain_remote(struct lines *l, const struct endpoint_set *ep, const struct context *c,
                           struct turn *t, const struct incoming *in, struct bytes name, size_t at)
{
    struct bytes bridge = bytes_of(name.data + at + 1, name.len - at - 1);

    if (why_remote_explain(l, ep, c, t, bytes_of(name.data, at), bridge))
        lines_send(l, t, in);
    else
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no bridge " BYTES_FMT, BYTES_ARG(bridge));
}

void why_not_answer(const struct endpoint_set *ep, struct place *place, struct context *c,
                    struct turn *t, const struct incoming *in)
{
    struct get_why_not request;
    struct lines l = {0};
    struct wire_error err;

    if (get_why_not_decode(&request, in->payload, &l.mem, &err)) {
        reply_malformed(t, in, &err);
        lines_deinit(&l);
        return;
    }
    const uint8_t *at =
        request.service.len ? memchr(request.service.data, '@', request.service.len) : NULL;

    if (at) {
        explain_remote(&l, ep, c, t, in, request.service, (size_t)(at - request.service.data));
        lines_deinit(&l);
        return;
    }
    struct service *s = catalog_find(&c->catalog, request.service);
    const struct member *m = s ? lines_find_member(c, t, in, request.node) : NULL;

    if (!s) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no service " BYTES_FMT,
                  BYTES_ARG(request.service));
    } else if (m) {
        explain_host(&l, place, c, t, s, m);
        lines_send(&l, t, in);
    }
    lines_deinit(&l);
}
