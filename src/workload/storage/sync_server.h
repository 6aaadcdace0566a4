#ifndef KITH_BACKUP_SYNC_SERVER_H
#define KITH_BACKUP_SYNC_SERVER_H
/*
 * The steps of synchronous replication on the database's host (core/control/storage/sync_home.h).
 *
 * SQL runs through psql in the container, as the owner of the data directory and as the superuser POSTGRES_USER. The
 * steps that release commits use none, because waiting clients may hold every connection.
 *
 * The receiver's role and its rule in pg_hba.conf exist only until it has connected.
 */
#include "workload/storage/pool_set.h"

bool sync_server_run(struct pool_set *s);

#endif
