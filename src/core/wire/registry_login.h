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

/* The registry of an image as Docker finds it: docker.io where it names none. Empty: it is not from a registry. */
struct bytes registry_login_registry(struct bytes image);

/* What people type for a registry, such as https://index.docker.io/v1/, as that function returns it. In mem.
 * Empty: it is not a host. */
struct bytes registry_login_normalize(struct bytes typed, struct arena *mem);

/* `prefix` may be empty. In mem. */
struct bytes registry_login_secret(struct bytes prefix, struct bytes registry, struct arena *mem);

/* False: the value is not a login. The parts point into it. */
bool registry_login_split(struct bytes value, struct bytes *ret_registry,
                          struct bytes *ret_credentials);

/* The end of a message about what skopeo said: how to log in, if the registry wants that; else empty. In mem. */
const char *registry_login_advice(const char *said, struct bytes image, struct arena *mem);

#endif
