/* `kith images push`: send a local image to the cluster. */
#include "client/deploy/pushing.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/object.h"
#include "core/wire/image_reference.h"
#include "formats/view/view_yaml.h"

static struct bytes text_flag(const struct kith *k, enum flag_id id)
{
    return bytes_str(k->args.text[id] ? k->args.text[id] : "");
}

static int make_reference(struct kith *k, const char *name, struct bytes *ret, struct arena *mem)
{
    *ret = image_reference_for_push(
        image_reference_owner_for(text_flag(k, FLAG_STACK), text_flag(k, FLAG_SERVICE)),
        bytes_str(name ? name : ""), mem);
    if (ret->len)
        return KITH_DONE;
    return kith_usage(
        k,
        "cannot push under the name \"%s\": with --as, give NAME or NAME:TAG without a digest, of at most %u characters with its owner",
        name ? name : "", IMAGE_REFERENCE_TAG_MAX);
}

static int remove_tag(struct kith *k, struct arena *mem)
{
    struct untag_image request;
    int status = make_reference(k, kith_word(k, 0), &request.reference, mem);

    if (status == KITH_DONE && cli_request(k, WIRE_UNTAG_IMAGE, &request, WIRE_DONE, &status))
        kith_progress("removed the tag " BYTES_FMT, BYTES_ARG(request.reference));
    return status;
}

static int show_pushed(struct kith *k, struct bytes reference, struct bytes digest,
                       uint64_t sent_bytes)
{
    if (object_is_requested(k))
        object_show(k, json_pack("{s:o, s:o, s:I}", "image", view_json_text(reference), "digest",
                                 view_json_text(digest), "sent_bytes", (json_int_t)sent_bytes));
    else
        buf_printf(&k->out, BYTES_FMT "@" BYTES_FMT "\n", BYTES_ARG(reference), BYTES_ARG(digest));
    return kith_print(k);
}

static int push_image(struct kith *k, struct image_work *w)
{
    const char *source = kith_word(k, 0);
    struct get_pushed request = {.stack = text_flag(k, FLAG_STACK),
                                 .service = text_flag(k, FLAG_SERVICE)};
    enum builder_kind builder;
    struct pushed_images hosts;
    struct image_local image;
    struct bytes reference;
    uint64_t sent_bytes;
    int status = pushing_parse_builder(k->args.text[FLAG_BUILDER], &builder);

    if (status != KITH_DONE)
        return status;
    status = pushing_lookup(&k->conn, &request, &hosts, &w->mem);
    if (status != KITH_DONE && !request.stack.len && !request.service.len)
        kith_progress(
            "This was a push for the whole cluster. For your own services, use -p STACK or --service SERVICE.");
    if (status != KITH_DONE)
        return status;
    if (!(image_local_is_file(source)
              ? image_local_open_file(&image, w, source, arena_str(&w->mem, hosts.architecture))
              : image_local_open(&image, w, source, builder)))
        return kith_failed("%s", buf_cstr(&w->why));
    status =
        make_reference(k, args_has(&k->args, FLAG_AS) ? k->args.text[FLAG_AS] : image.files.name,
                       &reference, &w->mem);
    if (status == KITH_DONE)
        status = pushing_send(&k->conn, w, &image, reference, &sent_bytes);
    if (status != KITH_DONE)
        return status;
    pushing_note_architectures(&hosts, source, image.files.description.architecture);
    return show_pushed(k, reference, image.files.description.facts.digest, sent_bytes);
}

int kith_push(struct kith *k)
{
    struct image_work w = {.interrupt_message =
                               "\nkith: interrupted. Run the command again to resume the push\n"};

    if (args_has(&k->args, FLAG_STACK) && args_has(&k->args, FLAG_SERVICE))
        return kith_usage(
            k, "give -p or --service, not both: the services of a stack share its images");
    if ((args_has(&k->args, FLAG_STACK) || args_has(&k->args, FLAG_SERVICE)) &&
        !text_flag(k, FLAG_STACK).len && !text_flag(k, FLAG_SERVICE).len)
        return kith_usage(k, "the name of the stack or service is empty");
    int status = args_has(&k->args, FLAG_UNTAG) ? remove_tag(k, &w.mem) : push_image(k, &w);

    image_work_deinit(&w);
    return status;
}
