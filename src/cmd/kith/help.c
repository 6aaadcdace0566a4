#include "cmd/kith/help.h"

#include "cmd/kith/aliases.h"
#include "cmd/kith/groups.h"
#include "lib/base/nearest.h"

#include <string.h>

#define COLUMN 30 /* where descriptions begin */
#define WIDTH  100

static void pad_to(struct buf *out, size_t line_start, size_t column)
{
    size_t width = out->len - line_start;

    do
        buf_byte(out, ' ');
    while (++width < column);
}

static void print_entry(struct buf *out, const char *what, const char *text)
{
    size_t start = out->len;

    buf_printf(out, "  %s", what);
    pad_to(out, start, COLUMN);
    for (size_t len; *text; text += len) {
        len = 1 + strcspn(text + 1, " ");
        if (*text == ' ' && out->len - start + len > WIDTH) {
            buf_byte(out, '\n');
            start = out->len;
            pad_to(out, start, COLUMN - 1);
        }
        buf_append(out, text, len);
    }
    buf_byte(out, '\n');
}

/* `verb` is NULL for the global flags. */
static void print_flags(struct buf *out, flag_set which, const struct verb *verb)
{
    for (int i = 0; i < FLAG_COUNT; i++) {
        struct buf name = {0};

        if (!args_is_accepted((enum flag_id)i, which, verb ? verb->name : NULL))
            continue;
        /* `receive --ack` and `restore --drill` take no value, and have their own descriptions. */
        if (i == FLAG_ACK && verb && strcmp(verb->name, "receive") == 0) {
            print_entry(out, "--ack", "remove each message from the queue once it is printed");
            continue;
        }
        if (i == FLAG_DRILL && verb && strcmp(verb->name, "restore") == 0) {
            print_entry(out, "--drill", "only test the backups, in a scratch container or stack");
            continue;
        }
        args_print_flag(&name, (enum flag_id)i);
        print_entry(out, buf_cstr(&name), args_flags[i].help);
        buf_deinit(&name);
    }
}

void help_print_global_flags(struct buf *out)
{
    buf_str(out, "Global flags:\n");
    print_flags(out, FLAGS_GLOBAL, /* verb= */ NULL);
}

static void list_verb(struct buf *out, const struct verb *verb)
{
    print_entry(out, aliases_preferred_name(verb), verb->summary);
}

static void list_group(struct buf *out, const struct verb_group *group)
{
    size_t at = 0;
    const struct verb *verb = group_next(group, &at);

    if (verb)
        buf_printf(out, "%s:\n", group->title);
    for (; verb; verb = group_next(group, &at))
        list_verb(out, verb);
}

/* Prints the group names, indented and wrapped. */
static void list_topics(struct buf *out)
{
    size_t start = out->len;

    for (size_t g = 0; g < verb_groups_n; g++) {
        if (out->len - start + strlen(verb_groups[g].topic) + 2 > WIDTH) {
            buf_byte(out, '\n');
            start = out->len;
        }
        buf_printf(out, "  %s", verb_groups[g].topic);
    }
    buf_byte(out, '\n');
}

void help_print_overview(struct buf *out)
{
    buf_str(out, "Usage: kith [FLAGS] COMMAND [ARGUMENTS]\n"
                 "Deploy and operate services on a Kith cluster, through any of its hosts.\n");
    for (size_t g = 0; g < everyday_groups_n; g++) {
        buf_byte(out, '\n');
        list_group(out, &everyday_groups[g]);
    }
    buf_str(
        out,
        "\nIf something is wrong, run `kith status` first. Then run `why` for a service, `doctor` on a host,\n"
        "or `host probe` for the network. `instance check` and `debug health` are about health checks.\n"
        "\nMore commands: `kith host --help`, and likewise cluster, service, instance, volume, auth, debug.\n"
        "`kith help all` lists everything, and `kith help GROUP` one of\n");
    list_topics(out);
    buf_str(out, "\n`kith COMMAND --help` has the flags and an example. -o json prints JSON.\n"
                 "Exit status: 0 success, 1 failure, 2 wrong usage.\n");
}

bool help_print_topic(struct buf *out, const struct args *args)
{
    bool all = args->words_n == 1 && strcmp(args->words[0], "all") == 0;
    size_t before = out->len;

    for (size_t g = 0; args->words_n == 1 && g < verb_groups_n; g++) {
        if (!all && strcmp(args->words[0], verb_groups[g].topic) != 0)
            continue;
        list_group(out, &verb_groups[g]);
        buf_byte(out, '\n');
    }
    if (out->len == before)
        return false;
    help_print_global_flags(out);
    return true;
}

void help_print_command_body(struct buf *out, const struct verb *verb)
{
    const char *preferred = aliases_preferred_name(verb), *title = "\nAliases:\n";
    struct arena mem = {0};
    struct command_names names = aliases_list_names(&mem);

    buf_printf(out, "kith %s%s%s: %s\n", preferred, *verb->words ? " " : "", verb->words,
               verb->summary);
    if (verb->help)
        buf_printf(out, "\n%s", verb->help);
    if (verb->example)
        buf_printf(out, "\nExample:\n  %s\n", verb->example);
    for (const struct command_name *n = names.items; n < names.items + names.count; n++) {
        if (n->verb == verb && !n->hidden && strcmp(n->text, preferred) != 0) {
            buf_printf(out, "%s  kith %s\n", title, n->text);
            title = "";
        }
    }
    if (verb->flags)
        buf_str(out, "\nFlags:\n");
    print_flags(out, verb->flags, verb);
    arena_deinit(&mem);
}

/* Returns the names that continue `prefix`. Hidden ones count only if there are no others, as below a former noun. */
static struct command_names names_below(const char *prefix, struct arena *mem)
{
    struct command_names all = aliases_list_names(mem);
    struct command_name *found = arena_array(mem, all.count, sizeof(*found));
    size_t count = 0, len = strlen(prefix);

    for (int hidden = 0; hidden < 2 && !count; hidden++) {
        for (const struct command_name *n = all.items; n < all.items + all.count; n++) {
            if (n->hidden == hidden && strncmp(n->text, prefix, len) == 0 && n->text[len] == ' ')
                found[count++] = *n;
        }
    }
    return (struct command_names){found, count};
}

static const char *name_to_show(const struct command_name *name)
{
    return name->hidden ? aliases_preferred_name(name->verb) : name->text;
}

/* Prints nothing, not even the title, if there are no subcommands. */
static bool list_subcommands(struct buf *out, const char *title, const char *prefix)
{
    struct arena mem = {0};
    struct command_names names = names_below(prefix, &mem);

    buf_str(out, names.count ? title : "");
    for (size_t i = 0; i < names.count; i++)
        print_entry(out, name_to_show(&names.items[i]), names.items[i].verb->summary);
    arena_deinit(&mem);
    return names.count > 0;
}

void help_print_command(struct buf *out, const struct verb *verb)
{
    help_print_command_body(out, verb);
    (void)list_subcommands(out, "\nSubcommands:\n", aliases_preferred_name(verb));
    buf_byte(out, '\n');
    help_print_global_flags(out);
}

bool help_print_subcommands(struct buf *out, const struct args *args)
{
    struct arena mem = {0};
    const char *noun = args_join_words(args, args->words_n, &mem);
    bool found = list_subcommands(out, arena_printf(&mem, "kith %s ...\n\n", noun), noun);

    arena_deinit(&mem);
    return found;
}

struct word_list {
    const char **words;
    size_t count;
};

/* Returns the distinct words that may follow `prefix`. */
static struct word_list words_after(const char *prefix, struct arena *mem)
{
    struct command_names names = names_below(prefix, mem);
    struct word_list list = {arena_array(mem, names.count + 1, sizeof(const char *)), 0};

    for (size_t i = 0; i < names.count; i++) {
        const char *rest = names.items[i].text + strlen(prefix) + 1;
        struct bytes word = bytes_of(rest, strcspn(rest, " "));

        if (!list.count || !bytes_equal_str(word, list.words[list.count - 1]))
            list.words[list.count++] = arena_str(mem, word);
    }
    return list;
}

/* A typo may be in any word of a name, so names are compared as whole strings. */
static const char *nearest_command(const struct args *args, struct arena *mem)
{
    struct command_names all = aliases_list_names(mem);
    const char **texts = arena_array(mem, all.count, sizeof(*texts));

    for (size_t i = 0; i < all.count; i++)
        texts[i] = all.items[i].text;
    for (int n = args->words_n < COMMAND_WORDS_MAX ? args->words_n : COMMAND_WORDS_MAX; n; n--) {
        const char *near = nearest_word(bytes_str(args_join_words(args, n, mem)), texts, all.count);

        for (size_t i = 0; near && i < all.count; i++) {
            if (texts[i] == near)
                return name_to_show(&all.items[i]);
        }
    }
    return NULL;
}

/* Reports a missing or unknown subcommand of the first `words` arguments. Returns false if they have none. */
static bool report_bad_subcommand(const struct args *args, int words, struct buf *why,
                                  struct arena *mem)
{
    const char *noun = args_join_words(args, words, mem);
    const char *word = args->words_n > words ? args->words[words] : NULL;
    struct word_list next = words_after(noun, mem);
    const char *near = word ? nearest_word(bytes_str(word), next.words, next.count) : NULL;

    if (near)
        buf_printf(why, "unknown command '%s %s'; did you mean '%s %s'?", noun, word, noun, near);
    else if (next.count)
        buf_printf(why, "'%s' needs one of these subcommands:", noun);
    for (size_t i = 0; !near && i < next.count; i++)
        buf_printf(why, "%s %s", i ? "," : "", next.words[i]);
    return next.count > 0;
}

/* Names the Kith equivalent of commands that Docker users type. */
static bool suggest_for_docker(const struct args *args, struct buf *why)
{
    static const char *const names[][3] = {
        {"up", NULL, "deploy"},       {"compose", "up", "deploy"}, {"compose", "down", "down"},
        {"compose", "ps", "ps"},      {"compose", "logs", "logs"}, {"stack", "deploy", "deploy"},
        {"volume", "list", "volumes"}};

    for (size_t i = 0; i < sizeof(names) / sizeof(*names) && !why->len; i++) {
        if (strcmp(args->words[0], names[i][0]) == 0 &&
            (!names[i][1] || (args->words_n > 1 && strcmp(args->words[1], names[i][1]) == 0)))
            buf_printf(why, "that command is `kith %s`", names[i][2]);
    }
    return why->len > 0;
}

static void report_unknown_command(const struct args *args, struct buf *why, struct arena *mem)
{
    if (suggest_for_docker(args, why) ||
        (args->words_n > 1 && report_bad_subcommand(args, 2, why, mem)) ||
        report_bad_subcommand(args, 1, why, mem))
        return;
    const char *near = nearest_command(args, mem);

    buf_printf(why, "unknown command '%s'", args->words[0]);
    if (near)
        buf_printf(why, "; did you mean '%s'?", near);
}

static const char *find_unsupported_flag(const struct verb *verb, const struct args *args)
{
    for (int i = 0; i < FLAG_COUNT; i++) {
        if (args->given[i] &&
            !args_is_accepted((enum flag_id)i, verb->flags | FLAGS_GLOBAL, verb->name))
            return args_flags[i].name;
    }
    return NULL;
}

const struct verb *help_find_command(const struct args *args, int *ret_words, struct buf *why,
                                     struct arena *mem)
{
    int alias_words;
    const struct verb *verb = NULL, *alias = aliases_find(args, &alias_words);

    for (size_t i = 0; !verb && i < kith_verb_count(); i++)
        verb = (*ret_words = args_match_name(args, kith_verb_at(i)->name)) ? kith_verb_at(i) : NULL;
    /* An alias never captures a valid use of a command: `kith service rm` shows the service named "rm". */
    if (alias && (!verb || args->words_n - *ret_words > verb->words_max ||
                  find_unsupported_flag(verb, args) || args_has(args, FLAG_HELP))) {
        *ret_words = alias_words;
        return alias;
    }
    if (!args->words_n)
        buf_str(why, "a command is missing, such as `kith status`");
    else if (!verb)
        report_unknown_command(args, why, mem);
    return verb;
}

/* "images purne" or "backup run": the subcommand that was probably meant, or NULL. */
static const char *nearest_subcommand(const char *name, const char *word, struct arena *mem)
{
    const char *plural = arena_printf(mem, "%ss %s", name, word);
    struct word_list next = words_after(name, mem);
    const char *near = nearest_word(bytes_str(word), next.words, next.count);

    if (kith_verb_named(plural))
        return aliases_preferred_name(kith_verb_named(plural));
    return near ? arena_printf(mem, "%s %s", name, near) : NULL;
}

int help_check_usage(const struct verb *verb, const struct args *args, int words, struct buf *why,
                     struct arena *mem)
{
    const char *unsupported = find_unsupported_flag(verb, args);
    const char *name = args_join_words(args, words, mem);
    int n = args->words_n - words;
    const char *suggestion = n > 0 && (unsupported || n > verb->words_max)
                                 ? nearest_subcommand(name, args->words[words], mem)
                                 : NULL;

    if (suggestion) {
        buf_printf(why, "unknown command '%s %s'; did you mean '%s'?", name, args->words[words],
                   suggestion);
        return KITH_USAGE;
    }
    if (unsupported) {
        buf_printf(why, "kith %s takes no --%s", name, unsupported);
        return KITH_USAGE;
    }
    if (n < verb->words_min)
        buf_printf(why, "kith %s needs %s%s", name, verb->words,
                   strcmp(verb->name, "undo") == 0
                       ? ": `kith change ls` and `kith change conflicts` list their ids"
                       : "");
    else if (n > verb->words_max)
        buf_printf(why, "kith %s: unexpected argument '%s'%s", name,
                   args->words[words + verb->words_max],
                   verb->words_max == 0 && verb->flags & FLAG_BIT(FLAG_COMPOSE_FILE)
                       ? "; name a file with -f"
                       : "");
    else
        return 0;
    return KITH_USAGE;
}
