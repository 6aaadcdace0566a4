#ifndef KITH_CMD_KITH_STACKS_H
#define KITH_CMD_KITH_STACKS_H
/* Selects a command's Compose project and stack from -f, -p, --env-file and --profile. */
#include "client/deploy/deploy_wait.h"
#include "client/deploy/local_project.h"
#include "cmd/kith/kith.h"

#define COMPOSE_FLAGS                                                                              \
    (FLAG_BIT(FLAG_COMPOSE_FILE) | FLAG_BIT(FLAG_STACK) | FLAG_BIT(FLAG_ENV_FILE) |                \
     FLAG_BIT(FLAG_PROFILE))

/* Returns the options from these flags, with this process's files, environment and working directory. */
struct compose_options compose_options_of(const struct kith *k, struct arena *mem);
/* Returns the options from --ignore and --publish. */
struct translate_options compose_translate_options_of(const struct kith *k);

struct stack_choice {
    const char *name;   /* NULL: the command names no stack */
    const char *origin; /* set if the name was only derived from the project's directory */
};

/* Selects the stack by -p, or by the Compose project of -f or of the working directory. Prints nothing. The result
 * is allocated in `mem`. */
struct stack_choice stacks_choose(const struct kith *k, struct arena *mem);
/* True if `stack` is the chosen one, and not that of another project with the same directory name. */
bool stacks_is_chosen(struct stack_choice choice, const struct stack_info *stack);
/* The same as an exit status, with an error message. */
int stacks_check_origin(struct stack_choice choice, const struct stack_info *stack);
/* Fetches the stack `name` into k->mem; if `name` is NULL, stacks_choose() selects it. On failure, prints the error,
 * sets *ret_status and returns NULL. */
const struct stack_info *stacks_require(struct kith *k, const char *name, int *ret_status);

/* Appends the table, or array, of a stack's services to k->out. */
void stacks_show_services(struct kith *k, const struct stack_info *stack);
/* Follows a deploy or rollback to its end, and prints the result. Resets k->mem. */
int stacks_await_release(struct kith *k, struct deploy_watch watch);

/* Returns true, with an exit status, if the command has run on a host through ssh, or cannot run. */
bool stacks_run_beside_docker(struct kith *k, int *ret_status);

int kith_import_docker(struct kith *k);
int kith_deploy(struct kith *k);
int kith_redeploy(struct kith *k);
int kith_env_set(struct kith *k);
int kith_env_import(struct kith *k);
int kith_env_copy(struct kith *k);
int kith_env_list(struct kith *k);
int kith_env_rm(struct kith *k);
int kith_auto_update(struct kith *k);
int kith_releases(struct kith *k);
int kith_release_show(struct kith *k);
int kith_release_rollback(struct kith *k);
int kith_release_cancel(struct kith *k);
int kith_push(struct kith *k);

#endif
