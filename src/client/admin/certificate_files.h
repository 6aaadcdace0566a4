#ifndef KITH_ADMIN_CERTIFICATE_FILES_H
#define KITH_ADMIN_CERTIFICATE_FILES_H
/* Finds the certificates in the files of another proxy: PEM files, and acme.json of Traefik 1 to 3. It only pairs each
 * chain with its key. The daemon validates them. */
#include "lib/base/arena.h"

#define CERTIFICATE_FILES_MAX_BYTES (32u << 20) /* of one file */

struct certificate_file {
    const char *label; /* the file, or the main name in acme.json */
    struct bytes pem;  /* the chain and the key */
    struct certificate_file *next;
};

/* The path "-" is standard input. PEM files that lack either a certificate or a key are joined into one. *ret is in
 * `mem`, and is not NULL on success. Returns an exit status, and has reported any error. */
int certificate_files_read(struct certificate_file **ret, const char *const *paths, size_t count,
                           struct arena *mem);

#endif
