#include "formats/compose/origin.h"

#include "formats/compose/scalars.h"

#include <string.h>

#define SHA1_DIGITS   40
#define SHA256_DIGITS 64

/* Returns "" if the file cannot be read. */
static char *read_text(const struct compose_files *files, const char *directory, const char *name,
                       struct arena *mem)
{
    struct buf text = {0};

    (void)files->read(files->arg, scalars_join_path(mem, directory, name), &text);
    char *copy = arena_str(mem, buf_bytes(&text));

    buf_deinit(&text);
    return copy;
}

static char *first_line(char *text)
{
    text[strcspn(text, "\r\n")] = '\0';
    return text;
}

/* In a worktree or submodule, .git is a file that names the real directory. */
static const char *find_git_directory(const struct compose_files *files, const char *root,
                                      struct arena *mem)
{
    char *link = first_line(read_text(files, root, ".git", mem));

    return scalars_join_path(mem, root, strncmp(link, "gitdir: ", 8) == 0 ? link + 8 : ".git");
}

/* Reads a file that all worktrees of the repository share. */
static char *read_common(const struct compose_files *files, const char *root, const char *name,
                         struct arena *mem)
{
    const char *git = find_git_directory(files, root, mem);

    git = scalars_join_path(mem, git, first_line(read_text(files, git, "commondir", mem)));
    return read_text(files, git, name, mem);
}

/* https://user:token@host/a/b.git and git@host:a/b both become host/a/b. */
static const char *normalize_git_url(char *url)
{
    char *scheme = strstr(url, "://");

    url = scheme ? scheme + 3 : url;
    char *at = memrchr(url, '@', strcspn(url, "/"));

    url = at ? at + 1 : url;
    if (!scheme && strchr(url, ':'))
        *strchr(url, ':') = '/';
    size_t len = strlen(url);

    if (len > 4 && strcmp(url + len - 4, ".git") == 0)
        url[len - 4] = '\0';
    return url;
}

static const char *find_origin_url(char *config)
{
    bool in_origin = false;

    for (char *line; (line = strsep(&config, "\r\n")) != NULL;) {
        line += strspn(line, " \t");
        if (*line == '[')
            in_origin = strncmp(line, "[remote \"origin\"]", 17) == 0;
        else if (in_origin && strncmp(line, "url", 3) == 0)
            return normalize_git_url(line + 3 + strspn(line + 3, " \t="));
    }
    return NULL;
}

static const char *find_checkout(const struct compose_project *project, struct arena *mem)
{
    const struct compose_files *files = &project->files;
    const char *root = project->directory;

    while (strcmp(root, "/") != 0 &&
           files->type(files->arg, scalars_join_path(mem, root, ".git")) == COMPOSE_ABSENT)
        root = scalars_directory_of(mem, root);
    return root;
}

const char *compose_origin(const struct compose_project *project, struct arena *mem)
{
    const char *root = find_checkout(project, mem);
    const char *remote = find_origin_url(read_common(&project->files, root, "config", mem));
    const char *path = project->directory + strlen(root);

    if (!remote)
        return project->directory;
    return *path ? arena_printf(mem, "%s#%s", remote, path + (*path == '/')) : remote;
}

/* Each line of packed-refs is "ID NAME". */
static const char *find_packed_ref(char *refs, const char *name)
{
    for (char *line; (line = strsep(&refs, "\r\n")) != NULL;) {
        const char *id = strsep(&line, " ");

        if (line && strcmp(line, name) == 0)
            return id;
    }
    return "";
}

const char *compose_commit(const struct compose_project *project, struct arena *mem)
{
    const struct compose_files *files = &project->files;
    const char *root = find_checkout(project, mem);
    const char *id =
        first_line(read_text(files, find_git_directory(files, root, mem), "HEAD", mem));

    if (strncmp(id, "ref: ", 5) == 0) {
        const char *name = id + 5;

        id = first_line(read_common(files, root, name, mem));
        if (!*id)
            id = find_packed_ref(read_common(files, root, "packed-refs", mem), name);
    }
    size_t digits = strspn(id, "0123456789abcdef");

    return !id[digits] && (digits == SHA1_DIGITS || digits == SHA256_DIGITS) ? id : "";
}
