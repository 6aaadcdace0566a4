#include "client/remote/contexts.h"

#include "lib/base/name_syntax.h"
#include "lib/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX_BYTES 65536
#define SPACE          " \t\r\n"
#define BOM            "\xef\xbb\xbf"

bool contexts_name_ok(const char *name)
{
    return label_is_valid(bytes_str(name)) && strcmp(name, CONTEXTS_LOCAL) != 0;
}

static int read_text(char **ret, const char *directory, const char *file, struct arena *mem)
{
    struct buf text = {0};
    int r = file_read(&text, arena_printf(mem, "%s/%s", directory, file), FILE_MAX_BYTES);

    *ret = arena_str(mem, buf_bytes(&text));
    *ret += bytes_starts(buf_bytes(&text), bytes_str(BOM)) ? strlen(BOM) : 0;
    buf_deinit(&text);
    return r;
}

static const char *read_word(const char *directory, const char *file, struct arena *mem)
{
    char *text;

    read_text(&text, directory, file, mem);
    text[strcspn(text, SPACE)] = '\0';
    return text;
}

static int write_text(const char *directory, const char *file, const char *text, struct arena *mem)
{
    int r = file_make_directory(directory, 0700);

    return r ? r : file_write(arena_printf(mem, "%s/%s", directory, file), bytes_str(text), 0600);
}

bool contexts_parse(struct kith_context *c, char *text)
{
    char *rest = NULL;

    for (char *at = strtok_r(text, "\r\n", &rest); at; at = strtok_r(NULL, "\r\n", &rest)) {
        at += strspn(at, SPACE);
        for (size_t len = strlen(at); len && strchr(SPACE, at[len - 1]); len--)
            at[len - 1] = '\0';
        if (*at && !contexts_add(c, at))
            return false;
    }
    return true;
}

int contexts_load(struct kith_context *ret, const char *base, const char *name)
{
    char *text;

    *ret = (struct kith_context){0};
    ret->name = arena_str(&ret->mem, bytes_str(name));
    ret->directory = arena_printf(&ret->mem, "%s/contexts/%s", base, name);
    int r = read_text(&text, ret->directory, "hosts", &ret->mem);
    const char *last = read_word(ret->directory, "last-host", &ret->mem);

    if (!contexts_parse(ret, text))
        return FILE_TOO_LONG;
    for (uint32_t i = 0; i < ret->hosts_n; i++) {
        if (strcmp(ret->hosts[i], last) == 0)
            ret->first = i;
    }
    return r;
}

void contexts_deinit(struct kith_context *c)
{
    arena_deinit(&c->mem);
    *c = (struct kith_context){0};
}

bool contexts_add(struct kith_context *c, const char *address)
{
    for (uint32_t i = 0; i < c->hosts_n; i++) {
        if (strcmp(c->hosts[i], address) == 0)
            return true;
    }
    if (c->hosts_n == CONTEXTS_HOSTS_MAX)
        return false;
    c->hosts[c->hosts_n++] = arena_str(&c->mem, bytes_str(address));
    return true;
}

int contexts_save(struct kith_context *c)
{
    struct buf text = {0};

    for (uint32_t i = 0; i < c->hosts_n; i++)
        buf_printf(&text, "%s\n", c->hosts[i]);
    int r = write_text(c->directory, "hosts", buf_cstr(&text), &c->mem);

    buf_deinit(&text);
    return r;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

int contexts_remove(struct kith_context *c)
{
    return nftw(c->directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS) ? -errno : 0;
}

void contexts_prefer(struct kith_context *c, uint32_t index)
{
    if (index != c->first)
        (void)write_text(c->directory, "last-host", c->hosts[index], &c->mem);
    c->first = index;
}

static int is_context(const struct dirent *entry)
{
    return contexts_name_ok(entry->d_name);
}

const char **contexts_list_names(const char *base, uint32_t *ret_n, struct arena *mem)
{
    struct dirent **entries = NULL;
    int n = scandir(arena_printf(mem, "%s/contexts", base), &entries, is_context, alphasort);

    *ret_n = n > 0 ? (uint32_t)n : 0;
    const char **names = arena_array(mem, *ret_n + 1, sizeof(*names));

    for (int i = 0; i < n; i++) {
        names[i] = arena_str(mem, bytes_str(entries[i]->d_name));
        free(entries[i]);
    }
    free(entries);
    return names;
}

const char *contexts_current(const char *base, struct arena *mem)
{
    const char *name = read_word(base, "current-context", mem);

    return *name ? name : CONTEXTS_LOCAL;
}

int contexts_use(const char *base, const char *name, struct arena *mem)
{
    return write_text(base, "current-context", arena_printf(mem, "%s\n", name), mem);
}
