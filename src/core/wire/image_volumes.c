#include "core/wire/image_volumes.h"

#include "core/wire/container_rules.h"

bool image_volumes_is_mount(const struct mount_spec *mount)
{
    return mount->kind == MOUNT_KIND_SLOT &&
           bytes_starts(mount->volume, bytes_str(IMAGE_VOLUMES_PREFIX));
}

bool image_volumes_add(struct container_spec *container, const struct mount_spec *mount,
                       struct arena *mem)
{
    struct buf why = {0};
    bool is_valid = container_rules_check_mount(mount, &why);

    buf_deinit(&why);
    if (!is_valid || container->mounts_n == CONTAINER_SPEC_MOUNTS_MAX_ITEMS)
        return false;
    struct mount_spec *mounts = arena_array(mem, container->mounts_n + 1, sizeof(*mounts));

    for (uint32_t i = 0; i < container->mounts_n; i++)
        mounts[i] = container->mounts[i];
    wire_copy(mem, &mount_spec_struct, &mounts[container->mounts_n++], mount);
    container->mounts = mounts;
    return true;
}

bool image_volumes_keep(struct container_spec *next, const struct container_spec *current,
                        struct arena *mem)
{
    bool added = false;

    for (uint32_t i = 0; i < current->mounts_n; i++) {
        const struct mount_spec *m = &current->mounts[i];

        if (image_volumes_is_mount(m) && !container_rules_is_mounted(next, m->target))
            added |= image_volumes_add(next, m, mem);
    }
    return added;
}
