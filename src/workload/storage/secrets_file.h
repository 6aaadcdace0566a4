#ifndef KITH_BACKUP_SECRETS_FILE_H
#define KITH_BACKUP_SECRETS_FILE_H
/* The secrets in a backup: a JSON object from names to values in base64. Only restic encrypts it. */
#include "core/wire/gen/backup.h"

/* The result is allocated in `mem`. */
struct bytes secrets_file_write(const struct backup_secret *secrets, uint32_t n, struct arena *mem);
/* Fills in ret->secrets. Returns false if the text is invalid. */
bool secrets_file_read(struct backup_result *ret, struct bytes text, struct arena *mem);

#endif
