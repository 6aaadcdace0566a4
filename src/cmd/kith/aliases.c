#include "cmd/kith/aliases.h"

#include "cmd/kith/cli_request.h"
#include "cmd/kith/groups.h"
#include "core/wire/gen/bridge.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum alias_kind {
    PREFERRED, /* replaces the command's own name in all texts */
    ALIAS,     /* a second name, which the command's help lists */
    FORMER,    /* a released alias that no text uses any more */
};

/*
 * `service ls` and the like are missing, because a service may be called ls: see aliases_resolve_ls(). For the same
 * reason, a command below `service` must require an argument.
 */
static const struct alias {
    const char *name, *command;
    enum alias_kind kind;
} aliases[] = {
    {"alert ls", "alerts", ALIAS},
    {"auth can", "can", PREFERRED},
    {"auth issuer apply", "issuer apply", PREFERRED},
    {"auth issuer ls", "issuer list", PREFERRED},
    {"auth issuer rm", "issuer rm", PREFERRED},
    {"auth key create", "key new", PREFERRED},
    {"auth key ls", "key list", PREFERRED},
    {"auth key renew", "key renew", PREFERRED},
    {"auth key revoke", "key revoke", PREFERRED},
    {"auth role apply", "role apply", PREFERRED},
    {"auth role ls", "role list", PREFERRED},
    {"auth role rm", "role rm", PREFERRED},
    {"auth role show", "role show", PREFERRED},
    {"auth whoami", "whoami", PREFERRED},
    {"bridge create", "bridge new", PREFERRED},
    {"bridge ls", "bridges", PREFERRED},
    {"bridge show", "bridge", ALIAS},
    {"bus call", "call", PREFERRED},
    {"bus call many", "call many", PREFERRED},
    {"bus credentials", "messages", ALIAS},
    {"bus functions", "functions", PREFERRED},
    {"bus functions openapi", "functions openapi", PREFERRED},
    {"bus grow", "messages grow", PREFERRED},
    {"bus join", "messages join", PREFERRED},
    {"bus on", "messages on", PREFERRED},
    {"bus queue", "queue", PREFERRED},
    {"bus queue create", "queue new", PREFERRED},
    {"bus queue discard", "queue discard", PREFERRED},
    {"bus queue retry", "queue retry", PREFERRED},
    {"bus queue rm", "queue rm", PREFERRED},
    {"bus queue show", "queue", ALIAS},
    {"bus receive", "receive", PREFERRED},
    {"bus rule apply", "rule apply", PREFERRED},
    {"bus rule ls", "rule list", PREFERRED},
    {"bus rule rm", "rule rm", PREFERRED},
    {"bus rule show", "rule show", PREFERRED},
    {"bus rule test", "rule test", PREFERRED},
    {"bus send", "send", PREFERRED},
    {"bus show", "messages", PREFERRED},
    {"bus stream", "stream", PREFERRED},
    {"bus stream create", "stream new", PREFERRED},
    {"bus stream rm", "stream rm", PREFERRED},
    {"bus stream show", "stream", ALIAS},
    {"cert ls", "certs", ALIAS},
    {"change batch", "batch", PREFERRED},
    {"change cancel", "batch cancel", PREFERRED},
    {"change conflicts", "conflicts", PREFERRED},
    {"change ls", "commands", PREFERRED},
    {"change show", "commands", ALIAS},
    {"change undo", "undo", PREFERRED},
    {"cluster backup", "backup", PREFERRED},
    {"cluster eviction", "eviction", PREFERRED},
    {"cluster eviction off", "eviction off", PREFERRED},
    {"cluster eviction on", "eviction on", PREFERRED},
    {"cluster firewall", "firewall", PREFERRED},
    {"cluster firewall off", "firewall off", PREFERRED},
    {"cluster firewall on", "firewall on", PREFERRED},
    {"cluster firewall open", "firewall open", PREFERRED},
    {"cluster heal", "heal", PREFERRED},
    {"cluster heal flows", "heal flows", PREFERRED},
    {"cluster heal off", "heal off", PREFERRED},
    {"cluster heal on", "heal on", PREFERRED},
    {"cluster heal validate", "heal validate", PREFERRED},
    {"cluster join-token", "token new", PREFERRED},
    {"cluster operations", "operations", PREFERRED},
    {"cluster operations cancel", "operations cancel", PREFERRED},
    {"cluster rebalance", "rebalance", PREFERRED},
    {"cluster residency", "residency", PREFERRED},
    {"cluster state", "registry", PREFERRED},
    {"cluster state collect", "registry collect", PREFERRED},
    {"cluster state migrate", "registry migrate", PREFERRED},
    {"cluster state stale", "registry stale", PREFERRED},
    {"cluster telemetry", "telemetry", PREFERRED},
    {"cluster telemetry off", "telemetry off", PREFERRED},
    {"cluster telemetry set", "telemetry set", PREFERRED},
    {"cluster voters reset", "voters reset", PREFERRED},
    {"debug exposure", "exposure", PREFERRED},
    {"debug graph", "graph", PREFERRED},
    {"debug graph diff", "graph diff", PREFERRED},
    {"debug graph versions", "graph versions", PREFERRED},
    {"debug health", "health", PREFERRED},
    {"debug impact", "impact", PREFERRED},
    {"debug profile", "profile", PREFERRED},
    {"debug refs", "refs", PREFERRED},
    {"debug what-if", "what-if", PREFERRED},
    {"debug why-not", "why-not", PREFERRED},
    {"env ls", "env list", PREFERRED},
    {"flag ls", "flag list", PREFERRED},
    {"host drain", "drain", PREFERRED},
    {"host forget", "forget", ALIAS},
    {"host info", "info", PREFERRED},
    {"host join", "join", PREFERRED},
    {"host leave", "leave", PREFERRED},
    {"host ls", "members", ALIAS},
    {"host ports", "ports", PREFERRED},
    {"host probe", "probe", PREFERRED},
    {"host reboot", "reboot", PREFERRED},
    {"host reboot window", "reboot window", PREFERRED},
    {"host rm", "forget", PREFERRED},
    {"host rtt", "rtt", PREFERRED},
    {"host undrain", "undrain", PREFERRED},
    {"image login", "images login", ALIAS},
    {"image ls", "images", ALIAS},
    {"image prune", "images prune", ALIAS},
    {"image push", "push", ALIAS},
    {"images push", "push", PREFERRED},
    {"instance check", "check", PREFERRED},
    {"instance data", "data", PREFERRED},
    {"instance ls", "instances", PREFERRED},
    {"instance move", "move", PREFERRED},
    {"instance skip-restore", "backups release", PREFERRED},
    {"issuer ls", "issuer list", FORMER},
    {"job ls", "jobs", ALIAS},
    {"join-token create", "token new", FORMER},
    {"key create", "key new", FORMER},
    {"key ls", "key list", FORMER},
    {"kv session ls", "sessions", PREFERRED},
    {"kv session rm", "end session", PREFERRED},
    {"metrics advise", "advise", PREFERRED},
    {"metrics forecast", "forecast", PREFERRED},
    {"metrics plot", "plot", PREFERRED},
    {"metrics report", "report", PREFERRED},
    {"queue create", "queue new", FORMER},
    {"queue show", "queue", FORMER},
    {"realm accept", "standby accept", PREFERRED},
    {"realm create", "standby new", PREFERRED},
    {"realm ls", "standby", PREFERRED},
    {"realm rm", "standby rm", PREFERRED},
    {"realm show", "standby", ALIAS},
    {"realm takeover", "takeover", PREFERRED},
    {"realm verify", "verify", PREFERRED},
    {"release auto-update off", "auto-update off", PREFERRED},
    {"release auto-update on", "auto-update on", PREFERRED},
    {"release ls", "releases", ALIAS},
    {"role ls", "role list", FORMER},
    {"rule ls", "rule list", FORMER},
    {"secret ls", "secret list", PREFERRED},
    {"service blame", "blame service", PREFERRED},
    {"service deregister", "deregister", PREFERRED},
    {"service diff", "diff", PREFERRED},
    {"service endpoints", "endpoints", PREFERRED},
    {"service forward", "forward", PREFERRED},
    {"service lookup", "lookup", PREFERRED},
    {"service register", "register", PREFERRED},
    {"service rename", "rename", PREFERRED},
    {"service rm", "rm", PREFERRED},
    {"service rollback", "rollback", PREFERRED},
    {"service rollout", "rollout", PREFERRED},
    {"service show", "service", ALIAS},
    {"service validate", "validate", PREFERRED},
    {"service watch", "watch service", PREFERRED},
    {"session ls", "sessions", FORMER},
    {"session rm", "end session", FORMER},
    {"stack ls", "stacks", ALIAS},
    {"stack rm", "down", ALIAS},
    {"stack show", "ps", ALIAS},
    {"standby create", "standby new", FORMER},
    {"standby show", "standby", FORMER},
    {"stream create", "stream new", FORMER},
    {"stream show", "stream", FORMER},
    {"token ls", "token list", PREFERRED},
    {"token rm", "token revoke", ALIAS},
    {"topic publish", "publish", PREFERRED},
    {"topic subscribe", "subscribe", PREFERRED},
    {"volume ls", "volumes", ALIAS},
    {"volume revert", "volume restore", PREFERRED},
};

#define ALIASES_N          (sizeof(aliases) / sizeof(*aliases))
#define ALIASES_FOREACH(a) for (const struct alias *a = aliases; a < aliases + ALIASES_N; a++)

const struct verb *aliases_find(const struct args *args, int *ret_words)
{
    const struct alias *longest = NULL;

    *ret_words = 0;
    ALIASES_FOREACH(a)
    {
        int words = args_match_name(args, a->name);

        if (words > *ret_words) {
            *ret_words = words;
            longest = a;
        }
    }
    return longest ? kith_verb_named(longest->command) : NULL;
}

const char *aliases_preferred_name(const struct verb *verb)
{
    ALIASES_FOREACH(a)
    {
        if (a->kind == PREFERRED && strcmp(a->command, verb->name) == 0)
            return a->name;
    }
    return verb->name;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct command_name *)a)->text, ((const struct command_name *)b)->text);
}

struct command_names aliases_list_names(struct arena *mem)
{
    struct command_name *names = arena_array(mem, kith_verb_count() + ALIASES_N, sizeof(*names));
    size_t n = 0;

    for (size_t i = 0; i < kith_verb_count(); i++) {
        const struct verb *verb = kith_verb_at(i);

        if (!group_is_internal(verb))
            names[n++] =
                (struct command_name){verb->name, verb, aliases_preferred_name(verb) != verb->name};
    }
    ALIASES_FOREACH(a)
    {
        names[n] = (struct command_name){a->name, kith_verb_named(a->command), a->kind == FORMER};
        assert(names[n].verb);
        n++;
    }
    qsort(names, n, sizeof(*names), compare_names);
    return (struct command_names){names, n};
}

static bool is_missing(struct kith *k, enum wire_kind kind, const void *request)
{
    struct conn_result res = cli_request_once(k, kind, request, cli_timeout_ms(k, CONN_TIMEOUT_MS));
    const struct failed *failed =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED ? res.response : NULL;

    return failed && failed->code == FAIL_CODE_NOT_FOUND;
}

void aliases_resolve_ls(struct kith *k)
{
    const struct bytes ls = bytes_str("ls");
    const struct {
        const char *show, *list;
        enum wire_kind kind;
        const void *request;
    } nouns[] = {
        {"service", "services", WIRE_GET_SERVICES, &(struct get_services){.service = ls}},
        {"bridge", "bridges", WIRE_GET_BRIDGES, &(struct get_bridges){.name = ls}},
        {"standby", "standby", WIRE_GET_REALMS, &(struct get_realms){.name = ls}},
    };

    if (k->args.words_n != 1 || !bytes_equal_str(ls, kith_word(k, 0)) ||
        args_has(&k->args, FLAG_FILE) || args_has(&k->args, FLAG_STACK))
        return;
    for (size_t i = 0; i < sizeof(nouns) / sizeof(*nouns); i++) {
        if (strcmp(k->verb->name, nouns[i].show) == 0 &&
            is_missing(k, nouns[i].kind, nouns[i].request)) {
            k->verb = kith_verb_named(nouns[i].list);
            k->args.words_n = 0;
            return;
        }
    }
}
