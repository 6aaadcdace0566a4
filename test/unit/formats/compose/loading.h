#ifndef KITH_TEST_LOADING_H
#define KITH_TEST_LOADING_H
/* A project in /app with one Compose file, a few other files, and a few variables. */
#include "formats/compose/project.h"

#include "test.h"

#include <errno.h>
#include <string.h>

struct loading {
    struct arena mem;
    struct compose_context c;
    struct compose_project project;
    const char *text;
};

static inline const char *loading_file(const struct loading *l, const char *path)
{
    if (strcmp(path, "/app/compose.yaml") == 0)
        return l->text;
    if (strcmp(path, "/app/base.yaml") == 0)
        return "services: {a: {image: a, x-kith: {priority: 1}}}";
    if (strcmp(path, "/app/traefik.yml") == 0)
        return "entryPoints: {web: {address: ':80', http: {middlewares: [lan@docker]}}}";
    if (strcmp(path, "/app/mutual.toml") == 0)
        return "[tls.options.default.clientAuth]\nclientAuthType = 'RequireAndVerifyClientCert'";
    if (strcmp(path, "/app/template.yml") == 0)
        return "http: {middlewares: {m: {basicAuth: {users: ['{{ env \"USERS\" }}']}}}}";
    if (strcmp(path, "/app/nas.yml") == 0)
        return "http: {routers: {nas: {rule: 'Host(`nas.example`)', service: nas}},\n"
               "       services: {nas: {loadBalancer: {servers: [{url: 'http://192.0.2.9'}]}}}}";
    if (strcmp(path, "/app/web.env") == 0)
        return "# of web\nexport COLOUR='dark $BLUE'\nSIZE=\"${TAG}\" \nSHAPE=round # or so\nALONE\n";
    return strcmp(path, "/app/a.conf") == 0 || strcmp(path, "/app/data/b.conf") == 0 ? "text"
                                                                                     : NULL;
}

static inline int loading_read(void *arg, const char *path, struct buf *ret)
{
    if (!loading_file(arg, path))
        return -ENOENT;
    buf_str(ret, loading_file(arg, path));
    return 0;
}

static inline enum compose_file_type loading_type(void *arg, const char *path)
{
    if (strcmp(path, "/app/data") == 0 || strcmp(path, "/app/static") == 0)
        return COMPOSE_DIRECTORY;
    return loading_file(arg, path) ? COMPOSE_REGULAR : COMPOSE_ABSENT;
}

/* `named` is as in a partial deploy. */
static inline bool loading_begin_partial(struct loading *l, const char *text,
                                         struct compose_list named)
{
    struct compose_options options = {
        .files = {.read = loading_read, .type = loading_type, .arg = l},
        .working_directory = "/app",
        .services = named,
        .environment = (const char *const[]){"TAG=1.25", "HOME=/home/ada", "EMPTY=", NULL}};

    *l = (struct loading){.c.mem = &l->mem, .text = text};
    return compose_load(&l->project, &l->c, &options);
}

static inline bool loading_begin(struct loading *l, const char *text)
{
    return loading_begin_partial(l, text, (struct compose_list){0});
}

static inline void loading_end(struct loading *l)
{
    compose_context_deinit(&l->c);
    arena_deinit(&l->mem);
}

static inline void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("there is no \"%s\" in\n%s", part, text);
}

#endif
