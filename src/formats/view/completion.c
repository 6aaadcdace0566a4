#include "formats/view/completion.h"

#include "lib/base/arena.h"

#include <string.h>

/* A command, or the first words of some. The root has none. */
struct node {
    const char *path;                         /* each word is followed by a space */
    const char *word;                         /* the last one */
    const struct node *parent;                /* NULL for the root */
    const struct completion_command *command; /* NULL for a mere noun */
    bool visible;
};

struct tree {
    struct node *nodes; /* a parent precedes its children */
    size_t count;
};

/* The commands that list the names of arguments. */
static const char *const listers[] = {
    [COMPLETION_HOSTS] = "members", [COMPLETION_SERVICES] = "services"};

static struct node *add_child(struct tree *t, const struct node *parent, struct bytes word,
                              struct arena *mem)
{
    for (struct node *n = t->nodes; n < t->nodes + t->count; n++) {
        if (n->parent == parent && bytes_equal_str(word, n->word))
            return n;
    }
    t->nodes[t->count] =
        (struct node){.path = arena_printf(mem, "%s" BYTES_FMT " ", parent->path, BYTES_ARG(word)),
                      .word = arena_str(mem, word),
                      .parent = parent};
    return &t->nodes[t->count++];
}

static struct tree make_tree(const struct completion *c, struct arena *mem)
{
    size_t words = 1 + c->commands_n;

    for (size_t i = 0; i < c->commands_n; i++) {
        for (const char *at = c->commands[i].name; *at; at++)
            words += *at == ' ';
    }
    struct tree t = {arena_array(mem, words, sizeof(struct node)), 1};

    t.nodes[0] = (struct node){.path = "", .word = ""};
    for (size_t i = 0; i < c->commands_n; i++) {
        const struct completion_command *command = &c->commands[i];
        struct node *node = t.nodes;

        for (const char *at = command->name; *at; at += *at == ' ') {
            struct bytes word = bytes_of(at, strcspn(at, " "));

            node = add_child(&t, node, word, mem);
            node->visible |= !command->hidden && (!command->alias || at != command->name);
            at += word.len;
        }
        node->command = command;
    }
    return t;
}

/* Whether `child` is offered after `parent`. */
static bool is_offered(const struct node *child, const struct node *parent)
{
    return child->parent == parent && (child->visible || (parent->parent && !parent->visible));
}

static const char *summary_of(const struct node *n)
{
    return n->command ? n->command->summary : "";
}

static enum completion_arguments arguments_of(const struct node *n)
{
    return n->command ? n->command->arguments : COMPLETION_NOTHING;
}

/* Writes text for use inside single quotes: an apostrophe becomes a typographic one. */
static void write_quotable(struct buf *out, const char *text)
{
    for (const char *c = text; *c; c++) {
        if (*c == '\'')
            buf_str(out, "’");
        else
            buf_byte(out, (uint8_t)*c);
    }
}

static void write_bash_case(struct buf *out, const struct tree *t, const struct node *node)
{
    enum completion_arguments arguments = arguments_of(node);

    buf_printf(out, "    '%s'*)\n        [[ $typed == '%s' ]] && names='", node->path, node->path);
    for (const struct node *n = node; n < t->nodes + t->count; n++) {
        if (is_offered(n, node))
            buf_printf(out, " %s", n->word);
    }
    buf_printf(out, "'\n        flags+='%s'\n", node->command ? node->command->flags : "");
    if (arguments == COMPLETION_FILES)
        buf_str(out, "        [[ $word == -* ]] || { compopt -o default; return; }\n");
    else if (arguments != COMPLETION_NOTHING)
        buf_printf(out, "        [[ $word == -* ]] || names+=\" $(_kith_names %s)\"\n",
                   listers[arguments]);
    buf_str(out, "        ;;\n");
}

static void write_bash(struct buf *out, const struct completion *c, const struct tree *t)
{
    buf_printf(out,
               "# bash completion of kith; made by `kith completion bash`\n"
               "_kith_names() { kith \"$1\" 2>/dev/null | awk 'NR > 1 {print $1}'; }\n"
               "_kith() {\n"
               "    local word=${COMP_WORDS[COMP_CWORD]} typed= i flags='%s' names=\n"
               "    for ((i = 1; i < COMP_CWORD; i++)); do\n"
               "        [[ ${COMP_WORDS[i]} == -* ]] || typed+=\"${COMP_WORDS[i]} \"\n"
               "    done\n"
               "    case $typed in\n",
               c->global_flags);
    for (size_t i = t->count; i--;) /* children first, because the first match wins */
        write_bash_case(out, t, &t->nodes[i]);
    buf_str(out, "    esac\n"
                 "    [[ $word == -* ]] && names=$flags\n"
                 "    mapfile -t COMPREPLY < <(compgen -W \"$names\" -- \"$word\")\n"
                 "}\n"
                 "complete -F _kith kith\n");
}

static void write_zsh_case(struct buf *out, const struct tree *t, const struct node *node)
{
    enum completion_arguments arguments = arguments_of(node);

    buf_printf(out, "'%s'*)\n    [[ $typed == '%s' ]] && verbs=(", node->path, node->path);
    for (const struct node *n = node; n < t->nodes + t->count; n++) {
        if (!is_offered(n, node))
            continue;
        buf_printf(out, "\n        '%s%s", n->word, n->command ? ":" : "");
        write_quotable(out, summary_of(n));
        buf_byte(out, '\'');
    }
    buf_str(out, ")\n");
    if (arguments == COMPLETION_FILES)
        buf_str(out, "    _files\n");
    else if (arguments != COMPLETION_NOTHING)
        buf_printf(out,
                   "    compadd -- ${(f)\"$(kith %s 2>/dev/null | awk 'NR > 1 {print $1}')\"}\n",
                   listers[arguments]);
    buf_str(out, "    ;;\n");
}

static void write_zsh(struct buf *out, const struct completion *c, const struct tree *t)
{
    buf_str(out, "#compdef kith\n# zsh completion of kith; made by `kith completion zsh`\n"
                 "local word typed=\nlocal -a verbs flags\nflags=(\n");
    for (size_t i = 0; i < c->flags_n; i++) {
        buf_printf(out, "    '--%s:", c->flags[i].name);
        write_quotable(out, c->flags[i].help);
        buf_str(out, "'\n");
    }
    buf_str(out, ")\n"
                 "if [[ $words[CURRENT] == -* ]]; then\n"
                 "    _describe flag flags\n"
                 "    return\n"
                 "fi\n"
                 "for word in $words[2,CURRENT-1]; do\n"
                 "    [[ $word == -* ]] || typed+=\"$word \"\n"
                 "done\n"
                 "case $typed in\n");
    for (size_t i = t->count; i--;)
        write_zsh_case(out, t, &t->nodes[i]);
    buf_str(out, "esac\n_describe command verbs\n");
}

static void write_fish(struct buf *out, const struct completion *c, const struct tree *t)
{
    buf_str(out,
            "# fish completion of kith; made by `kith completion fish`\n"
            "function __kith_names\n"
            "    kith $argv[1] 2>/dev/null | awk 'NR > 1 {print $1}'\n"
            "end\n"
            "function __kith_typed\n"
            "    set -l words (string match -v -- '-*' (commandline -opc))\n"
            "    string match -q -- \"kith $argv[1]\" (string join ' ' -- kith $words[2..] '')\n"
            "end\n"
            "complete -c kith -f\n");
    for (const struct node *n = t->nodes + 1; n < t->nodes + t->count; n++) {
        if (is_offered(n, n->parent)) {
            buf_printf(out, "complete -c kith -n '__kith_typed \"%s\"' -a %s -d '", n->parent->path,
                       n->word);
            write_quotable(out, summary_of(n));
            buf_str(out, "'\n");
        }
        if (arguments_of(n) == COMPLETION_FILES)
            buf_printf(out, "complete -c kith -n '__kith_typed \"%s*\"' -F\n", n->path);
        else if (arguments_of(n) != COMPLETION_NOTHING)
            buf_printf(out, "complete -c kith -n '__kith_typed \"%s*\"' -a '(__kith_names %s)'\n",
                       n->path, listers[arguments_of(n)]);
    }
    for (size_t i = 0; i < c->flags_n; i++) {
        buf_printf(out, "complete -c kith -l %s%s -d '", c->flags[i].name,
                   c->flags[i].has_value ? " -r" : "");
        write_quotable(out, c->flags[i].help);
        buf_str(out, "'\n");
    }
}

bool completion_write(struct buf *out, const char *shell, const struct completion *c)
{
    void (*write)(struct buf *, const struct completion *, const struct tree *) =
        strcmp(shell, "bash") == 0   ? write_bash
        : strcmp(shell, "zsh") == 0  ? write_zsh
        : strcmp(shell, "fish") == 0 ? write_fish
                                     : NULL;
    struct arena mem = {0};
    struct tree t = make_tree(c, &mem);

    if (write)
        write(out, c, &t);
    arena_deinit(&mem);
    return write != NULL;
}
