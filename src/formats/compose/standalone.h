#ifndef KITH_COMPOSE_STANDALONE_H
#define KITH_COMPOSE_STANDALONE_H
/*
 * A project that consists of a single Compose file, as a daemon gets it from a client. Loading and translating it read
 * no local file and no environment variable. Any reference to a local file is an error, even an optional one:
 * `env_file`, `label_file`, `extends.file`, `include`, `file` of a secret or config, a relative mount, an `oci:` image.
 */
#include "formats/compose/project.h"

/* Lower than the limits of `kith deploy`, because the project is loaded in the daemon's memory. */
#define STANDALONE_MAX_NODES      100000u
#define STANDALONE_MAX_TEXT_BYTES (8u << 20)

struct standalone_file {
    struct bytes text;
    const char *name;             /* NULL: the file must set `name` */
    const char *const *variables; /* NAME=VALUE, ended by NULL */
    struct compose_list profiles;
};

/* As compose_load(). It sets the limits of *c. */
bool compose_load_standalone(struct compose_project *ret, struct compose_context *c,
                             const struct standalone_file *file);

/* Its steps before and after compose_load(). */
struct compose_options compose_prepare_standalone(struct compose_context *c,
                                                  const struct standalone_file *file);
bool compose_check_standalone(const struct compose_project *project, struct compose_context *c);
/* Only sets the limits. */
void compose_limit_for_daemon(struct compose_context *c);

#endif
