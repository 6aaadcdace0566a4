#ifndef KITH_ADMIN_STATE_RESTORE_H
#define KITH_ADMIN_STATE_RESTORE_H
/*
 * `kith cluster restore`: prepares the data directories of a cluster that starts again from a backup of its state. No
 * daemon runs meanwhile, and an interrupted step can be repeated.
 *
 * The operator's side turns the backup into a bundle: its records, and the sealing keys that the issuer key opens
 * (core/control/secrets/keyring.h). So the issuer key never reaches a host. A bundle is a secret, and is not stored.
 *
 * A host whose disk has the data of a former host takes that host's id, so all rows that locate data stay valid. The
 * former hosts' admissions are not restored, because the id may now have another key.
 *
 * The functions return an exit status, and have reported a failure.
 */
#include "core/wire/gen/trust.h"

/* Appends the bundle of the backup at `path`, which must be of keys->cluster. If `keys` has only that id, the bundle
 * opens no secrets, and serves only further hosts. */
int state_restore_read(struct buf *ret, const char *path, const struct cluster_keys *keys);

/* Appends the survey of the data directory `dir` (restore_homes.h), and changes nothing. Append those of all hosts
 * to the bundle before you install it. */
int state_restore_survey(struct buf *out, const char *dir, struct bytes bundle);

/* Chooses the identity in the data directory `dir`, and moves previous state to DIR/before-restore-ID. The founder also
 * gets the restored state, and the file DIR/restored. */
int state_restore_install(const char *dir, struct bytes bundle, bool founder);

#endif
