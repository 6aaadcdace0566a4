#ifndef KITH_ADMIN_BACKUP_PASSWORD_H
#define KITH_ADMIN_BACKUP_PASSWORD_H
/*
 * Creates and rotates the passwords of repositories. Each is a secret, and a file in the operator's directory:
 * backup-password, or SECRET.backup-password for another secret. The functions behave like those of backup_client.h.
 */
#include "client/admin/backup_client.h"

/* Sets the default secret from its file, which is created if neither exists. */
int backup_password_init(struct backup_client *b);
/* Changes the password of the repositories that use this secret. A second call completes an interrupted one. */
int backup_password_rotate(struct backup_client *b, const char *secret);

#endif
