#ifndef KITH_IMAGE_IMAGE_CDI_H
#define KITH_IMAGE_IMAGE_CDI_H
/*
 * `kith-image cdi NAME...`: looks up CDI devices for kith-run, which is linked statically and has no parser.
 *
 * It reads the files *.json and *.yaml of /etc/cdi and /var/run/cdi. A device of the second directory overrides one of
 * the first; two files of one directory that define it are an error. An invalid file only matters if a device is found
 * in no other.
 */

/* Prints the cdi_edits of these devices, encoded, and returns 0; or prints the reason and returns 1. */
int image_cdi_print(char *const *names, unsigned count);

#endif
