#ifndef KITH_DOCKER_DOCKER_EXPORT_H
#define KITH_DOCKER_DOCKER_EXPORT_H
/*
 * Moves a stack to Docker Compose on this host: the reverse of docker_import.h. It writes the project
 * (exported_project.h), loads the images, and copies the data while the stack serves. Then it holds the stack, which
 * stops its instances, copies the last changes, starts the containers, and removes the stack's services.
 *
 * It commits just before the containers start, because Docker cannot hold their clients. An earlier failure returns to
 * Kith, and removes what the export has created. The stack's volumes are only read, and stay.
 *
 * The journal (docker_session.h) has these keys:
 *
 *     directory    that of the project
 *     volumes      those that it creates in Docker
 *     committed    the containers may have started
 *     removing     they run, and the stack may have no services to return to
 */
#include "client/connection/connection.h"

struct docker_export_request {
    const char *stack;
    const char *directory; /* NULL: STACK-docker in the working directory */
    bool force;
    bool cancel; /* only return to Kith */
};

/* Returns an exit status, in a child process too, and has reported any error on stderr. */
int docker_export_run(struct connection *conn, const struct docker_export_request *request);

#endif
