/* What a host reports, the hosts of a context, --bind, and an ssh address. An address that is accepted has no option
 * and no shell syntax. */
#include "client/remote/bind_choice.h"
#include "client/remote/contexts.h"
#include "client/remote/host_facts.h"
#include "client/remote/ssh.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_word(const char *word)
{
    if (word && (*word == '-' || strpbrk(word, " \t\n'\"`$;&|<>()\\%*")))
        abort();
}

static void check_context(struct bytes text)
{
    struct kith_context c = {0};

    (void)contexts_parse(&c, arena_str(&c.mem, text));
    for (uint32_t i = 0; i < c.hosts_n; i++) {
        if (!*c.hosts[i] || *c.hosts[i] == ' ' || strpbrk(c.hosts[i], "\r\n"))
            abort();
    }
    contexts_deinit(&c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct bytes text = bytes_of(data, size);
    struct host_state state = host_facts_parse_state(text, &mem);
    struct bind_host host = {state.addresses, state.addresses_n,
                             host_facts_parse_system(text, &mem).ssh_address, NULL};
    struct ssh_target target;
    const char *ranges = arena_str(&mem, text);

    bind_choice_assign(&host, 1, bind_choice_ranges_ok(ranges) ? ranges : NULL, &mem);
    check_context(text);
    if (ssh_parse(&target, arena_str(&mem, text), &mem)) {
        check_word(target.user);
        check_word(target.host);
        check_word(target.port);
    }
    arena_deinit(&mem);
    return 0;
}
