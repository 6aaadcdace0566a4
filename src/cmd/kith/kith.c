/* Finds a command in the table of cmd/kith/verbs.c, and runs it. */
#include "cmd/kith/kith.h"

#include "cmd/kith/aliases.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/help.h"
#include "cmd/kith/short_names.h"
#include "cmd/kith/terminal.h"
#include "core/pki/keys.h"
#include "core/wire/text.h"
#include "lib/base/version.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct view_style kith_style(const struct kith *k, enum view_shape shape)
{
    return (struct view_style){k->args.format, shape, .colours = terminal_has_colours()};
}

int kith_print(struct kith *k)
{
    size_t len = k->out.len;
    size_t written = len ? fwrite(k->out.data, 1, len, stdout) : 0;

    buf_reset(&k->out);
    if (written == len && fflush(stdout) == 0)
        return KITH_DONE;
    if (errno == EPIPE) /* normal for `kith events | head` */
        return KITH_BROKEN_PIPE;
    return kith_failed("cannot write the output: %s", strerror(errno));
}

const char *kith_word(const struct kith *k, int i)
{
    return i < k->args.words_n ? k->args.words[i] : NULL;
}

struct bytes kith_login_name(struct arena *mem, size_t max_bytes)
{
    const char *names[] = {getenv("SUDO_USER"), getenv("USER")};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (names[i] && *names[i] && strcmp(names[i], "root") != 0)
            return wire_text_sanitize(mem, bytes_str(names[i]), max_bytes);
    }
    return (struct bytes){0};
}

/* Runs the command in another program, which is next to this one or in libexec. Returns only after a failure. */
static int exec_addon(struct kith *k, const char *program, const char *package)
{
    char self[PATH_MAX], path[PATH_MAX + 32];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);

    self[len > 0 ? len : 0] = 0;
    char *slash = strrchr(self, '/');

    if (slash)
        *slash = 0;
    snprintf(path, sizeof(path), "%s/%s", self, program);
    if (access(path, X_OK) != 0)
        snprintf(path, sizeof(path), "%s/../libexec/kith/%s", self, program);
    execv(path, k->argv);
    if (errno == ENOENT)
        return kith_failed("%s is not on this host: install the package %s", program, package);
    return kith_failed("cannot start %s: %s", path, strerror(errno));
}

int kith_bus(struct kith *k)
{
    return k->add_ons.bus ? k->add_ons.bus(k) : exec_addon(k, "kith-bus", "kith");
}

int kith_earn(struct kith *k)
{
    return k->add_ons.earn ? k->add_ons.earn(k) : exec_addon(k, "kith-earn", "kith-earn");
}

static int print_help(struct kith *k)
{
    if (k->verb)
        help_print_command(&k->out, k->verb);
    else
        help_print_overview(&k->out);
    return kith_print(k);
}

static int print_version(struct kith *k)
{
    buf_printf(&k->out, "kith %s\n", kith_version);
    return kith_print(k);
}

/* `names` outlives the command, which may reset k->mem. */
static int run_command_line(struct kith *k, int argc, char **argv, struct buf *why,
                            struct arena *names)
{
    int words = 0;

    int bad = args_parse(&k->args, argc, argv, why);

    diagnostics_set_json(k->args.format == VIEW_JSON);
    if (bad)
        return kith_usage(k, "%s", buf_cstr(why));
    if (args_has(&k->args, FLAG_VERSION))
        return print_version(k);
    if (k->args.words_n && strcmp(k->args.words[0], "help") == 0) {
        k->args.given[FLAG_HELP] = true;
        args_drop_words(&k->args, 1);
    }
    if (!k->args.words_n && args_has(&k->args, FLAG_HELP))
        return print_help(k);
    if (args_has(&k->args, FLAG_HELP) && help_print_topic(&k->out, &k->args))
        return kith_print(k);
    k->verb = help_find_command(&k->args, &words, why, names);
    if (!k->verb && args_has(&k->args, FLAG_HELP) && help_print_subcommands(&k->out, &k->args))
        return kith_print(k);
    if (!k->verb)
        return kith_usage(k, "%s", buf_cstr(why));
    k->typed_name = args_join_words(&k->args, words, names);
    diagnostics_set_command(k->typed_name);
    if (args_has(&k->args, FLAG_HELP))
        return print_help(k);
    if (help_check_usage(k->verb, &k->args, words, why, names))
        return kith_usage(k, "%s", buf_cstr(why));
    if (k->args.format == VIEW_CSV && k->verb->run != kith_plot && k->verb->run != kith_report &&
        k->verb->run != kith_earn)
        return kith_usage(
            k,
            "-o csv is for `kith metrics plot`, `kith metrics report` and `kith earn`: write table, wide, json or yaml");
    args_drop_words(&k->args, words);
    int status = cli_configure(k);

    status = status ? status : short_names_resolve(k, names);
    if (status == KITH_DONE && words == 1)
        aliases_resolve_ls(k);
    return status ? status : k->verb->run(k);
}

int kith_main(int argc, char **argv, struct add_ons add_ons)
{
    struct kith k = {.argv = argv, .add_ons = add_ons};
    struct buf why = {0};
    struct arena names = {0};

    signal(SIGPIPE, SIG_IGN); /* connections and kith_print() handle EPIPE */
    keys_init();
    int status = run_command_line(&k, argc, argv, &why, &names);

    connection_deinit(&k.conn);
    contexts_deinit(&k.context);
    buf_deinit(&why);
    arena_deinit(&names);
    buf_deinit(&k.out);
    upload_set_deinit(&k.uploads);
    arena_deinit(&k.mem);
    return status;
}
