/* `kith images` and its subcommands. */
#include "cmd/kith/access/secrets.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/verbs.h"
#include "core/wire/gen/image.h"
#include "core/wire/registry_login.h"
#include "lib/base/name_syntax.h"

#include <string.h>

#define PRUNE_TIMEOUT_MS 60000
#define PRUNE_REPEAT     (10 * KITH_SEC)

static int cmd_images(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_IMAGES, &(struct get_images){0}, WIRE_IMAGE_LIST,
                            VIEW_LIST);
}

static int count_unused(struct kith *k, uint32_t *ret)
{
    int status;
    const struct image_list *all =
        cli_request(k, WIRE_GET_IMAGES, &(struct get_images){0}, WIRE_IMAGE_LIST, &status);

    *ret = 0;
    for (uint32_t i = 0; all && i < all->images_n; i++)
        *ret += !all->images[i].referenced;
    return all ? KITH_DONE : status;
}

static int cmd_images_prune(struct kith *k)
{
    kith_time until_us = clock_now_us() + cli_timeout_ms(k, PRUNE_TIMEOUT_MS) * KITH_MS;
    kith_time sweep_us = 0;
    uint32_t before, left = 0;
    int status = count_unused(k, &before);

    while (!status) {
        /* A sweep skips images that are locked, or that arrive after it, so it is repeated. */
        if (clock_now_us() >= sweep_us) {
            if (!cli_request(k, WIRE_PRUNE_IMAGES, &(struct prune_images){0}, WIRE_DONE, &status))
                return status;
            sweep_us = clock_now_us() + PRUNE_REPEAT;
        }
        status = count_unused(k, &left);
        if (!left || clock_now_us() >= until_us)
            break;
        connection_pause();
    }
    if (status)
        return status;
    if (left)
        return kith_failed(
            "%u unused images are left: a container may still run one; see `kith images`", left);
    kith_progress("removed %u unused image%s", before, before == 1 ? "" : "s");
    return KITH_DONE;
}

static int cmd_images_login(struct kith *k)
{
    struct bytes registry = registry_login_normalize(bytes_str(kith_word(k, 0)), &k->mem);
    const char *user = kith_word(k, 1), *prefix = kith_word(k, 2);
    struct bytes name =
        registry_login_secret_name(bytes_str(prefix ? prefix : ""), registry, &k->mem);

    if (!label_is_valid(name))
        return kith_usage(k, "REGISTRY is a host such as ghcr.io, and PREFIX the beginning of a "
                             "service's name, of up to 21 letters");
    if (!*user || strpbrk(user, ":\n"))
        return kith_usage(k,
                          "USER cannot contain a colon. The password is read from standard input");
    return secrets_set_password(
        k, name, arena_printf(&k->mem, BYTES_FMT "\n%s:", BYTES_ARG(registry), user));
}

static const struct verb verbs[] = {
    {"images prune", "", 0, 0, 0, "remove unused images from all hosts",
     "Keeps the images that `kith images` shows as KEPT, and those that a container runs. Waits until the\n"
     "hosts are done.\n",
     "kith images prune", cmd_images_prune},
    {"images login", "REGISTRY USER [PREFIX]", 2, 3, 0, "store a login for a container registry",
     "The password or token is read from standard input; at a terminal it is asked for. It is stored as\n"
     "the secret registry-HOST, and used from the next deploy on. With PREFIX the secret is\n"
     "PREFIX-registry-HOST, and only for the stack or the services whose names begin with PREFIX. `kith\n"
     "secret rm` removes it.\n",
     "kith images login registry.example.com ada", cmd_images_login},
    {"images", "", 0, 0, 0, "list the images in the cluster",
     "SIZE counts layers that are shared with other images too. KEPT: one of the last five versions of a\n"
     "service names it, or a pushed tag that is not superseded. Hosts remove other images when they need space.\n",
     "kith images", cmd_images},
};

const struct verb_table verbs_of_images = {verbs, sizeof(verbs) / sizeof(*verbs)};
