#include "api/v1/pinning.h"

#include "api/v1/native_request.h"
#include "core/wire/frame.h"
#include "core/wire/gen/image.h"
#include "core/wire/image_reference.h"
#include "core/wire/text.h"
#include "formats/compose/image_pins.h"

#include <string.h>

#define REGISTRY_TIMEOUT_US (20 * KITH_SEC) /* for all images of a request */

struct container {
    struct container *next;
    struct applied_service service;
    struct bytes present_name; /* empty: an earlier step of its batch frees the name */
    bool needs_digest;
};

struct pinning {
    enum wire_kind kind;
    union {
        struct apply apply;
        struct submit_batch batch;
    } request;
    struct container *first, *last; /* those that are left */
    size_t stage;                   /* of the first one */
    kith_time deadline_us;
    struct bytes notes;   /* to be appended to the response's text */
    struct buf new_notes; /* empty between calls, because the exchange may end there */
};

static exchange_reply_fn on_response;

static void keep_notes(struct exchange *x)
{
    struct pinning *p = x->work;

    for (char *rest = arena_str(&x->mem, buf_bytes(&p->new_notes));
         rest && *rest && p->notes.len < CHANGED_TEXT_MAX;) {
        const char *line = strsep(&rest, "\n");

        p->notes = bytes_str(arena_printf(&x->mem, BYTES_FMT "; %s", BYTES_ARG(p->notes), line));
    }
    buf_deinit(&p->new_notes);
}

static bool call_peer(struct exchange *x, enum wire_kind kind, const void *request,
                      kith_time extra_us)
{
    struct buf encoded = {0};
    struct wire_error err;

    if (wire_check(frame_kind(kind)->type, request, &err))
        return false;
    wire_encode(&encoded, frame_kind(kind)->type, request);
    x->handles_failed = true;
    x->timeout_us = EXCHANGE_CALL_US + extra_us;
    exchange_call(x, kind, encoded, on_response);
    return true;
}

static bool call_registry(struct exchange *x, const struct service_spec *spec,
                          struct bytes reference, bool digests_only)
{
    const struct pinning *p = x->work;
    kith_time left_us = p->deadline_us - x->hub->now_us;
    struct resolve_images request = {.references = &reference,
                                     .references_n = 1,
                                     .service = spec->name,
                                     .stack = spec->stack.name,
                                     .digests_only = digests_only,
                                     .timeout_s = (uint32_t)(left_us / KITH_SEC)};

    return left_us >= KITH_SEC && call_peer(x, WIRE_RESOLVE_IMAGES, &request, left_us);
}

static const struct image_metadata *find_resolved(enum wire_kind kind, const void *response)
{
    const struct resolved_images *all = kind == WIRE_RESOLVED_IMAGES ? response : NULL;

    return all && all->images_n && all->images->digest.len ? all->images : NULL;
}

/* ---- the stages of one container ---- */

static bool request_current(struct exchange *x, struct container *c)
{
    c->service.is_new = !c->present_name.len;
    return !c->service.is_new &&
           call_peer(x, WIRE_GET_SERVICES, &(struct get_services){.service = c->present_name}, 0);
}

static void receive_current(struct container *c, enum wire_kind kind, const void *response,
                            struct arena *mem)
{
    image_pins_set_current(&c->service, kind, response, mem);
}

static bool request_pushed(struct exchange *x, struct container *c)
{
    const struct service_spec *spec = c->service.spec;
    struct get_pushed request = {.names = &spec->container.image,
                                 .names_n = 1,
                                 .stack = spec->stack.name,
                                 .service = spec->name};
    bool has_digest = spec->container.digest.len > 0;

    c->needs_digest = image_pins_keep_digest(&c->service, /* pull= */ false);
    return !has_digest && call_peer(x, WIRE_GET_PUSHED, &request, 0);
}

/* After a refusal the name may still be that of a pushed image, which a registry's image must not replace. */
static void receive_pushed(struct container *c, enum wire_kind kind, const void *response,
                           struct arena *mem)
{
    if (kind != WIRE_PUSHED_IMAGES || image_pins_use_pushed(&c->service, response, mem))
        c->needs_digest = false;
}

static bool request_digest(struct exchange *x, struct container *c)
{
    const struct service_spec *spec = c->service.spec;

    return c->needs_digest &&
           call_registry(x, spec, spec->container.image, /* digests_only= */ true);
}

static void receive_digest(struct container *c, enum wire_kind kind, const void *response,
                           struct arena *mem)
{
    const struct resolved_images *all = response;
    const struct image_metadata *image = find_resolved(kind, response);
    struct container_spec *next = &c->service.spec->container;

    if (kind == WIRE_RESOLVED_IMAGES && all->why.len)
        buf_printf(c->service.notes, "warning: " BYTES_FMT, BYTES_ARG(all->why));
    if (!image)
        return;
    c->needs_digest = false;
    next->digest = image->digest;
    image_reference_set_platforms(next, image->platforms, image->platforms_n, mem);
}

static bool request_config(struct exchange *x, struct container *c)
{
    struct bytes reference = image_pins_reference(&c->service.spec->container, &x->mem);

    return reference.len && image_defaults_need_image(&c->service) &&
           call_registry(x, c->service.spec, reference, /* digests_only= */ false);
}

static void receive_config(struct container *c, enum wire_kind kind, const void *response,
                           struct arena *mem)
{
    (void)mem;
    c->service.image = find_resolved(kind, response);
}

static const struct {
    bool (*request)(struct exchange *x, struct container *c); /* false: the stage is skipped */
    void (*receive)(struct container *c, enum wire_kind kind, const void *response,
                    struct arena *mem);
} stages[] = {
    {request_current, receive_current},
    {request_pushed, receive_pushed},
    {request_digest, receive_digest},
    {request_config, receive_config},
};

/* Returns false while it waits for the peer. */
static bool run_stages(struct exchange *x, struct container *c)
{
    struct pinning *p = x->work;

    for (; p->stage < sizeof(stages) / sizeof(*stages); p->stage++) {
        if (stages[p->stage].request(x, c))
            return false;
    }
    if (c->needs_digest)
        buf_printf(c->service.notes,
                   "warning: the tag of " BYTES_FMT
                   " was not resolved, so replicas may run different images\n",
                   BYTES_ARG(c->service.spec->name));
    else if (c->service.is_new && !c->service.image &&
             image_pins_reference(&c->service.spec->container, &x->mem).len)
        image_defaults_note_unread(&c->service);
    image_defaults_apply(&c->service, &x->mem);
    return true;
}

/* ---- the request ---- */

static void on_accepted(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    const struct pinning *p = x->work;
    struct buf encoded = {0};
    struct changed changed;
    struct wire_error err;

    if (kind == WIRE_CHANGED && changed_decode(&changed, payload, &x->mem, &err) == 0) {
        changed.text =
            wire_text_clip(bytes_str(arena_printf(&x->mem, BYTES_FMT BYTES_FMT,
                                                  BYTES_ARG(changed.text), BYTES_ARG(p->notes))),
                           CHANGED_TEXT_MAX);
        changed_encode(&encoded, &changed);
        payload = buf_bytes(&encoded);
    }
    native_accepted(x, kind, payload);
    buf_deinit(&encoded);
}

static void advance_request(struct exchange *x)
{
    struct pinning *p = x->work;

    for (; p->first && run_stages(x, p->first); p->stage = 0)
        p->first = p->first->next;
    keep_notes(x);
    if (p->first)
        return;
    x->handles_failed = false;
    x->timeout_us = 0;
    native_request(x, p->kind, &p->request, on_accepted);
}

static void on_response(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct pinning *p = x->work;
    const struct wire_struct *type = frame_kind(kind)->type;
    void *response = arena_alloc(&x->mem, type->size);
    struct wire_error err;

    if (wire_decode(response, type, arena_bytes(&x->mem, payload), &x->mem, &err)) {
        response_error(x, 500, "internal", "the daemon's response is malformed: %s", err.why);
        return;
    }
    stages[p->stage++].receive(p->first, kind, response, &x->mem);
    advance_request(x);
}

static struct pinning *begin_request(struct exchange *x, enum wire_kind kind)
{
    struct pinning *p = arena_alloc(&x->mem, sizeof(*p));

    *p = (struct pinning){.kind = kind, .deadline_us = x->hub->now_us + REGISTRY_TIMEOUT_US};
    x->work = p;
    return p;
}

/* Returns a copy of the specifications, which the stages complete. They are applied after the steps of `earlier`. */
static const struct service_spec *add_services(struct exchange *x, const struct service_file *file,
                                               const struct submit_batch *earlier)
{
    struct pinning *p = x->work;
    struct service_spec *specs = arena_array(&x->mem, file->count, sizeof(*specs));

    for (uint32_t i = 0; i < file->count; i++) {
        specs[i] = file->specs[i];
        if (!specs[i].container.image.len)
            continue;
        struct container *c = arena_alloc(&x->mem, sizeof(*c));

        *c = (struct container){.service = {.spec = &specs[i],
                                            .explicit_keys = file->explicit_keys[i],
                                            .notes = &p->new_notes},
                                .present_name = batch_file_name_before(earlier, specs[i].name)};
        *(p->last ? &p->last->next : &p->first) = c;
        p->last = c;
    }
    return specs;
}

void pinning_apply(struct exchange *x, const struct apply *request, const struct service_file *file)
{
    struct pinning *p = begin_request(x, WIRE_APPLY);

    p->request.apply = *request;
    p->request.apply.specs = add_services(x, file, &(struct submit_batch){0});
    p->request.apply.specs_n = file->count;
    advance_request(x);
}

void pinning_submit_batch(struct exchange *x, const struct batch_file *file)
{
    begin_request(x, WIRE_SUBMIT_BATCH)->request.batch = file->batch;
    for (uint32_t k = 0; k < file->batch.steps_n; k++)
        file->steps[k].specs = add_services(
            x, &file->services[k], &(struct submit_batch){.steps = file->steps, .steps_n = k});
    advance_request(x);
}
