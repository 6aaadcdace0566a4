#include "formats/compose/image_defaults.h"

#include "core/wire/container_rules.h"
#include "core/wire/image_reference.h"
#include "core/wire/image_volumes.h"
#include "core/wire/mount_traits.h"
#include "formats/compose/bind_sources.h"
#include "formats/spec/signals.h"

#include <signal.h>

/* Only the image shows whether the current signal came from it, or from a key that the file no longer has. */
static bool may_have_image_signal(const struct applied_service *s)
{
    return !s->explicit_keys.stop_signal && s->current &&
           !image_reference_is_layout(s->current->container.image) && s->current->stop.signal &&
           s->current->stop.signal != SIGTERM;
}

bool image_defaults_need_image(const struct applied_service *s)
{
    return !s->current || may_have_image_signal(s) ||
           !bytes_equal(s->current->container.digest, s->spec->container.digest);
}

void image_defaults_note_unread(const struct applied_service *s)
{
    buf_printf(s->notes,
               "note: the image of " BYTES_FMT
               " could not be read, so its StopSignal and VOLUME do not apply\n",
               BYTES_ARG(s->spec->name));
}

static void apply_stop_signal(const struct applied_service *s)
{
    if (!s->image && may_have_image_signal(s)) {
        s->spec->stop.signal = s->current->stop.signal;
        buf_printf(s->notes,
                   "note: " BYTES_FMT " keeps its stop signal, because its image was not read; "
                   "`stop.signal` changes it\n",
                   BYTES_ARG(s->spec->name));
    }
    if (!s->image || !s->image->stop_signal.len || s->explicit_keys.stop_signal)
        return;
    uint8_t number = signals_parse(s->image->stop_signal);

    if (number && (s->is_new || may_have_image_signal(s)))
        s->spec->stop.signal = number;
    else if (number != SIGTERM)
        buf_printf(s->notes,
                   "warning: " BYTES_FMT
                   " is stopped with TERM, but its image expects another signal: add "
                   "`stop: {signal: " BYTES_FMT "}`\n",
                   BYTES_ARG(s->spec->name), BYTES_ARG(s->image->stop_signal));
}

/* The name tells such a mount from those of the file, so it must never change. */
static struct mount_spec make_mount(struct bytes path, struct arena *mem)
{
    while (path.len > 1 && path.data[path.len - 1] == '/')
        path.len--;
    const char *name =
        arena_printf(mem, IMAGE_VOLUMES_PREFIX "%s", bind_sources_name(mem, arena_str(mem, path)));

    return (struct mount_spec){
        .kind = MOUNT_KIND_SLOT, .target = arena_bytes(mem, path), .volume = bytes_str(name)};
}

static void keep_volumes(const struct applied_service *s, struct arena *mem)
{
    (void)image_volumes_keep(&s->spec->container, &s->current->container, mem);
    for (uint32_t i = 0; i < s->current->container.mounts_n; i++) {
        const struct mount_spec *m = &s->current->container.mounts[i];
        const struct mount_spec *next = mount_find(s->spec, m->target);

        if (image_volumes_is_mount(m) && !(next && bytes_equal(next->volume, m->volume)))
            buf_printf(s->notes,
                       "warning: " BYTES_FMT " stops using its data in " BYTES_FMT
                       "; they stay in its data directory\n",
                       BYTES_ARG(s->spec->name), BYTES_ARG(m->target));
    }
}

static void add_volumes(const struct applied_service *s, struct arena *mem)
{
    /* A job should run on any host, and standby copies restrict services that have a data directory. */
    bool may_add = s->is_new && s->spec->job.kind == JOB_KIND_NONE && !s->spec->copies;

    for (uint32_t i = 0; s->image && i < s->image->volumes_n; i++) {
        struct bytes path = s->image->volumes[i];

        if (container_rules_is_mounted(&s->spec->container, path))
            continue;
        struct mount_spec mount = make_mount(path, mem);

        if (!may_add || !image_volumes_add(&s->spec->container, &mount, mem))
            buf_printf(s->notes,
                       "warning: no mount of " BYTES_FMT
                       " covers a VOLUME of its image, so data there is lost "
                       "with the container: add `volumes: [{data: " BYTES_FMT "}]`\n",
                       BYTES_ARG(s->spec->name), BYTES_ARG(path));
        else if (!s->explicit_keys.data)
            buf_printf(s->notes,
                       "note: " BYTES_FMT " cannot fail over: it keeps the VOLUME " BYTES_FMT
                       " on its host; if the data may be lost, add `data: cache`\n",
                       BYTES_ARG(s->spec->name), BYTES_ARG(path));
    }
}

void image_defaults_apply(const struct applied_service *s, struct arena *mem)
{
    uint32_t explicit_mounts_n = s->spec->container.mounts_n;

    apply_stop_signal(s);
    if (s->current)
        keep_volumes(s, mem);
    add_volumes(s, mem);
    if (s->spec->container.mounts_n > explicit_mounts_n &&
        (!s->explicit_keys.data || s->spec->copies))
        s->spec->data = DATA_KIND_PERSISTENT;
}
