#ifndef KITH_RUNTIME_POSTGRES_CONFIG_H
#define KITH_RUNTIME_POSTGRES_CONFIG_H
/*
 * The lines that Kith adds to the configuration files in a PostgreSQL data directory while the server runs. They are
 * removed from every snapshot, and when the server exits. The functions return false with errno, and leave a file
 * alone if it is absent.
 */
#include "lib/base/buf.h"

#define POSTGRES_ROLE      "kith_copy"
#define POSTGRES_HBA_RULE  "host replication " POSTGRES_ROLE " all scram-sha-256"
#define POSTGRES_HBA_FILE  "pg_hba.conf"
#define POSTGRES_AUTO_CONF "postgresql.auto.conf"
/* Starts the name of a receiver, which continues with its session. */
#define POSTGRES_RECEIVER_PREFIX "kith_"
/* ALTER SYSTEM drops comments, so the odd value identifies the line. */
#define POSTGRES_WAL_KEEP_MB 257

enum postgres_line {
    POSTGRES_LINE_GATE,     /* synchronous_standby_names: commits wait for one receiver */
    POSTGRES_LINE_WAL_KEEP, /* wal_keep_size: segments are not recycled before they are copied */
    POSTGRES_LINE_HBA,      /* the receiver may connect */
};

/* `session` is only for the gate, and replaces any other. */
bool postgres_config_add(int pgdata, enum postgres_line line, const char *session);
bool postgres_config_remove(int pgdata, enum postgres_line line);
/* Removes all lines. With `in_place` no inode is created, but a crash can leave half a file. */
bool postgres_config_remove_all(int pgdata, bool in_place);
/* Appends the contents of POSTGRES_AUTO_CONF. Returns whether the gate of this session is in effect there, or with NULL
 * that of any. */
bool postgres_config_has_gate(int pgdata, const char *session, struct buf *ret);

#endif
