#include "client/connection/suggest.h"

#include "lib/base/nearest.h"

#include <string.h>

#define TIMEOUT_MS 1000 /* a hint must not delay the error for long */

static const char **fetch_service_names(struct connection *conn, size_t *ret_n)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_SERVICES, &(struct get_services){0}, TIMEOUT_MS);
    const struct services *all = res.response;
    bool ok = res.result == KITH_CLIENT_OK && res.kind == WIRE_SERVICES;
    const char **names = arena_array(conn->mem, ok ? all->services_n : 0, sizeof(*names));

    *ret_n = ok ? all->services_n : 0;
    for (size_t i = 0; i < *ret_n; i++)
        names[i] = arena_str(conn->mem, all->services[i].name);
    return names;
}

static const char **fetch_member_names(struct connection *conn, size_t *ret_n)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_MEMBERS, &(struct get_members){0}, TIMEOUT_MS);
    const struct member_list *all = res.response;
    bool ok = res.result == KITH_CLIENT_OK && res.kind == WIRE_MEMBER_LIST;
    const char **names = arena_array(conn->mem, ok ? all->members_n : 0, sizeof(*names));

    *ret_n = ok ? all->members_n : 0;
    for (size_t i = 0; i < *ret_n; i++)
        names[i] = arena_str(conn->mem, all->members[i].name);
    return names;
}

/* Returns true if a suggestion was printed, or the word is one of the names. */
static bool suggest_nearest(const char *word, const char **names, size_t n)
{
    const char *near = nearest_word(bytes_str(word), names, n);

    if (near && strcmp(near, word) != 0)
        kith_progress("did you mean %s?", near);
    return near != NULL;
}

void suggest_volume(struct connection *conn, const char *word)
{
    struct conn_result res =
        connection_try(conn, WIRE_GET_VOLUMES, &(struct get_volumes){0}, TIMEOUT_MS);
    const struct volume_list *all = res.result == KITH_CLIENT_OK && res.kind == WIRE_VOLUME_LIST
                                        ? res.response
                                        : &(struct volume_list){0};
    const char **names = arena_array(conn->mem, all->volumes_n, sizeof(*names));

    for (size_t i = 0; i < all->volumes_n; i++) {
        names[i] = arena_str(conn->mem, all->volumes[i].name);
        if (strcmp(names[i], arena_printf(conn->mem, BYTES_FMT "_%s",
                                          BYTES_ARG(all->volumes[i].stack), word)) == 0) {
            kith_progress("did you mean %s?", names[i]);
            return;
        }
    }
    (void)suggest_nearest(word, names, all->volumes_n);
}

static const struct stack_list *fetch_stacks(struct connection *conn)
{
    static const struct stack_list none;
    struct conn_result res =
        connection_try(conn, WIRE_GET_STACKS, &(struct get_stacks){0}, TIMEOUT_MS);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_STACK_LIST ? res.response : &none;
}

/* Suggests the full name of each stack service whose short name is closest to `word`. Returns true if there is a
 * match. */
static bool suggest_full_names(struct connection *conn, const char *word, bool skip_exact)
{
    const struct stack_list *all = fetch_stacks(conn);
    size_t count = 0;

    for (uint32_t i = 0; i < all->stacks_n; i++)
        count += all->stacks[i].services_n;
    const char **names = arena_array(conn->mem, count, sizeof(*names)), **next = names;

    for (uint32_t i = 0; i < all->stacks_n; i++) {
        for (uint32_t n = 0; n < all->stacks[i].services_n; n++)
            *next++ = arena_str(conn->mem, all->stacks[i].services[n].name);
    }
    const char *near = nearest_word(bytes_str(word), names, count);

    if (!near || (skip_exact && strcmp(near, word) == 0))
        return near != NULL;
    for (uint32_t i = 0; i < all->stacks_n; i++) {
        for (uint32_t n = 0; n < all->stacks[i].services_n; n++) {
            const struct stack_service *s = &all->stacks[i].services[n];

            if (bytes_equal_str(s->name, near))
                kith_progress("did you mean " BYTES_FMT ", the service %s of the stack " BYTES_FMT
                              "?",
                              BYTES_ARG(s->service), near, BYTES_ARG(all->stacks[i].name));
        }
    }
    return true;
}

static bool is_among(const char *word, const char **names, size_t n)
{
    while (n && strcmp(names[n - 1], word) != 0)
        n--;
    return n > 0;
}

void suggest_service(struct connection *conn, const char *instance)
{
    const char *word = arena_str(conn->mem, bytes_of(instance, strcspn(instance, "/")));
    size_t services_n;
    const char **services = fetch_service_names(conn, &services_n);

    if (!suggest_nearest(word, services, services_n))
        (void)suggest_full_names(conn, word, /* skip_exact= */ false);
}

void suggest_stack(struct connection *conn, const char *word)
{
    const struct stack_list *all = fetch_stacks(conn);
    const char **names = arena_array(conn->mem, all->stacks_n, sizeof(*names));

    for (uint32_t i = 0; i < all->stacks_n; i++) {
        names[i] = arena_str(conn->mem, all->stacks[i].name);
        for (uint32_t n = 0; n < all->stacks[i].services_n; n++) {
            const struct stack_service *s = &all->stacks[i].services[n];

            if (bytes_equal_str(s->name, word) || bytes_equal_str(s->service, word)) {
                kith_progress("%s is a service of the stack %s", word, names[i]);
                return;
            }
        }
    }
    (void)suggest_nearest(word, names, all->stacks_n);
}

void suggest_names(struct connection *conn, const char *const *words, size_t words_n,
                   bool skip_exact)
{
    size_t services_n, members_n;
    const char **services = fetch_service_names(conn, &services_n);
    const char **members = fetch_member_names(conn, &members_n);

    for (size_t i = 0; i < words_n; i++) {
        const char *word = words[i];
        bool is_count = word[strspn(word, "0123456789")] == '\0';

        if (is_count || suggest_nearest(word, services, services_n) ||
            is_among(word, members, members_n))
            continue;
        if (!services_n || !suggest_full_names(conn, word, skip_exact))
            (void)suggest_nearest(word, members, members_n);
    }
}
