#include "api/ui/manual.h"

#include "lib/os/file.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#define FILE_MAX        (8u << 20)
#define PATH_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./"

/* The pages share the dashboard's origin, so they may load only their own files, and send no request from a script. */
static const struct response_header headers[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; "
     "form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cache-Control", "no-cache"},
    {NULL, NULL}};

const char *manual_find_directory(struct arena *mem)
{
    char self[PATH_MAX] = "";
    char *slash =
        readlink("/proc/self/exe", self, sizeof(self) - 1) > 0 ? strrchr(self, '/') : NULL;

    if (slash)
        *slash = '\0';
    const char *built = arena_printf(mem, "%s/manual", self);

    return access(built, F_OK) == 0 ? built : arena_printf(mem, "%s/../share/kith/manual", self);
}

static const char *find_type(const char *name)
{
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".svg", "image/svg+xml"},
                                           {".png", "image/png"}};
    const char *extension = strrchr(name, '.');

    for (size_t i = 0; extension && i < sizeof(types) / sizeof(types[0]); i++) {
        if (strcmp(extension, types[i][0]) == 0)
            return types[i][1];
    }
    return "text/plain; charset=utf-8";
}

void manual_serve(struct exchange *x, const char *directory, struct bytes path)
{
    const char *name = arena_str(&x->mem, path);
    bool is_inside = strspn(name, PATH_CHARACTERS) == path.len && !strstr(name, "..");
    int r = is_inside ? file_read(&x->response.body,
                                  arena_printf(&x->mem, "%s/%s", directory, name), FILE_MAX)
                      : FILE_ABSENT;

    if (r == 0) {
        x->response.status = 200;
        x->response.type = find_type(name);
        x->response.headers = headers;
    } else if (access(directory, F_OK)) {
        response_error(x, 404, "not_found",
                       "the manual is not installed on this host: install the package kith, or run "
                       "scripts/site in the checkout");
    } else if (r == FILE_ABSENT || r == -EISDIR || r == -ENOTDIR || r == -ENAMETOOLONG) {
        response_error(x, 404, "not_found",
                       "the manual has no such page: its index is /ui/manual/index.html");
    } else {
        response_error(x, 503, "not_readable", "this page of the manual cannot be read: %s",
                       strerror(r == FILE_TOO_LONG ? EFBIG : -r));
    }
}
