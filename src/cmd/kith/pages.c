#include "cmd/kith/pages.h"

#include "cmd/kith/groups.h"
#include "cmd/kith/roff.h"

#include <string.h>

/* ---- what the tables say ---- */

/* The first word of a verb's name; *ret_second: the rest, or NULL. */
static struct bytes first_word(const struct verb *verb, const char **ret_second)
{
    const char *blank = strchr(verb->name, ' ');

    *ret_second = blank ? blank + 1 : NULL;
    return bytes_of(verb->name, blank ? (size_t)(blank - verb->name) : strlen(verb->name));
}

/* Whether an earlier verb begins with the same word. */
static bool is_repeated(size_t at)
{
    const char *second;
    struct bytes word = first_word(kith_verb_at(at), &second);

    for (size_t i = 0; i < at; i++) {
        if (bytes_equal(first_word(kith_verb_at(i), &second), word))
            return true;
    }
    return false;
}

/* What a verb is about, so that a shell can ask for the names there are; NULL: something else. */
static const char *names_of(const struct verb *verb)
{
    if (strncmp(verb->words, "FILE", 4) == 0 || strstr(verb->words, "TOKENFILE"))
        return "files";
    if (strncmp(verb->words, "NODE", 4) == 0 || strncmp(verb->words, "HOST", 4) == 0 ||
        strncmp(verb->words, "A [B]", 5) == 0)
        return "members";
    if (strstr(verb->words, "SERVICE") || strncmp(verb->words, "NAME", 4) == 0)
        return "services";
    return NULL;
}

/* ---- bash ---- */

static void list_verbs(struct buf *out)
{
    const char *second;

    for (size_t i = 0; i < kith_verb_count(); i++) {
        struct bytes word = first_word(kith_verb_at(i), &second);

        if (!is_repeated(i))
            buf_printf(out, "%s" BYTES_FMT, i ? " " : "", BYTES_ARG(word));
    }
}

static void list_flags(struct buf *out, flag_set which)
{
    for (int i = 0; i < FLAG_COUNT; i++) {
        if (which & FLAG_BIT(i))
            buf_printf(out, " --%s", args_flags[i].name);
    }
}

static void bash(struct buf *out)
{
    buf_str(
        out,
        "# bash completion of kith; made by `kith completion bash`\n"
        "_kith_names() { kith \"$1\" 2>/dev/null | awk 'NR > 1 {print $1}'; }\n"
        "_kith() {\n"
        "    local word=${COMP_WORDS[COMP_CWORD]} verb= second= i flags names=\n"
        "    for ((i = 1; i < COMP_CWORD; i++)); do\n"
        "        [[ ${COMP_WORDS[i]} == -* ]] && continue\n"
        "        if [[ -z $verb ]]; then verb=${COMP_WORDS[i]}; elif [[ -z $second ]]; then second=${COMP_WORDS[i]}; fi\n"
        "    done\n"
        "    flags=\"");
    list_flags(out, FLAGS_EVERYWHERE);
    buf_str(out, "\"\n    case $verb in\n    '')\n        names='");
    list_verbs(out);
    buf_str(out, "'\n        ;;\n");
    for (size_t i = 0; i < kith_verb_count(); i++) {
        const struct verb *verb = kith_verb_at(i);
        const char *second, *names = names_of(verb);
        struct bytes word = first_word(verb, &second);

        if (is_repeated(i))
            continue;
        buf_printf(out, "    " BYTES_FMT ")\n", BYTES_ARG(word));
        if (second) {
            buf_str(out, "        [[ -z $second ]] && names='");
            for (size_t k = i; k < kith_verb_count(); k++) {
                if (bytes_equal(first_word(kith_verb_at(k), &second), word) && second)
                    buf_printf(out, "%s%s", k == i ? "" : " ", second);
            }
            buf_str(out, "'\n");
        }
        buf_str(out, "        flags+=\"");
        list_flags(out, verb->flags);
        buf_str(out, "\"\n");
        if (names && strcmp(names, "files") == 0)
            buf_str(out, "        [[ $word == -* ]] || { compopt -o default; return; }\n");
        else if (names && !second)
            buf_printf(out, "        [[ $word == -* ]] || names=$(_kith_names %s)\n", names);
        buf_str(out, "        ;;\n");
    }
    buf_str(out, "    esac\n"
                 "    [[ $word == -* ]] && names=$flags\n"
                 "    mapfile -t COMPREPLY < <(compgen -W \"$names\" -- \"$word\")\n"
                 "}\n"
                 "complete -F _kith kith\n");
}

/* ---- zsh and fish ---- */

/* Between quotes of either shell. */
static void quote(struct buf *out, const char *text)
{
    for (const char *c = text; *c; c++) {
        if (*c == '\'')
            buf_str(out, "’");
        else
            buf_byte(out, (uint8_t)*c);
    }
}

static void zsh(struct buf *out)
{
    buf_str(out, "#compdef kith\n# zsh completion of kith; made by `kith completion zsh`\n"
                 "local -a verbs flags\nverbs=(\n");
    for (size_t i = 0; i < kith_verb_count(); i++) {
        buf_str(out, "    '");
        quote(out, kith_verb_at(i)->name);
        buf_byte(out, ':');
        quote(out, kith_verb_at(i)->summary);
        buf_str(out, "'\n");
    }
    buf_str(out, ")\nflags=(\n");
    for (int i = 0; i < FLAG_COUNT; i++) {
        buf_printf(out, "    '--%s:", args_flags[i].name);
        quote(out, args_flags[i].help);
        buf_str(out, "'\n");
    }
    buf_str(out, ")\n"
                 "if [[ $words[CURRENT] == -* ]]; then\n"
                 "    _describe flag flags\n"
                 "elif (( CURRENT == 2 )); then\n"
                 "    _describe verb verbs\n"
                 "elif [[ $words[2] == (validate|apply|backup|key) ]]; then\n"
                 "    _files\n"
                 "else\n"
                 "    compadd -- ${(f)\"$(kith services 2>/dev/null | awk 'NR > 1 {print $1}')\"}\n"
                 "fi\n");
}

static void fish(struct buf *out)
{
    const char *second;

    buf_str(out, "# fish completion of kith; made by `kith completion fish`\n"
                 "function __kith_names\n"
                 "    kith $argv[1] 2>/dev/null | awk 'NR > 1 {print $1}'\n"
                 "end\n"
                 "complete -c kith -f\n");
    for (size_t i = 0; i < kith_verb_count(); i++) {
        const struct verb *verb = kith_verb_at(i);
        struct bytes word = first_word(verb, &second);
        const char *names = names_of(verb);

        buf_str(out, "complete -c kith -n __fish_use_subcommand -a '");
        quote(out, verb->name);
        buf_str(out, "' -d '");
        quote(out, verb->summary);
        buf_str(out, "'\n");
        if (names)
            buf_printf(out, "complete -c kith -n '__fish_seen_subcommand_from " BYTES_FMT "' %s\n",
                       BYTES_ARG(word),
                       strcmp(names, "files") == 0     ? "-F"
                       : strcmp(names, "members") == 0 ? "-a '(__kith_names members)'"
                                                       : "-a '(__kith_names services)'");
    }
    for (int i = 0; i < FLAG_COUNT; i++) {
        buf_printf(out, "complete -c kith -l %s%s -d '", args_flags[i].name,
                   args_flags[i].type == FLAG_SWITCH ? "" : " -r");
        quote(out, args_flags[i].help);
        buf_str(out, "'\n");
    }
}

int kith_completion(struct kith *k)
{
    static const struct {
        const char *shell;
        void (*write)(struct buf *out);
    } shells[] = {{"bash", bash}, {"zsh", zsh}, {"fish", fish}};

    for (size_t i = 0; i < sizeof(shells) / sizeof(shells[0]); i++) {
        if (strcmp(shells[i].shell, kith_word(k, 0)) == 0) {
            shells[i].write(&k->out);
            return kith_print(k);
        }
    }
    return kith_usage(k, "%s: it is bash, zsh or fish", kith_word(k, 0));
}

/* ---- the manual page ---- */

static void flags_page(struct buf *out, flag_set which)
{
    for (int i = 0; i < FLAG_COUNT; i++) {
        struct buf name = {0};

        if (!(which & FLAG_BIT(i)))
            continue;
        args_flag_text(&name, (enum flag_id)i);
        roff_item(out, buf_cstr(&name), args_flags[i].help);
        buf_deinit(&name);
    }
}

static void verb_page(struct buf *out, const struct verb *verb)
{
    struct buf term = {0};

    buf_printf(&term, "%s%s%s", verb->name, *verb->words ? " " : "", verb->words);
    for (int i = 0; i < FLAG_COUNT; i++) {
        if (verb->flags & FLAG_BIT(i))
            buf_printf(&term, " [--%s]", args_flags[i].name);
    }
    roff_item(out, buf_cstr(&term), verb->summary);
    if (verb->help) {
        buf_str(out, ".br\n");
        roff_text(out, verb->help);
    }
    buf_deinit(&term);
}

int kith_manual(struct kith *k)
{
    struct buf *out = &k->out;

    roff_title(out, "kith", 1, KITH_VERSION, "look into a Kith cluster and change it");
    roff_section(out, "SYNOPSIS");
    buf_str(
        out,
        "\\fBkith\\fR [\\fB\\-a\\fR \\fIADDR\\fR] [\\fB\\-o\\fR \\fIFORMAT\\fR] \\fIVERB\\fR ...\n");
    roff_section(out, "DESCRIPTION");
    roff_text(
        out,
        "Asks a peer of the cluster, any of them: by default the daemon of this host. Flags may stand anywhere.\n"
        "kith VERB -h tells of one verb and its flags.");
    for (size_t g = 0; g < verb_groups_n; g++) {
        size_t at = 0;
        const struct verb *verb = group_next(&verb_groups[g], &at);

        if (verb)
            buf_printf(out, ".SS %s\n", verb_groups[g].title);
        for (; verb; verb = group_next(&verb_groups[g], &at))
            verb_page(out, verb);
    }
    roff_section(out, "OPTIONS");
    flags_page(out, ~UINT64_C(0));
    roff_section(out, "EXIT STATUS");
    roff_text(out, "0: done; 1: failed, and why stands on standard error; 2: not understood.");
    roff_section(out, "ENVIRONMENT");
    roff_item(out, "KITH_TOKEN", "a token to ask with, in place of that of kith login or a key");
    roff_item(out, "KITH_ADDR", "the peer to ask, as for -a");
    roff_item(out, "KITH_CONTEXT", "a named cluster, as for --context");
    roff_item(out, "KITH_DIR", "the operator's folder, as for --dir");
    roff_item(out, "KITH_LOOKUP", "the folder of the lookup file, as for --lookup");
    roff_item(out, "TRACEPARENT", "the W3C trace that commands, calls and messages belong to");
    roff_section(out, "SEE ALSO");
    buf_str(out, "\\fBkithd\\fR(8)\n");
    return kith_print(k);
}
