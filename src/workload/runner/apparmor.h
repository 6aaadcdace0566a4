#ifndef KITH_RUNNER_APPARMOR_H
#define KITH_RUNNER_APPARMOR_H
/* The AppArmor profile of hardened containers. */
#include <stddef.h>

/* Loads the profile unless the kernel has it. Sets *ret to its name, or to NULL if the host has no AppArmor or lacks
 * apparmor_parser, as Docker does. Returns as child_start(). */
int apparmor_ensure_profile(const char **ret, char *why, size_t why_size);

#endif
