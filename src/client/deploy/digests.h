#ifndef KITH_DEPLOY_DIGESTS_H
#define KITH_DEPLOY_DIGESTS_H
/* Resolves tags to digests before a version is applied, so that all its replicas run the same image. */
#include "client/connection/connection.h"
#include "core/wire/gen/stack.h"
#include "formats/spec/batch_file.h"

struct digests_context {
    struct connection *conn;
    struct bytes stack;
};

/* The callback for struct compose_resolver; `arg` is a struct digests_context. The hosts resolve the images that
 * this machine cannot read. */
bool digests_resolve(void *arg, struct image_metadata *images, uint32_t count, struct arena *mem,
                     struct buf *why);

/*
 * Gives each container of a service file the pushed image that it names, else the digest that its service has for the
 * same image, else the registry's. `pull` ignores the service's digest. If no host can read a tag, it prints a warning,
 * and each host resolves the tag when it pulls. It also applies image_defaults.h. New data is allocated in mem.
 *
 * Outside a stack, the behaviour of earlier releases remains: only the hosts read the registry, a service that runs an
 * unpinned tag is not restarted to pin it, and a layout is not pinned.
 */
void digests_pin(struct connection *conn, struct service_file *file, bool pull, struct arena *mem);
/* The same for file->services, which become the specifications of their steps. */
void digests_pin_batch(struct connection *conn, struct batch_file *file, struct arena *mem);

#endif
