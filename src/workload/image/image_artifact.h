#ifndef KITH_CMD_IMAGE_ARTIFACT_H
#define KITH_CMD_IMAGE_ARTIFACT_H
/*
 * Artifacts: files that a process needs and its host lacks. They are fetched over HTTP or HTTPS, or from the host's own
 * files, and accepted only if their SHA-256 matches the service file.
 *
 * An artifact named .tar, .tar.gz, .tgz, .tar.xz, .txz, .tar.zst, .tar.bz2, .tbz2 or .zip is unpacked. Any other
 * becomes one executable file, named after the last segment of its URL.
 */
#include "workload/image/image_fetch.h"

/* Downloads, verifies and unpacks the artifact into f->root. Returns as fetch_step(). */
int artifact_fetch(struct fetch *f);

/* `kith-image get URL FILE`, which artifact_fetch() runs. Returns the exit status, and prints any error on stderr. */
int artifact_download(const char *url, const char *file);

#endif
