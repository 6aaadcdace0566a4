#ifndef KITH_CMD_IMAGE_ARTIFACT_H
#define KITH_CMD_IMAGE_ARTIFACT_H
/*
 * Artifacts: what a process needs and its host has not, fetched by HTTP, HTTPS or out of the host's own files, and
 * taken only if its SHA-256 is the one that the service file says.
 *
 * What is called .tar, .tar.gz, .tgz, .tar.xz, .txz, .tar.zst, .tar.bz2, .tbz2 or .zip is unpacked. All else is one
 * file by the last name of its URL, which can be run.
 */
#include "image/image_fetch.h"

/* Fills f->root. Returns as fetch_step(). */
int artifact_bring(struct fetch *f);

/* `kith-image get URL FILE`, which artifact_bring() runs: returns its exit status, and has said why on stderr. */
int artifact_get(const char *url, const char *file);

#endif
