/* Kernel settings and privileges of a container. */
#include "formats/compose/translation.h"

#include "formats/compose/scalars.h"
#include "formats/spec/service_file.h"
#include "lib/base/ascii.h"
#include "lib/base/capabilities.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* Keys of which only some values can be honoured. */
static const struct {
    const char *key, *values, *why;
} restricted[] = {
    {"cgroup", " private ", "a container has its own cgroup namespace"},
    {"ipc", " host private shareable ", "containers cannot share an IPC namespace"},
    {"logging.driver", " json-file local journald none ",
     "Kith keeps the output for `kith logs`, and `kith cluster telemetry` ships that of all services"},
    {"pid", " host ", "containers cannot share a PID namespace"},
    {"runtime", " runc ", "Kith runs containers with runc"},
    {"userns_mode", " host ", "Kith does not use user namespaces"},
};

static void refuse_other_values(struct translation *t)
{
    for (size_t i = 0; i < sizeof(restricted) / sizeof(*restricted); i++) {
        const struct tree *node = tree_find(t->service, restricted[i].key);

        if (node && !strstr(restricted[i].values, arena_printf(t->mem, " %s ", node->text)))
            translation_refuse(t, node, restricted[i].key, "%s", restricted[i].why);
    }
}

static const struct bytes *read_capabilities(struct translation *t, const char *key,
                                             uint32_t *ret_n)
{
    const struct tree *list = tree_get(t->service, key), *item;

    TREE_EACH (item, list) {
        if (!capabilities_parse(bytes_str(item->text)))
            compose_error(t->c, item->at, "%s: there is no capability %s", key, item->text);
    }
    return translation_texts(t->mem, list, ret_n);
}

static void translate_security(struct translation *t, struct container_spec *container)
{
    const struct tree *item;

    container->privileged = tree_is_true(t->service, "privileged");
    container->cap_add = read_capabilities(t, "cap_add", &container->cap_add_n);
    container->cap_drop = read_capabilities(t, "cap_drop", &container->cap_drop_n);
    TREE_EACH (item, tree_get(t->service, "security_opt")) {
        char *option = arena_str(t->mem, bytes_str(item->text));

        if (strchr(option, ':') && !strchr(option, '='))
            *strchr(option, ':') = '=';
        if (!strcmp(option, "no-new-privileges") || !strcmp(option, "no-new-privileges=true"))
            container->no_new_privileges = true;
        else if (strcmp(option, "seccomp=unconfined") == 0)
            container->unconfined = true;
        else if (strcmp(option, "apparmor=unconfined") == 0)
            container->no_apparmor = true;
        else if (!strcmp(option, "seccomp=builtin") || !strcmp(option, "apparmor=docker-default"))
            container->hardened = true;
        else if (strcmp(option, "no-new-privileges=false") != 0 &&
                 strcmp(option, "label=disable") != 0)
            translation_refuse(t, item, "security_opt", "Kith has no custom security profiles");
    }
}

static void translate_ulimits(struct translation *t, struct container_spec *container)
{
    const struct tree *all = tree_get(t->service, "ulimits"), *item;
    struct ulimit_spec *ulimits = arena_array(t->mem, tree_count(all), sizeof(*ulimits));

    container->ulimits = ulimits;
    TREE_EACH (item, all) {
        int64_t both = strtoll(item->text, NULL, 10);

        ulimits[container->ulimits_n++] = (struct ulimit_spec){
            bytes_str(item->key), tree_int(item, "soft", both), tree_int(item, "hard", both)};
    }
}

static void translate_sysctls(struct translation *t, struct container_spec *container)
{
    const struct tree *all = tree_get(t->service, "sysctls"), *item;
    struct pair *sysctls = arena_array(t->mem, tree_count(all), sizeof(*sysctls));

    container->sysctls = sysctls;
    TREE_EACH (item, all)
        sysctls[container->sysctls_n++] =
            (struct pair){bytes_str(item->key), bytes_str(item->text)};
}

/* Parses a size as Docker's log drivers do: 10m is 10,000,000, and so is 10MiB. Returns 0 if the text is not a size. */
static double parse_log_size(const char *text)
{
    static const char prefixes[] = "kmgtp";
    char *unit = NULL;
    double bytes = ascii_is_digit(*text) ? strtod(text, &unit) : 0;

    if (!unit || !(bytes > 0))
        return 0;
    unit += *unit == ' ';
    const char *prefix = *unit ? strchr(prefixes, tolower((unsigned char)*unit)) : NULL;

    for (const char *p = prefixes; prefix && p <= prefix; p++)
        bytes *= 1000;
    unit += prefix != NULL;
    unit += *unit == 'i' || *unit == 'I';
    unit += *unit == 'b' || *unit == 'B';
    return *unit ? 0 : bytes;
}

static void translate_logging(struct translation *t)
{
    const struct tree *logging = tree_get(t->service, "logging"), *item;
    bool is_local = tree_is(logging, "driver", "local");
    double file_bytes = 0, files = 0;

    if (translation_is_ignored(t, "logging") || translation_is_ignored(t, "logging.options"))
        return;
    t->spec->logs.local = tree_is(logging, "driver", "none");
    if (tree_is(logging, "driver", "journald"))
        translation_note(
            t, "logs reach journald only after `kith cluster telemetry set --logs journald`");
    TREE_EACH (item, tree_get(logging, "options")) {
        int64_t count = 0;

        if (strcmp(item->key, "max-size") == 0 && strcmp(item->text, "-1") == 0) {
            translation_note(t, "logs are never unlimited: set max-size to keep more than 50 MiB");
        } else if (strcmp(item->key, "max-size") == 0) {
            if (!((file_bytes = parse_log_size(item->text)) > 0))
                compose_error(t->c, item->at, "max-size must be a size such as 10m");
        } else if (strcmp(item->key, "max-file") == 0) {
            if (!scalars_parse_int(item->text, &count) || count < 1)
                compose_error(t->c, item->at, "max-file must be a number of at least 1");
            files = (double)count;
        } else {
            translation_note(t, "logging.options.%s has no effect", item->key);
        }
    }
    if (!(file_bytes > 0) && !(is_local && files > 0))
        return;
    /* The defaults of the drivers json-file and local. */
    double bytes = (file_bytes > 0 ? file_bytes : 20 << 20) * (files > 0  ? files
                                                               : is_local ? 5
                                                                          : 1);

    t->spec->logs.size_bytes =
        bytes < (double)SERVICE_FILE_MIN_LOG_BYTES   ? SERVICE_FILE_MIN_LOG_BYTES
        : bytes > (double)SERVICE_FILE_MAX_LOG_BYTES ? SERVICE_FILE_MAX_LOG_BYTES
                                                     : (uint64_t)bytes;
}

void translate_container(struct translation *t)
{
    struct container_spec *container = &t->spec->container;
    const struct tree *service = t->service;
    int64_t shm_bytes = tree_int(service, "shm_size", 0);

    refuse_other_values(t);
    container->init = tree_is_true(service, "init") ? CONTAINER_INIT_YES : CONTAINER_INIT_DEFAULT;
    container->hostname = bytes_str(tree_text(service, "hostname"));
    container->domainname = bytes_str(tree_text(service, "domainname"));
    container->read_only = tree_is_true(service, "read_only");
    container->shm_bytes = shm_bytes > 0 ? (uint64_t)shm_bytes : 0;
    container->groups =
        translation_texts(t->mem, tree_get(service, "group_add"), &container->groups_n);
    container->host_pid = tree_is(service, "pid", "host");
    container->host_ipc = tree_is(service, "ipc", "host");
    container->tty = tree_is_true(service, "tty");
    container->stdin_open = tree_is_true(service, "stdin_open");
    container->oom_score_adj = tree_int(service, "oom_score_adj", 0);
    translate_security(t, container);
    translate_ulimits(t, container);
    translate_sysctls(t, container);
    translate_logging(t);
    translate_devices(t);
}
