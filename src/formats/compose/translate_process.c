/* The container's process: environment, arguments, health check and stop signal. Values that may be secret go into
 * the bundle, which is stored encrypted. In the specification, SEALED_* placeholders stand for its command lines. */
#include "formats/compose/translation.h"

#include "formats/spec/signals.h"
#include "lib/base/name_syntax.h"

#include <stdlib.h>
#include <string.h>

/* Docker's defaults. */
#define CHECK_INTERVAL_MS 30000u
#define CHECK_TIMEOUT_MS  30000u
#define CHECK_RETRIES     3u
/* For updates and failovers. A first start has Docker's timing (core/control/services/check_timing.h). */
#define CHECK_START_MS 500u
/* Docker waits for a hook without limit, which would block a drain. */
#define PRE_STOP_MIN_MS 30000u

static int compare_entries(const void *a, const void *b)
{
    return bytes_compare(((const struct bundle_entry *)a)->name,
                         ((const struct bundle_entry *)b)->name);
}

static void translate_environment(struct translation *t)
{
    const struct tree *all = tree_get(t->service, "environment"), *item;
    struct bundle_entry *env = arena_array(t->mem, tree_count(all), sizeof(*env));

    TREE_EACH (item, all) {
        if (item->kind == TREE_NULL) /* listed without a value, and unset where the deploy runs */
            continue;
        if (strchr(item->key, '=') || strlen(item->key) > BUNDLE_ENTRY_NAME_MAX ||
            strlen(item->text) > BUNDLE_ENTRY_VALUE_MAX)
            compose_error(t->c, item->key_at,
                          "a variable has a name of at most %d bytes without `=`, and a value of "
                          "at most %d KiB",
                          BUNDLE_ENTRY_NAME_MAX, BUNDLE_ENTRY_VALUE_MAX / 1024);
        else
            env[t->bundle->env_n++] =
                (struct bundle_entry){bytes_str(item->key), bytes_str(item->text)};
    }
    if (t->bundle->env_n > BUNDLE_ENV_MAX_ITEMS)
        compose_error(t->c, t->service->key_at, "a service has at most %d variables",
                      BUNDLE_ENV_MAX_ITEMS);
    if (t->bundle->env_n)
        qsort(env, t->bundle->env_n, sizeof(*env), compare_entries);
    t->bundle->env = env;
}

/* An entrypoint replaces the image's entrypoint and command. A command replaces only the image's command. */
static void translate_arguments(struct translation *t)
{
    const struct tree *entrypoint = tree_get(t->service, "entrypoint");
    struct bytes *argv = arena_array(t->mem, 2, sizeof(*argv));
    struct bundle *b = t->bundle;

    b->entrypoint = translation_texts(t->mem, entrypoint, &b->entrypoint_n);
    b->command = translation_texts(t->mem, tree_get(t->service, "command"), &b->command_n);
    if (b->entrypoint_n == 1 && !b->entrypoint[0].len)
        b->entrypoint_n = 0;
    if (b->entrypoint_n)
        argv[t->spec->argv_n++] = bytes_str(SEALED_ENTRYPOINT);
    if (b->command_n)
        argv[t->spec->argv_n++] = bytes_str(SEALED_COMMAND);
    if (entrypoint && !t->spec->argv_n)
        compose_error(t->c, entrypoint->key_at, "an empty entrypoint needs a command");
    t->spec->argv = argv;
    t->spec->container.use_entrypoint = !entrypoint && b->command_n;
}

/* Builds a health check's argv from `test`, which starts with CMD, CMD-SHELL or NONE. Returns the number of
 * arguments. */
static uint32_t build_check_argv(struct arena *mem, const struct bytes *test, uint32_t test_n,
                                 struct bytes **ret)
{
    uint32_t n = 0;

    *ret = arena_array(mem, test_n + 1, sizeof(**ret));
    if (test_n < 2 || bytes_equal_str(test[0], "NONE"))
        return 0;
    if (bytes_equal_str(test[0], "CMD-SHELL")) {
        (*ret)[n++] = bytes_str("/bin/sh");
        (*ret)[n++] = bytes_str("-c");
    }
    for (uint32_t i = 1; i < test_n; i++)
        (*ret)[n++] = test[i];
    return n;
}

static uint32_t first_nonzero(uint32_t file, uint32_t image, uint32_t otherwise)
{
    return file ? file : image ? image : otherwise;
}

static void translate_check_times(const struct tree *health, const struct image_metadata *image,
                                  struct check_spec *check)
{
    int64_t retries = tree_int(health, "retries", 0);
    uint32_t start_every_ms = first_nonzero(translation_ms(health, "start_interval", 0),
                                            image->start_interval_ms, UINT32_MAX);

    check->interval_ms =
        first_nonzero(translation_ms(health, "interval", 0), image->interval_ms, CHECK_INTERVAL_MS);
    check->timeout_ms =
        first_nonzero(translation_ms(health, "timeout", 0), image->timeout_ms, CHECK_TIMEOUT_MS);
    check->start_period_ms =
        first_nonzero(translation_ms(health, "start_period", 0), image->start_period_ms, 0);
    check->failure_threshold = first_nonzero(retries < 0            ? 0
                                             : retries > UINT16_MAX ? UINT16_MAX
                                                                    : (uint32_t)retries,
                                             image->retries, CHECK_RETRIES);
    check->start_interval_ms =
        check->interval_ms < CHECK_START_MS ? check->interval_ms : CHECK_START_MS;
    if (start_every_ms < check->start_interval_ms)
        check->start_interval_ms = start_every_ms;
}

/* Each setting of the file overrides that of the image. */
static void translate_healthcheck(struct translation *t)
{
    static const struct image_metadata no_image;
    const struct image_metadata *image = t->image ? t->image : &no_image;
    const struct tree *health = tree_get(t->service, "healthcheck");
    const struct tree *extension = tree_get(t->service, "x-kith");
    struct check_spec *check = &t->spec->check;
    uint32_t test_n;
    const struct bytes *test = translation_texts(t->mem, tree_get(health, "test"), &test_n);
    struct bytes *argv;
    uint32_t argv_n = test_n ? build_check_argv(t->mem, test, test_n, &argv)
                             : build_check_argv(t->mem, image->test, image->test_n, &argv);

    if (!argv_n || tree_is_true(health, "disable"))
        return;
    if (tree_get(extension, "check") || tree_get(extension, "readiness")) {
        translation_note(t, "the check under x-kith replaces its healthcheck");
        return;
    }
    if (test_n) { /* seal the command: it often has a password from .env */
        t->bundle->healthcheck = argv;
        t->bundle->healthcheck_n = argv_n;
        argv = arena_alloc(t->mem, sizeof(*argv));
        argv[0] = bytes_str(SEALED_HEALTHCHECK);
        argv_n = 1;
    }
    for (uint32_t i = 0; i < argv_n; i++)
        argv[i] = compose_escape(t->mem, argv[i]);
    check->kind = CHECK_KIND_EXEC;
    check->argv = argv;
    check->argv_n = argv_n;
    translate_check_times(health, image, check);
}

static void translate_stop(struct translation *t)
{
    const struct tree *given = tree_get(t->service, "stop_signal");
    struct bytes name = given      ? bytes_str(given->text)
                        : t->image ? t->image->stop_signal
                                   : (struct bytes){0};

    if (signals_parse(name))
        t->spec->stop.signal = signals_parse(name);
    else if (name.len)
        compose_error(t->c, (given ? given : t->service)->key_at,
                      "%s: " BYTES_FMT " is not a signal: set stop_signal", t->service->key,
                      BYTES_ARG(name));
    /* Kith reads a grace period of 0 as the default. */
    t->spec->stop.grace_ms = first_nonzero(
        translation_ms(t->service, "stop_grace_period", t->spec->stop.grace_ms), 0, 1);
}

static void translate_pre_stop(struct translation *t)
{
    const struct tree *hooks = translation_get_unless_ignored(t, "pre_stop"),
                      *hook = tree_item(hooks, 0);
    uint32_t grace_ms = t->spec->stop.grace_ms;

    if (!hooks || !hook)
        return;
    t->bundle->pre_stop =
        translation_texts(t->mem, tree_get(hook, "command"), &t->bundle->pre_stop_n);
    if (hooks->count > 1 || tree_find(t->service, "x-kith.before_stop"))
        translation_refuse(t, hooks, "pre_stop",
                           "Kith runs one hook before a stop: join the commands with `sh -c`");
    else if (!t->bundle->pre_stop_n)
        compose_error(t->c, hooks->key_at, "pre_stop needs a command");
    struct bytes *argv = arena_alloc(t->mem, sizeof(*argv));

    argv[0] = bytes_str(SEALED_PRE_STOP);
    t->spec->before_stop =
        (struct hook_spec){.argv = argv,
                           .argv_n = 1,
                           .timeout_ms = grace_ms > PRE_STOP_MIN_MS ? grace_ms : PRE_STOP_MIN_MS};
    t->spec->container.before_stop_user = bytes_str(tree_text(hook, "user"));
    t->spec->container.before_stop_workdir = bytes_str(tree_text(hook, "working_dir"));
}

void translate_process(struct translation *t)
{
    t->spec->user = bytes_str(tree_text(t->service, "user"));
    t->spec->container.workdir = bytes_str(tree_text(t->service, "working_dir"));
    translate_environment(t);
    translate_arguments(t);
    translate_healthcheck(t);
    translate_stop(t);
    translate_pre_stop(t);
}
