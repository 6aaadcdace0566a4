#ifndef KITH_CMD_KITH_DIGESTS_H
#define KITH_CMD_KITH_DIGESTS_H
/* Pins the images of service files, as `kith deploy` does for Compose files. Services outside a stack keep their tags,
 * because a digest would restart those that an earlier release has applied. */
#include "cmd/kith/kith.h"
#include "spec/service_file.h"

/* Gives each container of a stack the digest that its service has for the same image, or else the registry's. If the
 * registry cannot be reached from here, it warns, and each host resolves the tag. New data lie in mem. */
void digests_pin(struct kith *k, struct service_file *file, struct arena *mem);

#endif
