/* The subcommands for stacks and Compose files. */
#include "cmd/kith/deploy/compose.h"
#include "cmd/kith/deploy/stacks.h"
#include "cmd/kith/verbs.h"

static const struct verb verbs[] = {
    {"deploy", "", 0, 0,
     COMPOSE_FLAGS | F(DRY_RUN) | F(IGNORE) | F(PUBLISH) | F(ADOPT) | F(REMOVE_ORPHANS) | F(PULL) |
         F(BUILD) | F(NO_BUILD) | F(BUILDER) | F(DETACH) | F(IMPORT_VOLUMES) | F(CLONE_FROM) |
         F(EMPTY) | F(SYNC) | F(ACK) | F(WAIT),
     "deploy a Compose project as a stack",
     "Prints the plan, applies all of it or nothing, and waits until every service is healthy. If one\n"
     "fails, it prints the reason and the last log lines, and exits with 1. The default of --timeout is\n"
     "10m. It needs skopeo to resolve images. As in Docker Compose, --wait overrides --detach. Services\n"
     "with `build` are built with the local docker, podman or buildah, and pushed to the hosts.\n",
     "kith deploy -f compose.prod.yaml -p shop", kith_deploy},
    {"push", "IMAGE", 1, 1, F(STACK) | F(SERVICE) | F(AS) | F(BUILDER) | F(UNTAG),
     "send a local image to the cluster, without a registry",
     "IMAGE is an image of docker, podman or buildah, oci:PATH[:NAME], or docker-archive:PATH[:NAME]. Only\n"
     "missing layers are sent. Services that name the image get it with their next deploy or apply. With\n"
     "-p it belongs to that stack, with --service to that service, and otherwise to the whole cluster.\n",
     "kith push -p shop shop-web:latest", kith_push},
    {"stacks", "", 0, 0, 0, "list the stacks", NULL, "kith stacks", kith_stacks},
    {"ps", "[STACK]", 0, 1, COMPOSE_FLAGS,
     "list a stack's services with image, state, hosts and ports",
     "The default is the stack of the Compose project in the working directory.\n", "kith ps shop",
     kith_ps},
    {"down", "[STACK]", 0, 1, COMPOSE_FLAGS | F(VOLUMES) | F(WAIT),
     "stop and remove a stack's services",
     "Its volumes stay for the next deploy, unless --volumes is given. The default is the stack of the\n"
     "Compose project in the working directory. It always waits until the services are gone.\n",
     "kith down shop", kith_down},
    {"compose config", "", 0, 0, COMPOSE_FLAGS, "print a Compose project with everything resolved",
     "Merges the files, substitutes variables and expands short syntax, like `docker compose config`. The\n"
     "output contains the passwords of .env. It needs no cluster.\n",
     "kith compose config -f compose.prod.yaml", kith_compose_config},
    {"compose keys", "", 0, 0, 0, "list the Compose keys and what `kith deploy` does with each",
     NULL, "kith compose keys", kith_compose_keys},
};

const struct verb_table verbs_of_stacks = {verbs, sizeof(verbs) / sizeof(*verbs)};
