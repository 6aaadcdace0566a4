#include "core/control/common/hostaddr.h"

#include "lib/base/ipaddr.h"
#include "lib/base/mem.h"

#include <string.h>

void hostaddr_init(struct hostaddr *h, const struct event_start *start)
{
    h->advertised = bytes_to_str(start->host);
    h->name = bytes_to_str(start->hostname);
    h->interfaces_n = start->interfaces_n;
    h->interfaces = mem_alloc((start->interfaces_n + 1) * sizeof(*h->interfaces));
    for (uint32_t i = 0; i < start->interfaces_n; i++) {
        struct bytes address = start->interfaces[i];

        h->interfaces[i] = bytes_of(mem_copy(address.data, address.len), address.len);
    }
    bool behind_nat = start->interfaces_n && start->bind.len && !hostaddr_has(h, start->host);
    h->bind = bytes_to_str(behind_nat ? start->bind : start->host);
}

void hostaddr_deinit(struct hostaddr *h)
{
    for (uint32_t i = 0; i < h->interfaces_n; i++)
        mem_free((void *)(uintptr_t)h->interfaces[i].data);
    mem_free(h->interfaces);
    mem_free(h->advertised);
    mem_free(h->name);
    mem_free(h->bind);
    *h = (struct hostaddr){0};
}

bool hostaddr_has(const struct hostaddr *h, struct bytes address)
{
    if (ipaddr_scope(address) == IPADDR_LOOPBACK)
        return true;
    for (uint32_t i = 0; i < h->interfaces_n; i++) {
        if (bytes_equal(h->interfaces[i], address))
            return true;
    }
    return false;
}

struct bytes hostaddr_local(const struct hostaddr *h)
{
    struct bytes bind = bytes_str(h->bind);

    if (bytes_equal_str(bind, "0.0.0.0"))
        return bytes_str("127.0.0.1");
    return bytes_equal_str(bind, "::") ? bytes_str("::1") : bind;
}
