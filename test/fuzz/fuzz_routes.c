/* The regular expressions and password files of routes. */
#include "core/wire/gen/service.h"
#include "core/wire/htpasswd.h"
#include "core/wire/route_regex.h"
#include "lib/regex/regex.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes text = bytes_of(data, size);
    struct htpasswd_reader reader = {.rest = text};
    struct htpasswd_user user;
    struct arena mem = {0};

    /* HAProxy uses PCRE2 too, and must accept whatever a route may have. */
    if (size && size <= ROUTE_REDIRECT_REGEX_MAX && route_regex_count_groups(text) >= 0) {
        const struct regex *compiled = regex_compile(text, &mem);

        assert(compiled);
    }
    arena_deinit(&mem);
    (void)route_regex_take_group(&text);
    while (htpasswd_next(&reader, &user)) {
        assert(user.name.len && user.cost_ms <= HTPASSWD_HASH_MAX_MS);
        assert(!memchr(user.hash.data, ' ', user.hash.len));
    }
    assert(reader.crypt_ms <= HTPASSWD_FILE_MAX_MS);
    return 0;
}
