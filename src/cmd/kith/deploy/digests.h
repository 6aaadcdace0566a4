#ifndef KITH_CMD_KITH_DIGESTS_H
#define KITH_CMD_KITH_DIGESTS_H
/* Resolves tags to digests before a version is applied, so that all its replicas run the same image. */
#include "cmd/kith/kith.h"
#include "spec/service_file.h"
#include "wire/gen/stack.h"

struct digests_for {
    struct kith *kith;
    struct bytes stack;
};

/* For struct compose_resolver, with a struct digests_for. The hosts are asked for what this machine cannot read. */
bool digests_resolve(void *arg, struct image_facts *images, uint32_t count, struct arena *mem,
                     struct buf *why);

/*
 * Gives each container of a service file the pushed image that it names, else the digest that its service has for the
 * same image, or else the registry's.
 * If no host can read the tag, it warns, and each host resolves the tag when it pulls. New data are in mem.
 *
 * Outside a stack, what earlier releases did still holds: only the hosts read the registry, a service that runs an
 * unpinned tag is not restarted to pin it, and a layout is not pinned.
 */
void digests_pin(struct kith *k, struct service_file *file, struct arena *mem);

#endif
