#ifndef KITH_DOCKER_DOCKER_VOLUMES_H
#define KITH_DOCKER_DOCKER_VOLUMES_H
/* Creates volumes by uploading data that nothing writes to, and waits until they are ready. Owners, modes and times are
 * kept. The functions return an exit status, and have reported any error on stderr. */
#include "client/docker/docker_project.h"
#include "workload/image/image_work.h"

/* `source` is as for upload_import(). */
int docker_volumes_import_files(struct connection *conn, const char *source,
                                struct change_volume request);
int docker_volumes_import(struct connection *conn, const char *docker_volume,
                          struct change_volume request);
/* For DOCKER_IMPORT_VOLUMES: imports all of p->data. After a failure it removes the volumes that it has created, so
 * that the command can be repeated. */
int docker_volumes_import_all(const struct docker_project *p, struct image_work *work);

#endif
