/* `kith deploy`: load and translate the project, resolve its images, print the plan, apply it, and wait. */
#include "cmd/kith/ask.h"
#include "cmd/kith/compose.h"
#include "cmd/kith/deploy_wait.h"
#include "cmd/kith/docker_volumes.h"
#include "cmd/kith/object.h"
#include "cmd/kith/stacks.h"
#include "cmd/kith/upload.h"
#include "compose/origin.h"
#include "compose/translate.h"
#include "image/image_inspect.h"
#include "wire/frame.h"
#include "wire/text.h"

#include <string.h>

#define NOT_DEPLOYED      "nothing was deployed"
#define INSPECT_TIMEOUT_S 60

struct deploying {
    struct arena mem; /* k->mem is reset between requests */
    struct compose_context c;
    struct compose_project project;
    struct translate_options options;
    struct translated services;
    struct deployment deployment;
};

/* Everything that needs neither a registry nor a cluster comes first, so that errors in the files show at once. */
static int load(struct kith *k, struct deploying *d)
{
    struct compose_options options = compose_options_of(k, &d->mem);

    d->options = (struct translate_options){
        .ignore = {k->args.list[FLAG_IGNORE], k->args.list_n[FLAG_IGNORE]},
        .publish = {k->args.list[FLAG_PUBLISH], k->args.list_n[FLAG_PUBLISH]}};
    if (compose_load(&d->project, &d->c, &options))
        (void)compose_translate(&d->services, &d->c, &d->project, &d->options);
    return compose_report(&d->c, NOT_DEPLOYED);
}

/* Its index; `count` if it is absent. */
static uint32_t find_image(const struct image_facts *images, uint32_t count, struct bytes reference)
{
    uint32_t i = 0;

    while (i < count && !bytes_equal(images[i].reference, reference))
        i++;
    return i;
}

/* A tag keeps the digest of the last deploy, as `docker compose up` keeps the image that it has. A layout is local, so
 * it is always read again. */
static int resolve_images(struct kith *k, struct deploying *d, const struct stack_info *stack)
{
    const struct tree *services = tree_get(d->project.model, "services");
    struct image_facts *images = arena_array(&d->mem, d->services.count, sizeof(*images));
    struct buf why = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < d->services.count; i++) {
        struct bytes reference = d->services.specs[i].container.image;
        uint32_t known = find_image(stack->images, stack->images_n, reference);
        uint32_t at = find_image(images, count, reference);

        if (known == stack->images_n || args_has(&k->args, FLAG_PULL) ||
            tree_is(services->items[i], "pull_policy", "always") ||
            bytes_starts(reference, bytes_str("oci:")))
            images[at] = (struct image_facts){.reference = reference};
        else if (at == count)
            wire_copy(&d->mem, &image_facts_struct, &images[at], &stack->images[known]);
        count += at == count;
    }
    bool resolved = image_inspect(images, count, INSPECT_TIMEOUT_S, &d->mem, &why);

    kith_tell_report(&why);
    buf_deinit(&why);
    d->options.images = images;
    d->options.images_n = count;
    return resolved ? KITH_DONE : kith_failed(NOT_DEPLOYED);
}

static int prepare(struct kith *k, struct deploying *d)
{
    struct bytes name = bytes_str(d->project.name);
    int status;
    const struct stack_list *found =
        ask(k, WIRE_GET_STACKS, &(struct get_stacks){name}, WIRE_STACK_LIST, &status);

    if (!found || resolve_images(k, d, found->stacks_n ? found->stacks : &(struct stack_info){0}))
        return status ? status : KITH_FAILED;
    (void)compose_translate(&d->services, &d->c, &d->project, &d->options);
    if (compose_report(&d->c, NOT_DEPLOYED))
        return KITH_FAILED;
    for (const struct local_mount *m = d->services.local; m; m = m->next) {
        if (upload_mount(k, m->mount, m->path, m->owner))
            return KITH_FAILED;
    }
    upload_keep_seeds(k);
    struct bytes *inactive = arena_array(&d->mem, d->project.inactive->count, sizeof(*inactive));

    for (uint32_t i = 0; i < d->project.inactive->count; i++)
        inactive[i] = bytes_str(d->project.inactive->items[i]->key);
    d->deployment = (struct deployment){
        .stack = name,
        .origin = wire_text_make(&d->mem, bytes_str(compose_origin(&d->project, &d->mem)),
                                 DEPLOYMENT_ORIGIN_MAX),
        .adopt = d->project.named || args_has(&k->args, FLAG_ADOPT),
        .remove_orphans = args_has(&k->args, FLAG_REMOVE_ORPHANS),
        .inactive = inactive,
        .inactive_n = d->project.inactive->count,
        .bundles = d->services.bundles,
        .bundles_n = d->services.count,
        .images = d->options.images,
        .images_n = d->options.images_n};
    return KITH_DONE;
}

static bool fits_a_request(const struct get_plan *request)
{
    struct buf encoded = {0};

    wire_write(&encoded, &get_plan_struct, request);
    bool fits = encoded.len + 4096 <= FRAME_MAX_BYTES;

    buf_deinit(&encoded);
    return fits;
}

/* With -o json, a real deploy prints only its result. */
static int show_plan(struct kith *k, const struct deploying *d)
{
    struct get_plan request = {d->services.specs, d->services.count, d->deployment};
    const struct tree *note;
    int status;

    if (!fits_a_request(&request))
        return kith_failed("the stack's settings exceed %u MiB: split it", FRAME_MAX_BYTES >> 20);
    const struct deploy_plan *plan = ask(k, WIRE_GET_PLAN, &request, WIRE_DEPLOY_PLAN, &status);

    if (!plan)
        return status;
    if (!object_wanted(k) || args_has(&k->args, FLAG_DRY_RUN))
        (void)view_answer(&k->out, WIRE_DEPLOY_PLAN, plan, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    TREE_EACH (note, d->services.notes)
        kith_tell("note: %s", note->key);
    for (uint32_t i = 0; i < plan->steps_n; i++) {
        if (plan->steps[i].action == PLAN_ACTION_ORPHAN)
            kith_tell("warning: " BYTES_FMT
                      " is no longer in the file; --remove-orphans removes it",
                      BYTES_ARG(plan->steps[i].service));
    }
    return status;
}

static int commit(struct kith *k, const struct deploying *d)
{
    struct apply request = {.id = ask_fresh_id(),
                            .specs = d->services.specs,
                            .specs_n = d->services.count,
                            .deployment = &d->deployment};
    int status = ask_ack(k, &request.ack);

    if (status == KITH_DONE)
        status = upload_finish(k);
    if (status || !ask(k, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        return status;
    kith_tell("deploying the stack %s (command %s)", d->project.name, ulid_text(&request.id).s);
    if (args_has(&k->args, FLAG_DETACH))
        return KITH_DONE;
    return deploy_wait(k, d->deployment.stack, request.specs, request.specs_n);
}

int kith_deploy(struct kith *k)
{
    struct deploying d = {.c.mem = &d.mem};
    int status = load(k, &d);

    if (status == KITH_DONE)
        status = prepare(k, &d);
    if (status == KITH_DONE)
        status = show_plan(k, &d);
    if (status == KITH_DONE)
        status = docker_volumes_settle(k, d.services.specs, d.services.count);
    if (status == KITH_DONE && !args_has(&k->args, FLAG_DRY_RUN))
        status = commit(k, &d);
    arena_deinit(&d.mem);
    return status;
}
