#include "formats/compose/dockerfile.h"

#include "lib/base/ascii.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#define BLANKS          " \t\r"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define VALUE_MAX_BYTES                                                                            \
    4096 /* of an expanded variable, which could otherwise double in each step */

struct reader {
    struct bytes rest;
    unsigned line;
    char escape;
    bool has_open_document; /* a delimiter was not found */
    struct arena *mem;
};

/* ---- words ---- */

static size_t measure_word(const char *text, char escape)
{
    size_t len = 0;

    for (char quote = 0; text[len] && (quote || !strchr(BLANKS, text[len])); len++) {
        if (text[len] == escape && quote != '\'' && text[len + 1])
            len++;
        else if (text[len] == quote)
            quote = 0;
        else if (!quote && strchr("\"'", text[len]))
            quote = text[len];
    }
    return len;
}

/* Returns the words at the start of *text that begin with `prefix`, as written, and advances *text past them. */
static struct dockerfile_words take_words(const char **text, const char *prefix,
                                          const struct reader *r)
{
    struct dockerfile_words words = {0};
    struct buf list = {0};

    for (; **text && strncmp(*text, prefix, strlen(prefix)) == 0; words.count++) {
        size_t len = measure_word(*text, r->escape);
        const char *word = arena_str(r->mem, bytes_of(*text, len));

        buf_append(&list, &word, sizeof(word));
        *text += len + strspn(*text + len, BLANKS);
    }
    words.items = arena_array(r->mem, words.count + 1, sizeof(*words.items));
    if (list.len)
        memcpy(words.items, list.data, list.len);
    buf_deinit(&list);
    return words;
}

/* Escaped characters keep their escape. */
static char *remove_quotes(const char *word, char escape, struct arena *mem)
{
    char *ret = arena_str(mem, bytes_str(word)), *out = ret;

    for (char quote = 0; *word; word++) {
        if (*word == escape && quote != '\'' && word[1]) {
            *out++ = *word++;
            *out++ = *word;
        } else if (*word == quote) {
            quote = 0;
        } else if (!quote && strchr("\"'", *word)) {
            quote = *word;
        } else {
            *out++ = *word;
        }
    }
    *out = '\0';
    return ret;
}

static bool read_json_words(struct dockerfile_words *ret, const char *text, struct arena *mem)
{
    json_t *list = *text == '[' ? json_loads(text, 0, NULL) : NULL;
    size_t count = json_array_size(list);
    bool is_json = list != NULL;

    *ret = (struct dockerfile_words){arena_array(mem, count + 1, sizeof(*ret->items)), 0};
    while (is_json && ret->count < count) {
        const char *item = json_string_value(json_array_get(list, ret->count));

        is_json = item != NULL;
        ret->items[ret->count++] = arena_str(mem, bytes_str(item ? item : ""));
    }
    json_decref(list);
    return is_json;
}

/* ---- lines ---- */

/* Returns it without its line break. */
static struct bytes take_line(struct reader *r)
{
    const uint8_t *end = memchr(r->rest.data, '\n', r->rest.len);
    struct bytes line = {r->rest.data, end ? (size_t)(end - r->rest.data) : r->rest.len};
    size_t taken = line.len + (end != NULL);

    r->rest = bytes_of(r->rest.data + taken, r->rest.len - taken);
    r->line++;
    line.len -= line.len && line.data[line.len - 1] == '\r';
    return line;
}

/* Directives are the comments of the form `# KEY=VALUE` before all other lines. */
static char find_escape(struct reader r)
{
    while (r.rest.len) {
        char *value = arena_str(r.mem, ascii_trim(take_line(&r), BLANKS));
        const char *comment = strsep(&value, "=");

        if (*comment != '#' || !value)
            break;
        const char *key = arena_str(r.mem, ascii_trim(bytes_str(comment + 1), BLANKS));

        if (strcasecmp(key, "escape") == 0)
            return strchr(value, '`') ? '`' : '\\';
        if (strcasecmp(key, "syntax") != 0 && strcasecmp(key, "check") != 0)
            break;
    }
    return '\\';
}

/* Joins continued lines, and sets the step's position. Returns "" at the end of the file. */
static const char *take_logical_line(struct reader *r, struct dockerfile_step *step)
{
    struct buf joined = {0};

    for (bool continues = true; continues && r->rest.len;) {
        struct bytes line = take_line(r), content = ascii_trim(line, BLANKS);

        if (!content.len || *content.data == '#')
            continue;
        if (!step->line) {
            step->line = r->line;
            step->text.data = line.data;
        }
        continues = content.data[content.len - 1] == (uint8_t)r->escape;
        buf_append(&joined, line.data,
                   (size_t)(content.data - line.data) + content.len - continues);
        step->text.len = (size_t)(r->rest.data - step->text.data);
    }
    const char *ret = arena_str(r->mem, ascii_trim(buf_bytes(&joined), BLANKS));

    buf_deinit(&joined);
    return ret;
}

/* ---- here-documents ---- */

/* Without its delimiter, `<<` was an operator of the shell, or the builder reports the error. */
static bool skip_document(struct reader *r, struct bytes delimiter, bool strips_tabs)
{
    for (struct reader ahead = *r; !r->has_open_document && ahead.rest.len;) {
        struct bytes line = take_line(&ahead);

        while (strips_tabs && line.len && *line.data == '\t')
            line = bytes_of(line.data + 1, line.len - 1);
        if (bytes_equal(line, delimiter)) {
            *r = ahead;
            return true;
        }
    }
    r->has_open_document = true;
    return false;
}

/* `word` starts one if it is [FD]<<[-]DELIMITER. */
static void take_document(struct reader *r, struct dockerfile_step *step, const char *word)
{
    word += strspn(word, "0123456789");
    if (strncmp(word, "<<", 2) != 0)
        return;
    bool strips_tabs = word[2] == '-';
    const char *written = word + 2 + strips_tabs;
    const char *delimiter = remove_quotes(written, r->escape, r->mem);

    if (!*delimiter || strchr(written, '<') || !skip_document(r, bytes_str(delimiter), strips_tabs))
        return;
    step->documents.len = (size_t)(r->rest.data - step->documents.data);
    step->has_unquoted_document |= strcmp(written, delimiter) == 0;
}

/* ---- steps ---- */

bool dockerfile_step_is(const struct dockerfile_step *step, const char *keyword)
{
    return strcmp(step->keyword, keyword) == 0;
}

bool dockerfile_step_copies(const struct dockerfile_step *step)
{
    return dockerfile_step_is(step, "COPY") || dockerfile_step_is(step, "ADD");
}

static void read_arguments(struct reader *r, struct dockerfile_step *step)
{
    const char *rest = step->arguments;
    bool takes_documents = dockerfile_step_copies(step) || dockerfile_step_is(step, "RUN") ||
                           dockerfile_step_is(step, "ONBUILD");

    step->documents.data = step->text.data + step->text.len;
    if (read_json_words(&step->words, rest, r->mem))
        return;
    step->words = take_words(&rest, "", r);
    for (uint32_t i = 0; i < step->words.count; i++) {
        if (takes_documents)
            take_document(r, step, step->words.items[i]);
        step->words.items[i] = remove_quotes(step->words.items[i], r->escape, r->mem);
    }
}

static char *change_case(struct bytes text, int (*change)(int), struct arena *mem)
{
    char *ret = arena_str(mem, text);

    for (char *c = ret; *c; c++)
        *c = (char)change((unsigned char)*c);
    return ret;
}

static struct dockerfile_step *take_step(struct reader *r)
{
    struct dockerfile_step *step = arena_alloc(r->mem, sizeof(*step));
    const char *line = take_logical_line(r, step);
    size_t len = strcspn(line, BLANKS);

    if (!step->line)
        return NULL;
    step->keyword = change_case(bytes_of(line, len), toupper, r->mem);
    step->arguments = line + len + strspn(line + len, BLANKS);
    step->flags = take_words(&step->arguments, "--", r);
    read_arguments(r, step);
    return step;
}

/* ---- flags ---- */

const char *dockerfile_flag_value(const char *flag, const char *name, struct arena *mem)
{
    size_t len = strlen(name);

    if (strncmp(flag + 2, name, len) != 0 || (flag[2 + len] && flag[2 + len] != '='))
        return NULL;
    return flag[2 + len] ? remove_quotes(flag + 3 + len, '\\', mem) : "";
}

const char *dockerfile_find_flag(const struct dockerfile_step *step, const char *name,
                                 struct arena *mem)
{
    const char *value = NULL;

    for (uint32_t i = 0; !value && i < step->flags.count; i++)
        value = dockerfile_flag_value(step->flags.items[i], name, mem);
    return value;
}

static void set_mount_option(struct dockerfile_mount *m, const char *key, const char *value)
{
    const struct {
        const char *key, **value;
    } options[] = {{"type", &m->type},          {"source", &m->source}, {"src", &m->source},
                   {"target", &m->target},      {"dst", &m->target},    {"from", &m->from},
                   {"destination", &m->target}, {"env", &m->env},       {"sharing", &m->sharing},
                   {"required", &m->required}};

    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++) {
        if (strcasecmp(key, options[i].key) == 0)
            *options[i].value = value;
    }
    if (strcasecmp(key, "rw") == 0 || strcasecmp(key, "readwrite") == 0)
        m->is_writable = strcasecmp(value, "false") != 0;
}

bool dockerfile_read_mount(struct dockerfile_mount *ret, const char *flag, struct arena *mem)
{
    const char *options = dockerfile_flag_value(flag, "mount", mem);
    char *rest = options ? arena_str(mem, bytes_str(options)) : NULL;

    *ret = (struct dockerfile_mount){0};
    for (char *value; (value = strsep(&rest, ",")) != NULL;) {
        const char *key = strsep(&value, "=");

        set_mount_option(ret, key, value ? value : "");
    }
    return options != NULL;
}

bool dockerfile_mount_is(const struct dockerfile_mount *mount, const char *type)
{
    return strcasecmp(mount->type ? mount->type : "bind", type) == 0;
}

/* ---- the variables of FROM ---- */

struct linker {
    struct dockerfile *file;
    const struct dockerfile_options *options;
    struct name_index variables; /* of struct variable */
    struct name_index stages;    /* by name in lower case */
    bool uses_unknown_stage;
    struct arena *mem;
};

struct variable {
    const char *value; /* NULL: not known */
};

static const char *look_up_variable(const struct linker *l, struct bytes name)
{
    const struct variable *declared = name_index_find(&l->variables, name);
    const char *builtin = name_index_find(&l->options->platform, name);

    return declared ? declared->value : builtin ? builtin : "";
}

/* Expands $NAME, ${NAME}, ${NAME:-WORD} or ${NAME:+WORD} after its `$`, and advances *text. NULL for other forms. */
static const char *take_variable(const struct linker *l, const char **text)
{
    bool has_braces = **text == '{';
    const char *name = *text + has_braces, *end = name;

    while (ascii_is_alnum(*end) || *end == '_')
        end++;
    const char *value = look_up_variable(l, bytes_of(name, (size_t)(end - name)));
    size_t len = has_braces ? strcspn(end, "$}") : 0;

    *text = end + len + (has_braces && end[len]);
    if (!value || (has_braces && end[len] != '}'))
        return NULL;
    if (!len)
        return value;
    if (*end != ':' || !strchr("-+", end[1]))
        return NULL;
    return (end[1] == '+') == (*value != '\0') ? arena_str(l->mem, bytes_of(end + 2, len - 2))
                                               : value;
}

/* Returns NULL if the result is not known. */
static const char *expand_variables(const struct linker *l, const char *text)
{
    struct buf out = {0};
    const char *value = "";

    while (value && *text && out.len <= VALUE_MAX_BYTES) {
        if (*text++ != '$')
            buf_byte(&out, (uint8_t)text[-1]);
        else if ((value = take_variable(l, &text)) != NULL)
            buf_str(&out, value);
    }
    const char *ret =
        value && out.len <= VALUE_MAX_BYTES ? arena_str(l->mem, buf_bytes(&out)) : NULL;

    buf_deinit(&out);
    return ret;
}

/* `word` is NAME or NAME=DEFAULT. */
static void declare_variable(struct linker *l, const char *word)
{
    struct bytes name = bytes_of(word, strcspn(word, "="));
    const char *given = name_index_find(&l->options->arguments, name);
    struct variable *v = arena_alloc(l->mem, sizeof(*v));

    if (!given && !word[name.len])
        return;
    v->value = given ? given : expand_variables(l, word + name.len + 1);
    struct variable *earlier = (void *)(uintptr_t)name_index_add(&l->variables, name, v, l->mem);

    if (earlier)
        *earlier = *v;
}

/* ---- stages ---- */

static struct dockerfile_stage *find_stage(const struct linker *l, const char *name)
{
    const struct dockerfile_stage *found =
        name_index_find(&l->stages, bytes_str(change_case(bytes_str(name), tolower, l->mem)));

    return found ? &l->file->stages[found->index] : NULL;
}

/* `from` of a COPY or a mount may also be a number. */
static struct dockerfile_stage *find_source(const struct linker *l, const char *from)
{
    uint64_t index;

    if (!from)
        return NULL;
    return ascii_read_number(bytes_str(from), l->file->stages_n - 1, &index)
               ? &l->file->stages[index]
               : find_stage(l, from);
}

static void add_stage(struct linker *l, const struct dockerfile_step *from)
{
    struct dockerfile_stage *s = &l->file->stages[l->file->stages_n];
    const struct dockerfile_words *words = &from->words;

    *s = (struct dockerfile_stage){.index = l->file->stages_n++,
                                   .name = words->count == 3 ? words->items[2] : "",
                                   .base = words->count ? expand_variables(l, *words->items) : NULL,
                                   .from = from};
    s->parent = s->base ? find_stage(l, s->base) : NULL;
    if (*s->name)
        (void)name_index_add(
            &l->stages, bytes_str(change_case(bytes_str(s->name), tolower, l->mem)), s, l->mem);
}

static void link_step(struct linker *l, struct dockerfile_step *step)
{
    if (dockerfile_step_is(step, "FROM"))
        add_stage(l, step);
    if (l->file->stages_n) {
        step->stage = &l->file->stages[l->file->stages_n - 1];
        return;
    }
    for (uint32_t i = 0; dockerfile_step_is(step, "ARG") && i < step->words.count; i++)
        declare_variable(l, step->words.items[i]);
}

static void use_source(struct linker *l, const struct dockerfile_stage *user, const char *from)
{
    struct dockerfile_stage *source = find_source(l, from);

    if (source && source->index < user->index)
        source->is_used = true;
    l->uses_unknown_stage |= from && strchr(from, '$');
}

static void use_stage(struct linker *l, struct dockerfile_stage *s)
{
    struct dockerfile_mount mount;

    s->is_used = true;
    l->uses_unknown_stage |= !s->base;
    if (s->parent) {
        l->file->stages[s->parent->index].is_used = true;
        l->file->stages[s->parent->index].is_in_image |= s->is_in_image;
    }
    for (const struct dockerfile_step *step = s->from; step && step->stage == s;
         step = step->next) {
        use_source(l, s, dockerfile_find_flag(step, "from", l->mem));
        for (uint32_t i = 0; i < step->flags.count; i++) {
            if (dockerfile_read_mount(&mount, step->flags.items[i], l->mem))
                use_source(l, s, mount.from);
        }
    }
}

/* A stage needs only earlier ones. If one of their names is not known, it may need all. */
static void mark_used_stages(struct linker *l)
{
    struct dockerfile *f = l->file;
    struct dockerfile_stage *target = l->options->target ? find_stage(l, l->options->target)
                                      : f->stages_n      ? &f->stages[f->stages_n - 1]
                                                         : NULL;

    if (!target)
        return;
    f->target = target;
    target->is_used = target->is_in_image = true;
    for (uint32_t i = target->index + 1; i-- > 0;) {
        if (f->stages[i].is_used || l->uses_unknown_stage)
            use_stage(l, &f->stages[i]);
    }
}

const struct dockerfile *
dockerfile_parse(struct bytes text, const struct dockerfile_options *options, struct arena *mem)
{
    struct dockerfile *f = arena_alloc(mem, sizeof(*f));
    struct reader r = {.rest = text, .mem = mem};
    struct linker l = {.file = f, .options = options, .mem = mem};
    size_t stages_n = 0;

    if (bytes_starts(text, bytes_str(BYTE_ORDER_MARK)))
        r.rest = bytes_of(text.data + strlen(BYTE_ORDER_MARK), text.len - strlen(BYTE_ORDER_MARK));
    f->text = r.rest;
    r.escape = find_escape(r);
    for (struct dockerfile_step **end = &f->steps; (*end = take_step(&r)) != NULL;
         end = &(*end)->next)
        stages_n += dockerfile_step_is(*end, "FROM");
    f->stages = arena_array(mem, stages_n + 1, sizeof(*f->stages));
    for (struct dockerfile_step *step = f->steps; step; step = step->next)
        link_step(&l, step);
    mark_used_stages(&l);
    return f;
}
