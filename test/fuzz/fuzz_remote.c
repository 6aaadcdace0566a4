/* What a host and its firewall report, the settings that it gets, the hosts of a context, --bind, and an ssh address.
 * An address that is accepted has no option and no shell syntax. */
#include "client/admin/host_config.h"
#include "client/admin/restore_homes.h"
#include "client/remote/bind_choice.h"
#include "client/remote/contexts.h"
#include "client/remote/host_facts.h"
#include "client/remote/ssh.h"
#include "workload/runtime/host_firewall.h"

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

static void apply_surveys(struct bytes text, struct arena *mem)
{
    struct volume v = {.pool.set = {.b = {[15] = 1}}};
    struct restore_homes homes = {.table = {.volumes = &v, .volumes_n = 1}, .mem = mem};

    restore_homes_apply(&homes, text);
    if (homes.table.volumes->pool.standbys_n > VOLUME_POOL_STANDBYS_MAX_ITEMS)
        abort();
}

static void read_on_host(const char *text, struct arena *mem)
{
    struct host_firewall firewall = {0};
    struct host_settings settings;
    struct buf config = {0};

    host_firewall_read_ufw(&firewall, &(struct config){0}, text);
    host_firewall_read_zones(&firewall, &(struct config){0}, text, "public",
                             /* permanent= */ false);
    host_firewall_deinit(&firewall);
    (void)host_firewall_ufw_closes(text, 80);
    (void)host_firewall_zones_close(text, "public", 80);
    if (host_settings_parse(&settings, text, mem))
        host_config_print(&config, &settings, /* name= */ NULL, /* user= */ NULL);
    else
        buf_str(&config, text);
    (void)host_config_update(&config, &(struct host_settings){.bind = "10.0.0.2", .proxy = ""});
    buf_deinit(&config);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena mem = {0};
    struct bytes text = bytes_of(data, size);
    struct host_state state = host_facts_parse_state(text, &mem);
    struct bind_host host = {.addresses = state.addresses,
                             .addresses_n = state.addresses_n,
                             .ssh_address = host_facts_parse_system(text, &mem).ssh_address,
                             .dialled = "192.0.2.1"};
    struct bind_candidate candidates[BIND_CHOICE_MAX];
    struct ssh_target target;
    const char *ranges = arena_str(&mem, text);

    bind_choice_rank(candidates, &host, &host, 1, bind_choice_ranges_ok(ranges) ? ranges : NULL,
                     &mem);
    (void)host_facts_parse_inspection(text, &mem);
    read_on_host(arena_str(&mem, text), &mem);
    check_context(text);
    apply_surveys(text, &mem);
    if (ssh_parse(&target, arena_str(&mem, text), &mem)) {
        check_word(target.user);
        check_word(target.host);
        check_word(target.port);
    }
    arena_deinit(&mem);
    return 0;
}
