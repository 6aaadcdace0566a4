#ifndef KITH_CMD_KITH_COMPOSE_H
#define KITH_CMD_KITH_COMPOSE_H
/* The Compose project that the command line names, by -f, -p, --env-file and --profile. */
#include "cmd/kith/kith.h"
#include "deploy/local_project.h"

#define COMPOSE_FLAGS                                                                              \
    (FLAG_BIT(FLAG_COMPOSE_FILE) | FLAG_BIT(FLAG_STACK) | FLAG_BIT(FLAG_ENV_FILE) |                \
     FLAG_BIT(FLAG_PROFILE))

/* With this process's files, environment and working directory. */
struct compose_options compose_options_of(const struct kith *k, struct arena *mem);
/* By --ignore and --publish. */
struct translate_options compose_translate_options_of(const struct kith *k);

int kith_compose_config(struct kith *k);
int kith_compose_keys(struct kith *k);

#endif
