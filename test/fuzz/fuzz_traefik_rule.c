/* The rule of a Traefik router: each alternative, written as a rule of its own, must parse to itself. */
#include "formats/compose/traefik_rule.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_match(const struct traefik_match *match, struct arena *mem)
{
    struct traefik_rule again;

    assert(match->path[0] == '/' && (!*match->host || !strchr(match->host + 1, '*')));
    if (strchr(match->path, '`'))
        return;
    const char *error = traefik_rule_parse(
        &again, arena_printf(mem, "%s(`%s`)", match->exact ? "Path" : "PathPrefix", match->path),
        mem);

    assert(!error && again.count == 1 && traefik_match_covers(&again.matches[0], match));
    again.matches[0].host = match->host;
    assert(traefik_match_covers(match, &again.matches[0]));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct traefik_rule rule;
    const char *error = traefik_rule_parse(&rule, arena_str(&mem, bytes_of(data, size)), &mem);

    assert(error ? *error != '\0' : rule.count > 0);
    for (uint32_t i = 0; !error && i < rule.count; i++)
        check_match(&rule.matches[i], &mem);
    arena_deinit(&mem);
    return 0;
}
