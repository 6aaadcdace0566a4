#include "workload/image/image_gaps.h"

#include "lib/base/ascii.h"
#include "workload/image/image_rewrite.h"

#include <fnmatch.h>
#include <string.h>

#define SINCE(minor)  BUILDAH_VERSION(1, minor)
#define UNKNOWN       (IMAGE_GAPS_NEWEST + 1)
#define ANY_BUILDAH   (BUILDER_CLASSIC + 1)
#define ANCESTORS_MAX 128 /* of a stage that are searched for a variable */

enum feature {
    ARGUMENT_AFTER_ENV,
    BASE_VOLUME,
    CHECKSUM,
    DEFAULT_IF_UNSET,
    DERIVED_ARGUMENT,
    DOCUMENT,
    DOCUMENT_DETAILS,
    DOCUMENT_ESCAPES,
    EXCLUDE,
    EXCLUDE_IN_VARIABLE,
    GIT_SOURCE,
    LINK,
    NETWORK,
    NETWORK_NONE,
    PARENTS,
    PATTERN,
    PLATFORM_ARGUMENT,
    RELATIVE_MOUNT,
    RELATIVE_SECRET,
    REQUIRED_SECRET,
    SECRET_VARIABLE,
    START_INTERVAL,
    SYMBOLIC_MODE,
    UNMATCHED_WILDCARD,
    UNPACK,
    WORKDIR_OWNER,
    WRITABLE_MOUNT,
    FEATURES,
};

enum {
    CERTAIN = 1,
    /* Docker's classic builder lacks it without an error. It explains the others itself, or has them. */
    CLASSIC = 2,
    NEEDS_FAILURE = 4,
};

static const struct {
    const char *name, *remedy;
    unsigned since, flags;
} features[FEATURES] = {
    [ARGUMENT_AFTER_ENV] = {"an ARG that overrides an ENV of an earlier step or of the base image",
                            "later steps get the value of ENV, so rename the ARG", BUILDER_BUILDKIT,
                            CLASSIC},
    [BASE_VOLUME] = {"a RUN that writes below a VOLUME of the base image",
                     "such writes are lost, so use COPY for them", SINCE(37), CLASSIC},
    [CHECKSUM] = {"ADD --checksum", "check the file with sha256sum in a RUN", SINCE(33), CERTAIN},
    [DEFAULT_IF_UNSET] = {"${NAME-WORD} and ${NAME+WORD}", "write :- or :+", UNKNOWN, 0},
    [DERIVED_ARGUMENT] = {"an inherited ARG whose default has a variable that ENV changes later",
                          "declare it again after FROM", SINCE(41), CLASSIC},
    [DOCUMENT] = {"here-documents", "move the text into a file", SINCE(33), CERTAIN | CLASSIC},
    [DOCUMENT_DETAILS] = {"variables and interpreters in here-documents",
                          "move the text into a file", SINCE(36), 0},
    [DOCUMENT_ESCAPES] = {"backslashes and single quotes in an expanded here-document",
                          "quote its delimiter, or move the text into a file", BUILDER_BUILDKIT, 0},
    [EXCLUDE] = {"--exclude", "list the files in .dockerignore", SINCE(38), CERTAIN},
    [EXCLUDE_IN_VARIABLE] = {"--exclude with variables or escapes in the source",
                             "start the pattern with **/", IMAGE_REWRITE_EXCLUDE_FIXED, CERTAIN},
    [GIT_SOURCE] = {"ADD of a git repository", "run git clone in a RUN", SINCE(38),
                    CERTAIN | CLASSIC},
    [LINK] = {"--link", "remove the flag", SINCE(41), CERTAIN},
    [NETWORK] = {"RUN --network", "remove the flag", SINCE(30), CERTAIN},
    [NETWORK_NONE] = {"RUN --network=none in a chroot",
                      "the step would have this machine's network, so remove the flag if it may",
                      BUILDER_BUILDKIT, CERTAIN},
    [PARENTS] = {"COPY --parents", "copy each directory in a step of its own", SINCE(40), CERTAIN},
    [PATTERN] = {"patterns and ? in variables, such as ${NAME#PATTERN}",
                 "compute the value in a RUN", SINCE(37), 0},
    [PLATFORM_ARGUMENT] = {"TARGETARCH and the other platform arguments",
                           "they are empty unless build.args sets them", ANY_BUILDAH, CLASSIC},
    [RELATIVE_MOUNT] = {"a relative target of RUN --mount", "write an absolute path", SINCE(29),
                        CERTAIN},
    [RELATIVE_SECRET] = {"a secret's target relative to WORKDIR", "write an absolute path",
                         SINCE(29), 0},
    [REQUIRED_SECRET] = {"a secret's `required` without a value", "write required=true", SINCE(31),
                         CERTAIN},
    [SECRET_VARIABLE] = {"a secret with env=", "read the file /run/secrets/ID in the command",
                         UNKNOWN, CERTAIN},
    [START_INTERVAL] = {"HEALTHCHECK --start-interval",
                        "set healthcheck.start_interval in the Compose file", SINCE(37), CERTAIN},
    [SYMBOLIC_MODE] = {"a symbolic mode in --chmod", "write an octal mode, such as 755", UNKNOWN,
                       CERTAIN},
    [UNMATCHED_WILDCARD] = {"a COPY --from whose wildcards match nothing",
                            "if that is the error, copy their directory instead", BUILDER_BUILDKIT,
                            CLASSIC | NEEDS_FAILURE},
    [UNPACK] = {"ADD --unpack", "use COPY, and tar in a RUN", UNKNOWN, CERTAIN},
    [WORKDIR_OWNER] = {"a new WORKDIR that belongs to the user of that line",
                       "it may get another owner, so create it in a RUN before that",
                       BUILDER_BUILDKIT, CLASSIC},
    [WRITABLE_MOUNT] = {"discarding the writes to a bind mount", "later steps may see them",
                        SINCE(39), 0},
};

/* What a stage passes on to its children. */
struct stage_state {
    bool has_volumes, has_derived_argument, has_user;
    bool has_changed_argument; /* an ENV follows the derived ARG */
    /* The names in its own ENV steps. `repeated` has those that are set to their own value. */
    struct name_index variables, repeated;
    const struct stage_state *parent;
    const struct image_base *base;
};

struct finder {
    const struct image_builder *builder;
    const struct dockerfile_step *step;
    bool is_reported[FEATURES];
    bool handles_workdirs, has_user_step;
    struct image_gap *gaps, **end;
    struct arena *mem;
};

static void require_feature(struct finder *f, enum feature id)
{
    if (f->is_reported[id] || f->builder->version >= features[id].since ||
        (f->builder->version == BUILDER_CLASSIC && !(features[id].flags & CLASSIC)))
        return;
    struct image_gap *gap = *f->end = arena_alloc(f->mem, sizeof(*gap));

    *gap = (struct image_gap){.line = f->step->line,
                              .feature = features[id].name,
                              .remedy = features[id].remedy,
                              .since = features[id].since,
                              .is_certain = features[id].flags & CERTAIN,
                              .needs_failure = features[id].flags & NEEDS_FAILURE};
    f->end = &gap->next;
    f->is_reported[id] = true;
}

static bool matches(const char *pattern, const char *text)
{
    return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* ---- single steps ---- */

static void check_mount(struct finder *f, const struct dockerfile_mount *m)
{
    bool is_secret = dockerfile_mount_is(m, "secret") || dockerfile_mount_is(m, "ssh");

    if (m->target && !strchr("/$", *m->target))
        require_feature(f, is_secret ? RELATIVE_SECRET : RELATIVE_MOUNT);
    if (dockerfile_mount_is(m, "secret") && m->required && !*m->required)
        require_feature(f, REQUIRED_SECRET);
    if (m->env)
        require_feature(f, SECRET_VARIABLE);
    if (m->is_writable && dockerfile_mount_is(m, "bind"))
        require_feature(f, WRITABLE_MOUNT);
}

static void check_flags(struct finder *f)
{
    static const struct {
        const char *name;
        enum feature id;
    } flags[] = {{"checksum", CHECKSUM}, {"exclude", EXCLUDE}, {"keep-git-dir", GIT_SOURCE},
                 {"link", LINK},         {"network", NETWORK}, {"start-interval", START_INTERVAL},
                 {"parents", PARENTS},   {"unpack", UNPACK}};
    const char *mode = dockerfile_find_flag(f->step, "chmod", f->mem);
    const char *network = dockerfile_find_flag(f->step, "network", f->mem);
    struct dockerfile_mount mount;

    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        if (dockerfile_find_flag(f->step, flags[i].name, f->mem))
            require_feature(f, flags[i].id);
    }
    if (mode && !strchr(mode, '$') && strpbrk(mode, "+-="))
        require_feature(f, SYMBOLIC_MODE);
    if (network && strcmp(network, "none") == 0 && f->builder->uses_chroot)
        require_feature(f, NETWORK_NONE);
    if (!image_rewrite_handles_excludes(f->step, f->mem))
        require_feature(f, EXCLUDE_IN_VARIABLE);
    for (uint32_t i = 0; i < f->step->flags.count; i++) {
        if (dockerfile_read_mount(&mount, f->step->flags.items[i], f->mem))
            check_mount(f, &mount);
    }
}

/* The variables of commands are left to the shell. */
static void check_variables(struct finder *f)
{
    if (matches("@(RUN|CMD|ENTRYPOINT|HEALTHCHECK|SHELL|ONBUILD)", f->step->keyword))
        return;
    for (const char *at = f->step->arguments; (at = strstr(at, "${")) != NULL;) {
        for (at += 2; ascii_is_alnum(*at) || *at == '_';)
            at++;
        if (*at == '-' || *at == '+')
            require_feature(f, DEFAULT_IF_UNSET);
        else if ((*at && strchr("#%/?", *at)) || strncmp(at, ":?", 2) == 0)
            require_feature(f, PATTERN);
    }
}

static void check_documents(struct finder *f)
{
    const char *text = arena_str(f->mem, f->step->documents);

    if (!*text || dockerfile_step_is(f->step, "ONBUILD"))
        return;
    require_feature(f, DOCUMENT);
    if (f->is_reported[DOCUMENT])
        return;
    if (strchr(text, '$') || strncmp(text, "#!", 2) == 0)
        require_feature(f, DOCUMENT_DETAILS);
    if (dockerfile_step_copies(f->step) && f->step->has_unquoted_document && strpbrk(text, "\\'"))
        require_feature(f, DOCUMENT_ESCAPES);
}

static void check_words(struct finder *f)
{
    const struct dockerfile_words *words = &f->step->words;
    bool is_from_stage = dockerfile_find_flag(f->step, "from", f->mem) != NULL;

    for (uint32_t i = 0; i < words->count; i++) {
        if (dockerfile_step_is(f->step, "ADD") && i + 1 < words->count &&
            matches("@(git@*:*|git://*|http?(s)://*.git?(#*))", words->items[i]))
            require_feature(f, GIT_SOURCE);
        if (is_from_stage && i + 1 < words->count && strpbrk(words->items[i], "*?["))
            require_feature(f, UNMATCHED_WILDCARD);
        if (dockerfile_step_is(f->step, "ARG") &&
            matches("@(TARGET|BUILD)@(PLATFORM|OS|ARCH|VARIANT)", words->items[i]))
            require_feature(f, PLATFORM_ARGUMENT);
    }
}

/* ---- steps that depend on earlier ones ---- */

bool image_gaps_is_user(const char *user)
{
    return !matches("?(root|0)?(:*)", user);
}

static void check_owner(struct finder *f, struct stage_state *s)
{
    const struct dockerfile_step *step = f->step;

    if (dockerfile_step_is(step, "USER")) {
        s->has_user = image_gaps_is_user(step->arguments);
        f->has_user_step = true;
    }
    if (!dockerfile_step_is(step, "WORKDIR") ||
        (f->handles_workdirs && image_rewrite_workdir_differs(step, f->has_user_step, f->mem)))
        return;
    if (f->builder->kind == BUILDER_DOCKER
            ? s->has_user
            : image_rewrite_workdir_differs(step, s->has_user, f->mem))
        require_feature(f, WORKDIR_OWNER);
}

static struct bytes name_of(const char *assignment)
{
    return bytes_of(assignment, strcspn(assignment, "="));
}

/* `ENV NAME=$NAME` keeps the value of an ARG, so a later ARG without a default has the same one. */
static void record_variables(struct finder *f, struct stage_state *s)
{
    const struct dockerfile_words *words = &f->step->words;

    for (uint32_t i = 0; i < words->count; i++) {
        struct bytes name = name_of(words->items[i]);
        bool is_pair = words->items[i][name.len] == '=';
        const char *value = is_pair                ? words->items[i] + name.len + 1
                            : i + 1 < words->count ? words->items[i + 1]
                                                   : "";
        bool repeats = *value == '$' && bytes_equal(ascii_trim(bytes_str(value + 1), "{}"), name);

        (void)name_index_add(repeats ? &s->repeated : &s->variables, name, f->step, f->mem);
        if (!is_pair) /* ENV NAME VALUE */
            return;
    }
}

static bool overrides_variable(const struct stage_state *s, const char *argument)
{
    struct bytes name = name_of(argument);

    for (uint32_t depth = 0; depth < ANCESTORS_MAX; depth++, s = s->parent) {
        if (name_index_find(&s->variables, name) ||
            (argument[name.len] && name_index_find(&s->repeated, name)))
            return true;
        if (!s->parent)
            return name_index_find(&s->base->variables, name) != NULL;
    }
    return true;
}

static void check_arguments(struct finder *f, const struct stage_state *s)
{
    for (uint32_t i = 0; i < f->step->words.count; i++) {
        if (overrides_variable(s, f->step->words.items[i]))
            require_feature(f, ARGUMENT_AFTER_ENV);
    }
}

static void check_step(struct finder *f, struct stage_state *s)
{
    const struct dockerfile_step *step = f->step;

    check_flags(f);
    check_variables(f);
    check_documents(f);
    check_words(f);
    check_owner(f, s);
    if (dockerfile_step_is(step, "ENV"))
        record_variables(f, s);
    if (dockerfile_step_is(step, "ARG") && step->stage)
        check_arguments(f, s);
    if (dockerfile_step_is(step, "RUN") && s->has_volumes)
        require_feature(f, BASE_VOLUME);
    /* image_rewrite.c repeats the parent's ARG, which then sees the parent's last ENV. */
    if (dockerfile_step_is(step, "FROM") && s->has_changed_argument)
        require_feature(f, DERIVED_ARGUMENT);
    if (dockerfile_step_is(step, "ARG") && step->stage && strchr(step->arguments, '$'))
        s->has_derived_argument = true;
    if (dockerfile_step_is(step, "ENV") && s->has_derived_argument)
        s->has_changed_argument = true;
}

static struct stage_state inherit_state(const struct stage_state *parent)
{
    struct stage_state s = *parent;

    s.variables = s.repeated = (struct name_index){0};
    s.parent = parent;
    return s;
}

static struct stage_state begin_state(const struct image_base *base)
{
    return (struct stage_state){
        .has_volumes = base->has_volumes, .has_user = base->has_user, .base = base};
}

const struct image_gap *image_gaps_find(const struct dockerfile *file,
                                        const struct image_builder *builder,
                                        const struct image_base *bases, struct arena *mem)
{
    struct stage_state *states = arena_array(mem, file->stages_n + 1, sizeof(*states));
    struct finder f = {.builder = builder,
                       .handles_workdirs = image_rewrite_handles_workdirs(file, builder, mem),
                       .end = &f.gaps,
                       .mem = mem};

    for (f.step = file->steps; f.step; f.step = f.step->next) {
        const struct dockerfile_stage *stage = f.step->stage;
        struct stage_state *s = &states[stage ? stage->index : file->stages_n];

        if (stage && !stage->is_used)
            continue;
        if (stage && f.step == stage->from)
            *s = stage->parent ? inherit_state(&states[stage->parent->index])
                               : begin_state(&bases[stage->index]);
        check_step(&f, s);
    }
    return f.gaps;
}

/* ---- the cache ---- */

/* Newer versions hash the mounted files, but only those of the context, and only if the type is written. */
static bool is_missing_from_cache_key(const struct dockerfile_mount *m, unsigned version)
{
    return m->from || (dockerfile_mount_is(m, "bind") &&
                       (version < SINCE(42) || !m->type || (m->source && strchr(m->source, '$'))));
}

bool image_gaps_has_unsafe_cache(const struct dockerfile *file, const struct image_builder *builder,
                                 struct arena *mem)
{
    struct dockerfile_mount mount;

    if (builder->kind == BUILDER_DOCKER)
        return false;
    for (const struct dockerfile_step *step = file->steps; step; step = step->next) {
        if (!step->stage || !step->stage->is_used)
            continue;
        if (step->documents.len && builder->version < SINCE(35))
            return true;
        for (uint32_t i = 0; i < step->flags.count; i++) {
            if (dockerfile_read_mount(&mount, step->flags.items[i], mem) &&
                is_missing_from_cache_key(&mount, builder->version))
                return true;
        }
    }
    return false;
}
