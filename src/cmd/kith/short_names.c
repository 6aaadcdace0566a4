#include "cmd/kith/short_names.h"

#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/stacks.h"
#include "core/wire/gen/volume.h"
#include "lib/base/name_syntax.h"
#include "lib/base/volume_names.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A host of an earlier release does not respond to get_stacks at all. */
#define REQUEST_MS 2000

static bool is_command_among(const struct kith *k, const char *verbs)
{
    size_t len = strlen(k->verb->name);

    for (const char *at = verbs; (at = strstr(at + 1, k->verb->name)) != NULL;) {
        if (at[-1] == ' ' && at[len] == ' ')
            return true;
    }
    return false;
}

/* For these commands, -p names a stack that need not exist, and no argument is a service. */
static bool is_about_stack(const struct kith *k)
{
    return (k->verb->flags & FLAG_BIT(FLAG_COMPOSE_FILE)) ||
           is_command_among(k, " volume create volume import import compose push ");
}

/* For these commands, -p without a service means all services of the stack. */
static bool takes_whole_stack(const struct kith *k)
{
    return is_command_among(k, " logs restore ") ||
           bytes_starts(bytes_str(k->verb->name), bytes_str("backups "));
}

/* Returns how many leading arguments are service names. */
static int count_names(const struct kith *k)
{
    if (!k->verb || !(k->verb->flags & FLAG_BIT(FLAG_STACK)) || is_about_stack(k) ||
        !k->args.words_n)
        return 0;
    return is_command_among(k, " logs restart rm start stop ") ? k->args.words_n : 1;
}

/* Returns SERVICE of SERVICE or SERVICE/SLOT. */
static struct bytes service_part(const char *word)
{
    return bytes_of(word, strcspn(word, "/"));
}

/* Returns the argument with the service's full name, or NULL if it does not name that service. */
typedef const char *name_expander(const struct stack_info *stack, const struct stack_service *s,
                                  const char *word, struct arena *mem);

static const char *expand_short_name(const struct stack_info *stack, const struct stack_service *s,
                                     const char *word, struct arena *mem)
{
    (void)stack;
    if (!bytes_equal(s->name, service_part(word)))
        return NULL;
    return arena_printf(mem, BYTES_FMT "%s", BYTES_ARG(s->service), word + s->name.len);
}

/* Returns NULL if the stack has no such service. */
static const char *expand_in_stack(const struct stack_info *stack, const char *word,
                                   struct arena *mem)
{
    const char *full = NULL;

    for (uint32_t i = 0; !full && i < stack->services_n; i++)
        full = expand_short_name(stack, &stack->services[i], word, mem);
    return full;
}

/* Returns N of PROJECT-SERVICE-N, which counts from 1, or 0 for any other word. */
static unsigned long parse_replica_number(const struct stack_info *stack,
                                          const struct stack_service *s, const char *word,
                                          struct arena *mem)
{
    struct bytes prefix = bytes_str(
        arena_printf(mem, BYTES_FMT "-" BYTES_FMT "-", BYTES_ARG(stack->name), BYTES_ARG(s->name)));

    if (!bytes_starts(bytes_str(word), prefix))
        return 0;
    const char *digits = word + prefix.len;

    return digits[strspn(digits, "0123456789")] ? 0 : strtoul(digits, NULL, 10);
}

static const char *expand_container_name(const struct stack_info *stack,
                                         const struct stack_service *s, const char *word,
                                         struct arena *mem)
{
    unsigned long number = parse_replica_number(stack, s, word, mem);

    if (number)
        return arena_printf(mem, BYTES_FMT "/%lu", BYTES_ARG(s->service), number - 1);
    for (uint32_t i = 0; i < s->aliases_n; i++) {
        if (bytes_equal_str(s->aliases[i], word))
            return arena_str(mem, s->service);
    }
    return NULL;
}

/* Returns NULL if the request fails. */
static const struct stack_list *list_stacks(struct kith *k, const char *name, int timeout_ms)
{
    if (strlen(name) > GET_STACKS_STACK_MAX)
        return NULL;
    struct conn_result res =
        cli_request_once(k, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(name)}, timeout_ms);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_STACK_LIST ? res.response : NULL;
}

/* A service that the caller has no permission to see is treated as absent. */
static bool is_full_name(struct kith *k, const char *word)
{
    struct get_services request = {.service = service_part(word)};

    if (request.service.len > GET_SERVICES_SERVICE_MAX)
        return false;
    struct conn_result res =
        cli_request_once(k, WIRE_GET_SERVICES, &request, cli_timeout_ms(k, CONN_TIMEOUT_MS));

    return res.result != KITH_CLIENT_OK || res.kind != WIRE_FAILED ||
           (((const struct failed *)res.response)->code != FAIL_CODE_NOT_FOUND &&
            ((const struct failed *)res.response)->code != FAIL_CODE_NOT_ALLOWED);
}

/* Logs outlive their service and its stack. */
static int resolve_log_names(struct kith *k, struct arena *mem)
{
    for (int i = 0; i < count_names(k); i++) {
        struct bytes name = service_part(k->args.words[i]);
        struct bytes full = stack_full_name(mem, bytes_str(k->args.text[FLAG_STACK]), name);

        k->args.words[i] =
            arena_printf(mem, BYTES_FMT "%s", BYTES_ARG(full), k->args.words[i] + name.len);
    }
    return KITH_DONE;
}

static int resolve_in_named_stack(struct kith *k, struct arena *mem)
{
    if (is_command_among(k, " logs ") &&
        (args_has(&k->args, FLAG_ALL) || args_has(&k->args, FLAG_SINCE)))
        return resolve_log_names(k, mem);
    int status;
    const struct stack_info *stack = stacks_require(k, k->args.text[FLAG_STACK], &status);

    for (int i = 0; stack && i < count_names(k); i++) {
        const char *full = expand_in_stack(stack, k->args.words[i], mem);

        if (!full)
            return kith_failed("the stack %s has no service %s: `kith ps %s` lists them",
                               k->args.text[FLAG_STACK], k->args.words[i],
                               k->args.text[FLAG_STACK]);
        k->args.words[i] = full;
    }
    return status;
}

/* The data directory of a stack's service is stored under a name with a suffix. */
static void resolve_directory(struct kith *k, struct arena *mem)
{
    const char *word = kith_word(k, 0);

    if (!word || !volume_directory_is_current(bytes_str(word)) ||
        strncmp(k->verb->name, "volume ", strlen("volume ")) != 0 || is_about_stack(k))
        return;
    struct conn_result res =
        cli_request_once(k, WIRE_GET_VOLUMES, &(struct get_volumes){0}, REQUEST_MS);
    const struct volume_list *all =
        !res.result && res.kind == WIRE_VOLUME_LIST ? res.response : NULL;

    for (uint32_t i = 0; all && i < all->volumes_n; i++) {
        const struct volume_info *v = &all->volumes[i];

        if (bytes_equal_str(v->name, word)) {
            k->args.words[0] = word;
            return;
        }
        if (volume_is_directory(v->name) && v->services_n &&
            bytes_equal(v->services[0], service_part(word)))
            k->args.words[0] = arena_str(mem, v->name);
    }
}

static int resolve_services(struct kith *k, struct arena *mem)
{
    bool mutates =
        count_names(k) &&
        is_command_among(k, " exec move restart restore rm rollback run scale start stop ");

    if (!count_names(k) && args_has(&k->args, FLAG_STACK) && !is_about_stack(k) &&
        !takes_whole_stack(k))
        return kith_usage(k,
                          "-p needs the name of a service; `kith ps` and `kith down` take a stack");
    if (!count_names(k))
        return KITH_DONE;
    if (args_has(&k->args, FLAG_STACK))
        return resolve_in_named_stack(k, mem);
    struct stack_choice choice = stacks_choose(k, mem);
    const struct stack_list *found = choice.name ? list_stacks(k, choice.name, REQUEST_MS) : NULL;

    if (!found || !found->stacks_n || !stacks_is_chosen(choice, found->stacks))
        return KITH_DONE;
    for (int i = 0; i < count_names(k); i++) {
        const char *word = k->args.words[i], *full = expand_in_stack(found->stacks, word, mem);

        if (full && !is_full_name(k, word))
            k->args.words[i] = full;
        else if (full && mutates)
            return kith_failed("%s could mean %s or the service outside the stack: write %s, or "
                               "run this in another directory",
                               word, full, full);
    }
    return KITH_DONE;
}

/* Returns whether any service matches. *ret is its full name, or NULL after a hint that several do. */
static bool find_match(struct kith *k, const struct stack_list *all, name_expander *expand,
                       const char *word, const char **ret)
{
    *ret = NULL;
    for (uint32_t i = 0; i < all->stacks_n; i++) {
        const struct stack_info *stack = &all->stacks[i];

        for (uint32_t n = 0; n < stack->services_n; n++) {
            const char *full = expand(stack, &stack->services[n], word, &k->mem);

            if (full && *ret) {
                kith_progress("%s could mean %s or %s: use a full name%s", word, *ret, full,
                              expand == expand_short_name ? ", or -p STACK" : "");
                *ret = NULL;
                return true;
            }
            *ret = full ? full : *ret;
        }
    }
    return *ret != NULL;
}

/* `kith exec` cannot be retried, because it has read its input by then. */
static void resolve_container(struct kith *k, struct arena *mem)
{
    const char *word = kith_word(k, 0), *full = NULL, *other;

    if (strchr(word, '/') || is_full_name(k, word))
        return;
    /* In the directory of one stack, an alias must not lead into another. */
    const char *stack = stacks_choose(k, mem).name;
    const struct stack_list *all = list_stacks(k, stack ? stack : "", REQUEST_MS);

    if (!all || !find_match(k, all, expand_container_name, word, &full) || !full)
        return;
    /* An alias must not capture the short name of another service. */
    if (!find_match(k, all, expand_short_name, word, &other) || (other && strcmp(other, full) == 0))
        k->args.words[0] = arena_str(mem, bytes_str(full));
}

int short_names_resolve(struct kith *k, struct arena *mem)
{
    resolve_directory(k, mem);
    const char *word = kith_word(k, 0);
    int status = resolve_services(k, mem);

    if (status == KITH_DONE && count_names(k) && is_command_among(k, " exec ") &&
        word == kith_word(k, 0))
        resolve_container(k, mem);
    return status;
}

static bool is_stack(const struct stack_list *all, const char *word)
{
    for (uint32_t i = 0; i < all->stacks_n; i++) {
        if (bytes_equal_str(all->stacks[i].name, word))
            return true;
    }
    return false;
}

/* Returns the argument to use instead of `word`, or NULL. */
static const char *find_replacement(struct kith *k, const struct stack_list *all, const char *word)
{
    const char *full;
    bool is_short_name = find_match(k, all, expand_short_name, word, &full);

    if (full)
        return full;
    if (is_command_among(k, " logs ") && k->args.words_n == 1 && is_stack(all, word))
        return arena_printf(&k->mem, "--stack=%s", word);
    if (is_command_among(k, " rollback ") && is_stack(all, word))
        kith_progress("%s is a stack: use `kith release rollback -p %s`", word, word);
    if (!is_short_name && is_command_among(k, " logs "))
        (void)find_match(k, all, expand_container_name, word, &full);
    return full;
}

void short_names_retry(struct kith *k)
{
    const struct stack_list *all =
        count_names(k) && !k->conn.change_accepted ? list_stacks(k, "", REQUEST_MS) : NULL;
    bool replaced = false;

    for (int i = 0; all && i < count_names(k); i++) {
        const char *word = k->args.words[i], *full = find_replacement(k, all, word);

        if (!full || is_full_name(k, word))
            continue;
        if (is_command_among(
                k, " rm ")) { /* a repeated `kith service rm db` must not reach into a stack */
            kith_progress("to remove a stack's service, use its full name %s, or -p STACK", full);
            return;
        }
        for (char **arg = k->argv; *arg; arg++) {
            replaced |= *arg == word;
            *arg = *arg == word ? (char *)(uintptr_t)full : *arg;
        }
    }
    if (!replaced)
        return;
    cli_disconnect(k);
    execv("/proc/self/exe", k->argv);
}
