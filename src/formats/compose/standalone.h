#ifndef KITH_COMPOSE_STANDALONE_H
#define KITH_COMPOSE_STANDALONE_H
/*
 * A project that is one text, as a daemon gets it from a client. Loading and translating it read no file and no
 * variable of the process. Whatever names a local file is an error, even if it is optional: `env_file`, `label_file`,
 * `extends.file`, `include`, `file` of a secret or config, a relative mount, an `oci:` image.
 */
#include "formats/compose/project.h"

/* Lower than those for `kith deploy`, because the memory is a host's. */
#define STANDALONE_MAX_NODES      100000u
#define STANDALONE_MAX_TEXT_BYTES (8u << 20)

struct standalone_file {
    struct bytes text;
    const char *name;             /* NULL: the file has to have one */
    const char *const *variables; /* NAME=VALUE, ended by NULL */
    struct compose_list profiles;
};

/* As compose_load(). It sets the limits of *c. */
bool compose_load_standalone(struct compose_project *ret, struct compose_context *c,
                             const struct standalone_file *file);

#endif
