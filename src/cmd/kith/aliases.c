#include "cmd/kith/aliases.h"

#include <string.h>

/* `service ls` and the like are missing, because they already show the service that is called ls. */
static const struct alias {
    const char *name, *command;
    bool preferred;
} aliases[] = {
    {"alert ls", "alerts", false},
    {"bridge create", "bridge new", true},
    {"bridge show", "bridge", false},
    {"cert ls", "certs", false},
    {"flag ls", "flag list", true},
    {"host drain", "drain", false},
    {"host ls", "members", false},
    {"host rm", "forget", false},
    {"host undrain", "undrain", false},
    {"image login", "images login", false},
    {"image ls", "images", false},
    {"image prune", "images prune", false},
    {"issuer ls", "issuer list", true},
    {"job ls", "jobs", false},
    {"join-token create", "token new", true},
    {"key create", "key new", true},
    {"key ls", "key list", true},
    {"queue create", "queue new", true},
    {"queue show", "queue", false},
    {"role ls", "role list", true},
    {"rule ls", "rule list", true},
    {"secret ls", "secret list", true},
    {"service rm", "rm", false},
    {"service show", "service", false},
    {"session ls", "sessions", true},
    {"session rm", "end session", true},
    {"env ls", "env list", true},
    {"release ls", "releases", false},
    {"stack ls", "stacks", false},
    {"stack rm", "down", false},
    {"stack show", "ps", false},
    {"standby create", "standby new", true},
    {"standby show", "standby", false},
    {"stream create", "stream new", true},
    {"stream show", "stream", false},
    {"token ls", "token list", true},
    {"token rm", "token revoke", false},
    {"volume ls", "volumes", false},
};

#define ALIASES_FOREACH(a)                                                                         \
    for (const struct alias *a = aliases; a < aliases + sizeof(aliases) / sizeof(*aliases); a++)

const struct verb *aliases_find(const struct args *args)
{
    size_t len = args->words_n >= ALIAS_WORDS ? strlen(args->words[0]) : 0;

    ALIASES_FOREACH(a)
    {
        if (len && strncmp(a->name, args->words[0], len) == 0 && a->name[len] == ' ' &&
            strcmp(a->name + len + 1, args->words[1]) == 0)
            return kith_verb_named(a->command);
    }
    return NULL;
}

const char *aliases_preferred_name(const struct verb *verb)
{
    ALIASES_FOREACH(a)
    {
        if (a->preferred && strcmp(a->command, verb->name) == 0)
            return a->name;
    }
    return verb->name;
}

const char *aliases_other_name(const struct verb *verb, size_t number)
{
    ALIASES_FOREACH(a)
    {
        if (strcmp(a->command, verb->name) == 0 && number-- == 0)
            return a->preferred ? verb->name : a->name;
    }
    return NULL;
}
