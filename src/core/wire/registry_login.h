#ifndef KITH_WIRE_REGISTRY_LOGIN_H
#define KITH_WIRE_REGISTRY_LOGIN_H
/*
 * A login for a registry is a secret named [PREFIX-]registry-HOST. With a prefix it is for the services and stacks
 * whose names begin with PREFIX.
 *
 * HOST is the registry with hyphens for its dots and colon. If that could stand for another registry too, because the
 * name is too long or has hyphens of its own, HOST ends with a hash of the name.
 *
 * The value is the registry, a line end, and USER:PASSWORD. The password is sent only to the registry that it names.
 */
#include "lib/base/arena.h"

#define REGISTRY_LOGIN_HOST_MAX 32 /* of HOST, to leave room for a prefix */

/* Returns an image's registry by Docker's rules, with docker.io as the default. Empty if the image is not from a
 * registry. */
struct bytes registry_login_registry(struct bytes image);

/* Normalizes a registry as typed by a user, such as https://index.docker.io/v1/, to the form that
 * registry_login_registry() returns. Allocates in `mem`. Empty if the input is not a host. */
struct bytes registry_login_normalize(struct bytes typed, struct arena *mem);

/* Returns the secret's name, allocated in `mem`. `prefix` may be empty. */
struct bytes registry_login_secret_name(struct bytes prefix, struct bytes registry,
                                        struct arena *mem);

/* Returns false if the value is not a login. The parts point into `value`. */
bool registry_login_split(struct bytes value, struct bytes *ret_registry,
                          struct bytes *ret_credentials);

/* Returns a suffix for an error message that explains how to log in, if skopeo's `output` shows an authentication
 * failure; else "". Allocates in `mem`. */
const char *registry_login_advice(const char *output, struct bytes image, struct arena *mem);

#endif
