/* The subcommands for stacks and Compose files. */
#include "cmd/kith/compose.h"
#include "cmd/kith/verbs.h"

static const struct verb verbs[] = {
    {"compose config", "", 0, 0, COMPOSE_FLAGS, "print a Compose project with everything resolved",
     "Merges the files, substitutes variables and expands short syntax, like `docker compose config`. The output contains\n"
     "the passwords of .env. It needs no cluster.\n",
     kith_compose_config},
    {"compose keys", "", 0, 0, 0, "list the Compose keys and what `kith deploy` does with each",
     NULL, kith_compose_keys},
};

const struct verb_table verbs_of_stacks = {verbs, sizeof(verbs) / sizeof(*verbs)};
