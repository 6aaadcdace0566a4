#ifndef KITH_DOCKER_DOCKER_DOCTOR_H
#define KITH_DOCKER_DOCKER_DOCTOR_H
/* The check of `kith doctor` for projects that run in Docker again, although they were imported on this host. */
#include "client/connection/connection.h"
#include "client/diagnose/findings.h"

/* `conn` is through the daemon's socket. It adds no finding unless it can read the journals of imports, as root can. */
void docker_doctor_check(struct findings *f, struct connection *conn);

#endif
