#include "core/control/secrets/image_logins.h"

#include "core/auth/authority.h"
#include "core/control/common/image_rows.h"
#include "core/control/secrets/keyring.h"
#include "core/wire/image_reference.h"
#include "core/wire/registry_login.h"

struct bytes image_logins_choose(const struct turn *t, const struct incoming *in,
                                 struct bytes service, struct bytes image, struct arena *mem)
{
    struct bytes registry = registry_login_registry(image);
    struct secret_row row;

    /* Try the whole service name, then each prefix that ends before a hyphen, then the empty prefix. */
    for (size_t len = service.len + 1; registry.len && len-- > 0;) {
        if (len && len < service.len && service.data[len] != '-')
            continue;
        struct bytes name = registry_login_secret_name(bytes_of(service.data, len), registry, mem);
        struct access_object secret = {.kind = OBJECT_KIND_SECRET, .name = name};

        if (keyring_read_secret(&row, t->state, name) &&
            (!in || !in->permissions ||
             authority_allows(in->permissions, ACCESS_PERMISSION_READ, secret, /* why= */ NULL)))
            return name;
    }
    return (struct bytes){0};
}

void image_logins_assign(const struct catalog *c, const struct turn *t, const struct incoming *in,
                         struct service_spec *spec, struct arena *mem)
{
    struct container_spec *next = &spec->container;
    const struct service *s = next->image.len ? catalog_find_current(c, spec->name) : NULL;
    const struct service_spec *current = s ? target_spec(c, s) : NULL;
    struct image_row row;

    if (next->login.len || members_feature_level(c->members) < FEATURE_IMAGES)
        return;
    if (current && bytes_equal(current->container.image, next->image) &&
        bytes_equal(current->container.digest, next->digest) &&
        (current->container.login.len ||
         image_rows_find(c, t, image_reference_of(&current->container, mem), &row, mem)))
        next->login = arena_bytes(mem, current->container.login);
    /* A batch step has no payload or permissions. Its login was already chosen for the submitter. */
    else if (in && in->payload.len)
        next->login = image_logins_choose(t, in, spec->name, next->image, mem);
}
