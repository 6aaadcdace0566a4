#ifndef KITH_IMAGE_IMAGE_LOGIN_H
#define KITH_IMAGE_IMAGE_LOGIN_H
/* Gives registry logins (wire/registry_login.h) to every skopeo that this process starts, in a file in memory. */
#include "base/arena.h"

/* Values that are not logins are left out, and the registry then refuses the request. False with errno. */
bool image_login_use(const struct bytes *logins, uint32_t n);

#endif
