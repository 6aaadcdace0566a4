#include "formats/compose/origin.h"

#include "formats/compose/scalars.h"

#include <string.h>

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
static char *read_config(const struct compose_files *files, const char *root, struct arena *mem)
{
    char *link = first_line(read_text(files, root, ".git", mem));
    const char *git =
        scalars_join_path(mem, root, strncmp(link, "gitdir: ", 8) == 0 ? link + 8 : ".git");

    git = scalars_join_path(mem, git, first_line(read_text(files, git, "commondir", mem)));
    return read_text(files, git, "config", mem);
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

const char *compose_origin(const struct compose_project *project, struct arena *mem)
{
    const struct compose_files *files = &project->files;
    const char *root = project->directory;

    while (strcmp(root, "/") != 0 &&
           files->type(files->arg, scalars_join_path(mem, root, ".git")) == COMPOSE_ABSENT)
        root = scalars_directory_of(mem, root);
    const char *remote = find_origin_url(read_config(files, root, mem));
    const char *path = project->directory + strlen(root);

    if (!remote)
        return project->directory;
    return *path ? arena_printf(mem, "%s#%s", remote, path + (*path == '/')) : remote;
}
