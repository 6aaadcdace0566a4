#ifndef KITH_CMD_KITH_COMPOSE_H
#define KITH_CMD_KITH_COMPOSE_H
/* The Compose project that the command line names, by -f, -p, --env-file and --profile. */
#include "cmd/kith/kith.h"
#include "compose/translate.h"

#define COMPOSE_FLAGS                                                                              \
    (FLAG_BIT(FLAG_COMPOSE_FILE) | FLAG_BIT(FLAG_STACK) | FLAG_BIT(FLAG_ENV_FILE) |                \
     FLAG_BIT(FLAG_PROFILE))

/* With this process's files, environment and working directory. */
struct compose_options compose_options_of(const struct kith *k, struct arena *mem);
/* By --ignore and --publish. */
struct translate_options compose_translate_options_of(const struct kith *k);

/* For struct compose_resolver; `k` is the struct kith. */
bool compose_inspect(void *k, struct image_facts *images, uint32_t count, struct arena *mem,
                     struct buf *why);

/* Prints the warnings and errors that the context has collected, and empties it. KITH_FAILED if there were errors:
 * `consequence` is then the last line. */
int compose_report(struct compose_context *c, const char *consequence);

int kith_compose_config(struct kith *k);
int kith_compose_keys(struct kith *k);

#endif
