#ifndef KITH_BASE_VERSION_H
#define KITH_BASE_VERSION_H
/* The version of this build, as scripts/version prints it: "0.3.0" for a release, and "0.3.0+12.g1a2b3c4d" for a later
 * commit. It is in a library of its own, `version_dep`, so that a new commit recompiles one file. */

#define VERSION_MAX_BYTES 32 /* the bound in proto/member.toml; without the final NUL */

extern const char kith_version[];

#endif
