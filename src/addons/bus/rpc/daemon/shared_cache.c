#include "addons/bus/rpc/daemon/shared_cache.h"

#include "core/control/services/bus.h"
#include "core/pki/keys.h"
#include "lib/base/ascii.h"

#include <stdio.h>
#include <string.h>

#define CONFIG(replicas)                                                                           \
    "{\"name\": \"" BUS_CACHE "\", \"subjects\": [\"" BUS_CACHE_PUT ">\"], "                       \
    "\"allow_direct\": true, \"max_bytes\": 67108864, \"max_msgs\": 100000, "                      \
    "\"max_msgs_per_subject\": 1, \"max_age\": 86400000000000, \"discard\": \"old\", "             \
    "\"num_replicas\": " #replicas "}"

void shared_cache_locate(struct shared_entry *ret, const char *service, struct bytes secret,
                         struct call_key key)
{
    struct buf text = {0};
    struct key32 digest;

    call_key_print(&text, key);
    keys_mac(&digest, secret, "kith cached result", buf_bytes(&text));
    buf_reset(&text);
    ascii_print_hex(&text, bytes_of(digest.b, sizeof(digest.b)));
    snprintf(ret->lookup_subject, sizeof(ret->lookup_subject), BUS_CACHE_GET "%.64s%s%.64s",
             service ? service : "", service ? "." : "", buf_cstr(&text));
    buf_deinit(&text);
}

struct nats_message shared_cache_lookup(const struct shared_entry *e)
{
    return (struct nats_message){.subject = bytes_str(e->lookup_subject)};
}

struct nats_message shared_cache_store(const struct shared_entry *e, struct bytes result)
{
    size_t api_len = strlen(BUS_CACHE_GET) - strlen(BUS_CACHE_PUT);

    return (struct nats_message){.subject = bytes_str(e->lookup_subject + api_len),
                                 .payload = result};
}

struct nats_message shared_cache_create(const struct nats *n)
{
    return (struct nats_message){.subject = bytes_str(BUS_CACHE_CREATE),
                                 .payload =
                                     bytes_str(nats_server(n)->clustered ? CONFIG(3) : CONFIG(1))};
}
