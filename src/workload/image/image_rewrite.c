#include "workload/image/image_rewrite.h"

#include "formats/compose/scalars.h"
#include "lib/base/ascii.h"

#include <string.h>

#define ARGUMENT_FIXED BUILDAH_VERSION(1, 41)
#define EMPTY_STAGE    "kith-empty"
#define PRIVATE        "sharing=private"

struct rewriter {
    const struct dockerfile *file;
    const struct image_builder *builder;
    const struct image_context *context;
    unsigned last_run_line;
    bool handles_workdirs, has_user, needs_empty_stage;
    struct buf out;
    struct buf volumes;     /* the VOLUME steps that wait for the end of the target */
    const char **arguments; /* for each finished stage: the ARG steps of it and its ancestors */
    struct buf own_arguments;
    struct arena *mem;
};

static void end_line(struct buf *out)
{
    if (out->len && out->data[out->len - 1] != '\n')
        buf_byte(out, '\n');
}

static void write_flags(struct buf *out, const struct dockerfile_step *step)
{
    for (uint32_t i = 0; i < step->flags.count; i++)
        buf_printf(out, " %s", step->flags.items[i]);
}

/* ---- stages ---- */

/* Old versions skip a stage that only a variable names, and then look for it in a registry. */
static void write_from(struct rewriter *r, const struct dockerfile_step *step)
{
    const struct dockerfile_stage *stage = step->stage;

    if (stage->parent && strcmp(*step->words.items, stage->parent->name) != 0) {
        buf_str(&r->out, "FROM");
        write_flags(&r->out, step);
        buf_printf(&r->out, " %s%s%s\n", stage->parent->name, *stage->name ? " AS " : "",
                   stage->name);
    } else {
        buf_append(&r->out, step->text.data, step->text.len);
    }
    buf_reset(&r->own_arguments);
    if (!stage->parent || !*r->arguments[stage->parent->index] ||
        r->builder->version >= ARGUMENT_FIXED)
        return;
    /* They also start a stage without the arguments of its parent. */
    buf_str(&r->own_arguments, r->arguments[stage->parent->index]);
    end_line(&r->out);
    buf_str(&r->out, buf_cstr(&r->own_arguments));
}

static void finish_stage(struct rewriter *r, const struct dockerfile_stage *stage)
{
    r->arguments[stage->index] = arena_str(r->mem, buf_bytes(&r->own_arguments));
    if (stage != r->file->target || !r->volumes.len)
        return;
    end_line(&r->out);
    buf_str(&r->out, buf_cstr(&r->volumes));
}

/* Returns the line of the last RUN that may be affected by an earlier VOLUME, or 0. */
static unsigned find_last_run(const struct dockerfile *file, const struct image_builder *builder)
{
    unsigned line = 0;

    for (const struct dockerfile_step *step = file->steps; step; step = step->next) {
        if (step->stage && step->stage->is_used && dockerfile_step_is(step, "RUN"))
            line = step->line;
    }
    return builder->version < IMAGE_REWRITE_VOLUME_FIXED ? line : 0;
}

/* ---- COPY and ADD ---- */

/* BuildKit copies nothing if only wildcards match nothing. The others fail. */
static bool copies_nothing(const struct rewriter *r, const struct dockerfile_step *step)
{
    if (!r->context || step->words.count < 2 || step->documents.len ||
        dockerfile_find_flag(step, "from", r->mem))
        return false;
    for (uint32_t i = 0; i + 1 < step->words.count; i++) {
        const char *source = step->words.items[i];

        if (!strpbrk(source, "*?[") || strchr(source, ':') ||
            image_context_may_match(r->context, source, r->mem))
            return false;
    }
    return true;
}

/* Returns the pattern of an --exclude flag whose meaning depends on where it starts, or NULL. */
static const char *read_anchored_pattern(const char *flag, struct arena *mem)
{
    const char *pattern = dockerfile_flag_value(flag, "exclude", mem);

    return pattern && strncmp(pattern + (*pattern == '!'), "**/", 3) != 0 ? pattern : NULL;
}

bool image_rewrite_handles_excludes(const struct dockerfile_step *step, struct arena *mem)
{
    bool is_anchored = false;

    for (uint32_t i = 0; i < step->flags.count; i++)
        is_anchored |= read_anchored_pattern(step->flags.items[i], mem) != NULL;
    for (uint32_t i = 0; is_anchored && i + 1 < step->words.count; i++) {
        if (strpbrk(step->words.items[i], "$\"'\\"))
            return false;
    }
    return true;
}

/* `directory` is absolute, with the context as its root. */
static void write_exclude(struct rewriter *r, const char *directory, const char *pattern)
{
    bool is_exception = *pattern == '!';

    pattern += is_exception + strspn(pattern + is_exception, "/");
    buf_printf(&r->out, " --exclude=\"%s%s\"", is_exception ? "!" : "",
               scalars_join_path(r->mem, directory, pattern) + 1);
}

static void write_excludes(struct rewriter *r, const struct dockerfile_step *step,
                           const char *pattern)
{
    for (uint32_t i = 0; i + 1 < step->words.count; i++) {
        const char *word = step->words.items[i];
        const char *source = scalars_join_path(r->mem, "/", word + strspn(word, "/"));

        write_exclude(r, source, pattern);
        if (strpbrk(strrchr(source, '/'), "*?[")) /* the pattern also applies to its matches */
            write_exclude(r, scalars_directory_of(r->mem, source), pattern);
    }
}

/* ---- WORKDIR ---- */

bool image_rewrite_workdir_differs(const struct dockerfile_step *workdir, bool has_user,
                                   struct arena *mem)
{
    if (strcmp(workdir->arguments, "/") == 0)
        return false;
    for (const struct dockerfile_step *step = workdir->next; step; step = step->next) {
        if (dockerfile_step_is(step, "RUN"))
            return false;
        if (dockerfile_step_copies(step))
            return has_user || dockerfile_find_flag(step, "chown", mem) ||
                   dockerfile_find_flag(step, "chmod", mem);
        if (dockerfile_step_is(step, "USER") || dockerfile_step_is(step, "WORKDIR") ||
            dockerfile_step_is(step, "FROM"))
            return true;
    }
    return has_user;
}

static bool may_be_stage_number(const char *from)
{
    return from && (!from[strspn(from, "0123456789")] || strchr(from, '$'));
}

/* The empty stage comes first, which changes the numbers of the others. The classic builder always creates the
 * directory for root. */
bool image_rewrite_handles_workdirs(const struct dockerfile *file,
                                    const struct image_builder *builder, struct arena *mem)
{
    struct dockerfile_mount mount;

    for (const struct dockerfile_step *step = file->steps; step; step = step->next) {
        if (may_be_stage_number(dockerfile_find_flag(step, "from", mem)))
            return false;
        for (uint32_t i = 0; i < step->flags.count; i++) {
            if (dockerfile_read_mount(&mount, step->flags.items[i], mem) &&
                may_be_stage_number(mount.from))
                return false;
        }
    }
    return builder->kind != BUILDER_DOCKER;
}

/* A COPY of nothing is a step with files that needs no program in the image. */
static void create_workdir(struct rewriter *r, const struct dockerfile_step *step)
{
    if (!r->handles_workdirs || !image_rewrite_workdir_differs(step, r->has_user, r->mem))
        return;
    end_line(&r->out);
    buf_str(&r->out, "COPY --from=" EMPTY_STAGE " / /\n");
    r->needs_empty_stage = true;
}

/* Nothing before the first FROM is rewritten, so that has the same position in `text`. */
static const char *insert_empty_stage(const struct rewriter *r, const char *text)
{
    int head = (int)(r->file->stages->from->text.data - r->file->text.data);

    return arena_printf(r->mem,
                        "%.*sFROM scratch AS " EMPTY_STAGE "\nLABEL " EMPTY_STAGE "=true\n%s", head,
                        text, text + head);
}

/* ---- RUN ---- */

/* A locked cache has one user at a time, as a private one has. */
static bool write_locked_cache(struct rewriter *r, const char *flag)
{
    struct dockerfile_mount mount;
    const char *at = strstr(flag, PRIVATE);

    if (!at || !dockerfile_read_mount(&mount, flag, r->mem) || !mount.sharing)
        return false;
    buf_printf(&r->out, " %.*ssharing=locked%s", (int)(at - flag), flag, at + strlen(PRIVATE));
    return true;
}

/* buildah mounts a script with #! below /dev, where its chroot hides it. The interpreter reads a descriptor instead. */
static const char *pipe_script(const struct rewriter *r, const struct dockerfile_step *step)
{
    const char *script = arena_str(r->mem, step->documents);

    if (!r->builder->uses_chroot || !dockerfile_step_is(step, "RUN") || step->words.count != 1 ||
        strncmp(*step->words.items, "<<", 2) != 0 || strncmp(script, "#!", 2) != 0)
        return NULL;
    const char *line =
        arena_str(r->mem, ascii_trim(bytes_of(script + 2, strcspn(script + 2, "\n")), " \t\r"));
    const char *delimiter = *step->words.items + 2;
    int len = (int)strcspn(line, " \t");
    const char *option = line + len + strspn(line + len, " \t"); /* the kernel passes one word */

    if (strchr(line, '\''))
        return NULL;
    return arena_printf(r->mem, "'%.*s' %s%s%s/dev/fd/3 3<<%s'%s'", len, line, *option ? "'" : "",
                        option, *option ? "' " : "", *delimiter == '-' ? "-" : "",
                        delimiter + (*delimiter == '-'));
}

/* ---- steps ---- */

/* Returns whether it has written something else than the flag. */
static bool write_flag(struct rewriter *r, const struct dockerfile_step *step, const char *flag,
                       bool moves_excludes)
{
    const char *pattern = moves_excludes ? read_anchored_pattern(flag, r->mem) : NULL;

    if (pattern)
        write_excludes(r, step, pattern);
    if (pattern || write_locked_cache(r, flag))
        return true;
    buf_printf(&r->out, " %s", flag);
    return false;
}

static void write_other_step(struct rewriter *r, const struct dockerfile_step *step)
{
    const char *piped = pipe_script(r, step);
    bool moves_excludes = r->builder->version < IMAGE_REWRITE_EXCLUDE_FIXED &&
                          image_rewrite_handles_excludes(step, r->mem);
    bool has_changed = piped != NULL;
    size_t start = r->out.len;

    buf_str(&r->out, step->keyword);
    for (uint32_t i = 0; i < step->flags.count; i++)
        has_changed |= write_flag(r, step, step->flags.items[i], moves_excludes);
    buf_printf(&r->out, " %s\n", piped ? piped : step->arguments);
    if (!has_changed) {
        r->out.len = start;
        buf_append(&r->out, step->text.data, step->text.len);
    }
    buf_append(&r->out, step->documents.data, step->documents.len);
}

static void write_step(struct rewriter *r, const struct dockerfile_step *step)
{
    if (dockerfile_step_is(step, "ARG"))
        buf_printf(&r->own_arguments, "ARG %s\n", step->arguments);
    if (step == step->stage->from) {
        write_from(r, step);
    } else if (dockerfile_step_is(step, "VOLUME") && step->line < r->last_run_line) {
        if (step->stage->is_in_image)
            buf_printf(&r->volumes, "VOLUME %s\n", step->arguments);
    } else if (!dockerfile_step_copies(step) || !copies_nothing(r, step)) {
        write_other_step(r, step);
    }
    r->has_user |= dockerfile_step_is(step, "USER");
    if (dockerfile_step_is(step, "WORKDIR"))
        create_workdir(r, step);
    if (!step->next || step->next->stage != step->stage)
        finish_stage(r, step->stage);
}

const char *image_rewrite(const struct dockerfile *file, const struct image_builder *builder,
                          const struct image_context *context, struct arena *mem)
{
    struct rewriter r = {.file = file, .builder = builder, .context = context, .mem = mem};
    const uint8_t *done = file->text.data;

    if (!file->target)
        return NULL;
    r.last_run_line = find_last_run(file, builder);
    r.handles_workdirs = image_rewrite_handles_workdirs(file, builder, mem);
    r.arguments = arena_array(mem, file->stages_n, sizeof(*r.arguments));
    for (const struct dockerfile_step *step = file->steps; step; step = step->next) {
        if (!step->stage || !step->stage->is_used)
            continue;
        buf_append(&r.out, done, (size_t)(step->text.data - done));
        write_step(&r, step);
        done = step->documents.data + step->documents.len;
    }
    buf_append(&r.out, done, (size_t)(file->text.data + file->text.len - done));
    const char *ret =
        bytes_equal(buf_bytes(&r.out), file->text) ? NULL : arena_str(mem, buf_bytes(&r.out));

    if (ret && r.needs_empty_stage)
        ret = insert_empty_stage(&r, ret);
    buf_deinit(&r.out);
    buf_deinit(&r.volumes);
    buf_deinit(&r.own_arguments);
    return ret;
}
