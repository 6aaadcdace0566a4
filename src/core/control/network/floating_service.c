#include "core/control/network/floating_service.h"

#include "core/control/endpoints/ingress.h"
#include "core/wire/ingress_names.h"

#include <string.h>

#define GRACE_MS        1000 /* a successor waits that long after the lease has ended */
#define STARTUP_MS      1000
#define STARTUP_FAILS   90
#define RESTARTS_PER_MS 60000

static struct bytes name_of(const char *address, struct arena *mem)
{
    char *name = arena_printf(mem, "kith-address-%s%s", address,
                              address[strlen(address) - 1] == ':' ? "0" : "");

    for (char *c = name; *c; c++) {
        if (*c == '.' || *c == ':')
            *c = '-';
    }
    return bytes_str(name);
}

/* Builds an argument list. Each dollar sign is escaped as ${$}, so that it does not start a variable. */
static const struct bytes *words(const char *const *list, uint32_t n, struct arena *mem)
{
    struct bytes *all = arena_array(mem, n, sizeof(*all));

    for (uint32_t k = 0; k < n; k++) {
        struct buf text = {0};

        for (const char *c = list[k]; *c; c++)
            *c == '$' ? buf_str(&text, "${$}") : buf_byte(&text, (uint8_t)*c);
        all[k] = arena_bytes(mem, buf_bytes(&text));
        buf_deinit(&text);
    }
    return all;
}

/* Steers the service to ingress hosts, because any other host would delay a failover. `require` cannot express
 * alternatives, so several selectors become `prefer`. */
static void place(struct service_spec *spec, const struct floating_order *order, struct arena *mem)
{
    struct pair *tags = arena_array(mem, order->hosts_n, sizeof(*tags));

    for (uint32_t k = 0; k < order->hosts_n; k++)
        tags[k] = ingress_selector_tag(order->hosts[k]);
    if (order->hosts_n > 1) {
        spec->prefer = tags;
        spec->prefer_n = order->hosts_n;
    } else if (order->hosts_n && !bytes_equal_str(order->hosts[0], INGRESS_ALL)) {
        spec->require = tags;
        spec->require_n = 1;
    }
}

void floating_service_fill(struct service_spec *ret, const struct floating_order *order,
                           struct arena *mem)
{
    static const char *const is_held[] = {"sh", "-c", "test -e " FLOATING_HELD_FILE "$KITH_FENCE"};
    const char *const argv[] = {"kith-run",       "address",
                                order->address,   arena_printf(mem, "%u", order->port),
                                order->interface, order->hook};
    struct secret_use *secrets = arena_array(mem, order->secrets_n, sizeof(*secrets));
    struct check_spec *startup = arena_alloc(mem, sizeof(*startup));

    for (uint32_t k = 0; k < order->secrets_n; k++)
        secrets[k] =
            (struct secret_use){.variable = order->secrets[k].key, .name = order->secrets[k].value};
    *startup = (struct check_spec){.kind = CHECK_KIND_EXEC,
                                   .argv = words(is_held, 3, mem),
                                   .argv_n = 3,
                                   .every_ms = STARTUP_MS,
                                   .timeout_ms = STARTUP_MS,
                                   .fail = STARTUP_FAILS,
                                   .pass = 1};
    *ret = (struct service_spec){
        .name = name_of(order->address, mem),
        .count = 1,
        .argv = words(argv, 6, mem),
        .argv_n = 6,
        .user = bytes_str("root"),
        .secrets = secrets,
        .secrets_n = order->secrets_n,
        .startup = startup,
        .partition = PARTITION_QUORUM,
        /* Hosts of an earlier release lack the program, and refuse this key. */
        .order = UPDATE_ORDER_STOP_FIRST,
        .restart = {.max = 1, .per_ms = RESTARTS_PER_MS},
        .stop = {.grace_ms = GRACE_MS},
    };
    place(ret, order, mem);
}
