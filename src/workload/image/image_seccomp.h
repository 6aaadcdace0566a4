#ifndef KITH_IMAGE_IMAGE_SECCOMP_H
#define KITH_IMAGE_IMAGE_SECCOMP_H
/*
 * Adjusts the seccomp profile of containers-common to what Docker's allows. That profile is made for nested and
 * rootless containers, so it lets any process create a user namespace, and with it reach much more of the kernel.
 *
 * Hosts cache the result, so a change of the rules needs a new name in images_seccomp_name().
 */
#include <jansson.h>
#include <stdint.h>

/* Edits the array `syscalls` of an OCI runtime configuration, for a container with these capabilities. */
void image_seccomp_harden(json_t *rules, uint64_t capabilities);

#endif
