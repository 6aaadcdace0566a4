#ifndef KITH_COMPOSE_PROJECT_H
#define KITH_COMPOSE_PROJECT_H
/*
 * Loads a Compose project as `docker compose` does. The stages:
 *
 *     find the files, read .env   project.c, dotenv.h
 *     for each document           parse.h, interpolate.h, canonical.h, then `include` and `extends`
 *     merge the documents         merging.h
 *     complete and check          normalize.h, traefik.h
 *
 * The loader does no I/O of its own: files and the environment come from the caller.
 */
#include "formats/compose/interpolate.h"

#define COMPOSE_MAX_FILES 1024u /* read for one project */

#define COMPOSE_NOT_STANDALONE                                                                     \
    "a Compose file that is sent over HTTP cannot use local files: use `kith deploy`"
#define COMPOSE_NOT_STORED "is not in the stored source: use `kith deploy`"

enum compose_file_type { COMPOSE_ABSENT, COMPOSE_REGULAR, COMPOSE_DIRECTORY, COMPOSE_SPECIAL };

struct compose_file_info {
    uint32_t uid, gid;
    uint16_t mode;
    bool is_database; /* it is empty, or an SQLite database */
};

/* The caller's file access. Paths are absolute, except for "-", which is standard input. */
struct compose_files {
    /* Appends at most COMPOSE_FILE_MAX_BYTES. Returns 0 or -errno, with -ENODATA for COMPOSE_NOT_STORED. For a path
     * that ends with a slash, it appends the names in that directory, in order and one per line. */
    int (*read)(void *arg, const char *path, struct buf *ret);
    enum compose_file_type (*type)(void *arg, const char *path);
    void *arg;
    bool standalone; /* there is only the Compose file: see standalone.h */
    /* Describes a regular file, or returns false. May be NULL. */
    bool (*describe)(void *arg, const char *path, struct compose_file_info *ret);
    /* Replaces `read` for the project's .env and --env-file. May be NULL. */
    int (*read_variables)(void *arg, const char *path, struct buf *ret);
};

struct compose_list {
    const char *const *items;
    uint32_t count;
};

struct compose_options {
    struct compose_files files;
    const char *working_directory;             /* absolute */
    const char *const *environment;            /* NAME=VALUE, ended by NULL */
    const struct compose_variables *variables; /* they override the environment; may be NULL */
    /* -f; default: COMPOSE_FILE, or the standard names in the working directory or a parent. */
    struct compose_list paths;
    struct compose_list env_files; /* --env-file; default: .env in the project directory */
    struct compose_list profiles;  /* --profile; default: COMPOSE_PROFILES */
    struct compose_list services;  /* only these and their dependencies are active; default: all */
    const char *name;              /* -p, or NULL */
    /* The stack's stored variables, which overlay `env_file: .env`. A null value removes a name. May be NULL. */
    const struct tree *stored;
};

struct compose_project {
    const char *name;
    bool named; /* false: the name is that of the directory */
    const char *directory;
    const struct tree *paths;       /* of its Compose files */
    const struct tree *stored;      /* as in the options */
    struct tree *model;             /* canonical, with the active services and their resources */
    const struct tree *proxy_model; /* that of x-kith.traefik.project, not normalized; or NULL */
    const struct tree *labelled;    /* `model` before x-kith.traefik has rewritten it; or NULL */
    struct tree *inactive;          /* the other services, by name */
    const struct tree *enabled;     /* the services of the active profiles, whether named or not */
    struct tree *notes;             /* for the plan, as in translation.h */
    struct compose_scope scope;
    struct compose_files files;
};

/* Returns false with the reasons in c->errors. The result is allocated in c->mem. Its name is set as soon as it is
 * known, even if a later stage fails. */
bool compose_load(struct compose_project *ret, struct compose_context *c,
                  const struct compose_options *options);

/* Reads a file that the project names at `at`. With `as_text`, byte-order marks are resolved. Returns false after
 * reporting an error. */
bool compose_read(struct compose_context *c, const struct compose_files *files, const char *path,
                  bool as_text, struct compose_at at, struct bytes *ret);

#endif
