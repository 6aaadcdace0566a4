#ifndef KITH_DEPLOY_PROJECT_CLIENT_H
#define KITH_DEPLOY_PROJECT_CLIENT_H
/*
 * Asks the script deploy/kith-ssh for the parts of a project. Only a Compose loader knows which variables and files a
 * project uses, so the host asks for each when it needs it.
 *
 * A request is the line "kith-request VERB ARGUMENT" on standard output. The response is a line with a length and then
 * so many bytes, or the line "-" if there is no such thing. Paths are the client's absolute paths.
 *
 *     directory, user    the working directory, and the login name
 *     variable NAME      the value of an exported variable
 *     type PATH          "file", "directory" or "special"
 *     read PATH          the content of a file
 *     pack-file PATH     a tar archive of one file
 *     list PATH          the names below a directory, one "./NAME" per line
 *     member ./NAME      selects one of those names; it has no response
 *     pack PATH          the selected names, in one or more tar archives
 *
 * The loader's callbacks cannot fail, so these functions report an error and exit. They run in a build sandbox, which
 * cleans up. Results are allocated in `mem`.
 */
#include "client/connection/connection.h"
#include "client/deploy/archive_input.h"
#include "formats/compose/dockerignore.h"

/* The value of --archive that selects this protocol. */
#define PROJECT_CLIENT_ARCHIVE "kith-ssh:1"

/* The result is NUL-terminated. Its data is NULL if there is no such thing. */
struct bytes project_client_ask(struct archive_input *in, const char *verb, const char *argument,
                                struct arena *mem);

/* Copies the file at `path` into the directory `into`. */
void project_client_fetch_file(struct archive_input *in, const char *path, const char *into,
                               struct arena *mem);

/* Copies the contents of the directory at `path` into `into`. */
void project_client_fetch_directory(struct archive_input *in, const char *path,
                                    const struct dockerignore *ignored, const char *into,
                                    struct arena *mem);

/* The other side: replaces this process with the script, which runs `kith` with these NULL-terminated arguments on the
 * connection's host: through ssh, or directly for root at a daemon's socket. Returns an exit status after an error. */
int project_client_exec(struct connection *conn, const char *const *arguments, struct arena *mem);

/* Whether this process runs as root on the connection's host, and that has buildah. */
bool project_client_can_build_here(const struct connection *conn);

#endif
