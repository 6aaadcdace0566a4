#include "cmd/kith/suggest.h"

#include "base/nearest.h"
#include "cmd/kith/ask.h"

#include <string.h>

#define TIMEOUT_MS 1000 /* it is a favour */

static const char **service_names(struct kith *k, size_t *ret_n)
{
    struct ask a = ask_once(k, WIRE_GET_SERVICES, &(struct get_services){0}, TIMEOUT_MS);
    const struct services *all = a.answer;
    bool there = a.result == KITH_CLIENT_OK && a.kind == WIRE_SERVICES;
    const char **names = arena_array(&k->mem, there ? all->services_n : 0, sizeof(*names));

    *ret_n = there ? all->services_n : 0;
    for (size_t i = 0; i < *ret_n; i++)
        names[i] = arena_str(&k->mem, all->services[i].name);
    return names;
}

static const char **member_names(struct kith *k, size_t *ret_n)
{
    struct ask a = ask_once(k, WIRE_GET_MEMBERS, &(struct get_members){0}, TIMEOUT_MS);
    const struct member_list *all = a.answer;
    bool there = a.result == KITH_CLIENT_OK && a.kind == WIRE_MEMBER_LIST;
    const char **names = arena_array(&k->mem, there ? all->members_n : 0, sizeof(*names));

    *ret_n = there ? all->members_n : 0;
    for (size_t i = 0; i < *ret_n; i++)
        names[i] = arena_str(&k->mem, all->members[i].name);
    return names;
}

/* True: it was said, or one has this very name. */
static bool compare(const char *word, const char **names, size_t n)
{
    const char *near = nearest(bytes_str(word), names, n);

    if (near && strcmp(near, word) != 0)
        kith_tell("did you mean %s?", near);
    return near != NULL;
}

/* The short name of a stack's volume is offered its full one. */
static void suggest_volume(struct kith *k, const char *word)
{
    struct ask a = ask_once(k, WIRE_GET_VOLUMES, &(struct get_volumes){0}, TIMEOUT_MS);
    const struct volume_list *all = a.result == KITH_CLIENT_OK && a.kind == WIRE_VOLUME_LIST
                                        ? a.answer
                                        : &(struct volume_list){0};
    const char **names = arena_array(&k->mem, all->volumes_n, sizeof(*names));

    for (size_t i = 0; i < all->volumes_n; i++) {
        names[i] = arena_str(&k->mem, all->volumes[i].name);
        if (strcmp(names[i], arena_printf(&k->mem, BYTES_FMT "_%s",
                                          BYTES_ARG(all->volumes[i].stack), word)) == 0) {
            kith_tell("did you mean %s?", names[i]);
            return;
        }
    }
    (void)compare(word, names, all->volumes_n);
}

void suggest_names(struct kith *k)
{
    if (bytes_starts(bytes_str(k->verb->name), bytes_str("volume "))) {
        suggest_volume(k, kith_word(k, 0));
        return;
    }
    size_t services_n, members_n;
    const char **services = service_names(k, &services_n);
    const char **members = member_names(k, &members_n);

    for (int i = 0; kith_word(k, i); i++) {
        const char *word = kith_word(k, i);
        bool is_count = word[strspn(word, "0123456789")] == '\0';

        if (!is_count && !compare(word, services, services_n))
            (void)compare(word, members, members_n);
    }
}
