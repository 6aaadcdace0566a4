#include "cmd/kith/groups.h"

#include <string.h>

const struct verb_group everyday_groups[] = {
    {NULL,
     "Deploy",
     {"deploy", "env set", "secret set", "releases", "release rollback", "scale", "restart", "run",
      "down"}},
    {NULL, "Inspect", {"status", "why", "ps", "logs", "exec", "alerts", "certs", "dashboard"}},
    {NULL, "Data", {"volumes", "backups", "restore"}},
    {NULL, "Hosts", {"setup", "members", "doctor", "drain"}},
};
const size_t everyday_groups_n = sizeof(everyday_groups) / sizeof(*everyday_groups);

/* These are the commands' own names. The order keeps those together that help shows under one noun. */
const struct verb_group verb_groups[] = {
    {"apps",
     "Stacks, Compose files and images",
     {"deploy", "redeploy", "env *", "releases", "release *", "auto-update *", "stacks", "ps",
      "down", "compose *", "images", "push", "images *", "import docker", "import cancel",
      "export *"}},
    {"workloads",
     "Services and jobs",
     {"apply", "schema", "import compose", "services", "service", "diff", "validate", "rollout",
      "rollback", "rename", "rm", "instances", "scale", "scale backtest", "start", "stop",
      "restart", "jobs", "run"}},
    {"debugging",
     "Troubleshooting",
     {"status", "why", "doctor", "logs", "events", "exec", "cp", "forward", "check", "probe",
      "why-not", "health", "profile", "graph", "graph *", "refs", "impact", "what-if", "exposure"}},
    {"monitoring",
     "Metrics, alerts and auto-remediation",
     {"dashboard", "top", "plot", "forecast", "advise", "report", "alerts", "alerts *", "heal",
      "heal *", "eviction", "eviction *", "telemetry", "telemetry *"}},
    {"storage",
     "Volumes, snapshots and backups",
     {"volumes", "volume *", "backups", "backups *", "restore", "data", "move", "operations",
      "operations *"}},
    {"networking",
     "Ingress, certificates and service discovery",
     {"ingress", "ingress set", "ingress address", "ingress dns", "certs", "certs enable",
      "certs dns", "certs import", "certs retry", "certs settings", "certs disable", "ports",
      "endpoints", "lookup", "watch service", "register", "deregister"}},
    {"configuration",
     "Secrets, feature flags and the key-value store",
     {"secret *", "flag *", "kv *", "sessions", "end session"}},
    {"hosts",
     "Hosts and the cluster",
     {"setup", "members", "info", "rtt", "drain", "undrain", "reboot", "reboot *", "join", "leave",
      "forget", "cluster init", "token new", "backup", "cluster restore", "rebalance",
      "voters reset", "firewall", "firewall *"}},
    {"security",
     "Permissions, tokens, keys and the audit log",
     {"login",        "logout",     "token create",   "token list",      "token revoke",
      "whoami",       "can",        "role *",         "issuer list",     "issuer apply",
      "issuer rm",    "key *",      "cluster rotate", "cluster recover", "cluster keys",
      "audit",        "audit on",   "audit off",      "audit status",    "audit verify",
      "audit export", "audit heads"}},
    {"history",
     "Changes and the cluster state",
     {"commands", "undo", "batch", "batch cancel", "conflicts", "blame service", "registry",
      "registry *"}},
    {"federation",
     "Other clusters",
     {"bridges", "bridge", "bridge *", "standby", "standby *", "takeover", "verify", "residency",
      "cluster place", "audit residency"}},
    {"messaging",
     "Pub/sub, the message bus, stream rules and RPC",
     {"publish", "subscribe", "messages", "messages *", "send", "receive", "queue", "queue *",
      "stream", "stream *", "rule *", "functions", "functions openapi", "call", "call many"}},
    {"earning", "Earning with idle capacity", {"earn", "earn *"}},
    {"client", "Contexts and this program", {"context *", "completion", "manual"}},
};
const size_t verb_groups_n = sizeof(verb_groups) / sizeof(*verb_groups);

static bool is_listed_as(const struct verb *verb, const char *name)
{
    size_t len = strcspn(name, "*");

    if (!name[len])
        return strcmp(verb->name, name) == 0;
    return strncmp(verb->name, name, len) == 0 && !group_is_internal(verb);
}

/* *at encodes both loop indexes: name index * command count + command index. */
const struct verb *group_next(const struct verb_group *group, size_t *at)
{
    size_t count = kith_verb_count();

    while (*at < GROUP_VERBS_MAX * count && group->names[*at / count]) {
        const char *name = group->names[*at / count];
        const struct verb *verb = kith_verb_at((*at)++ % count);

        if (is_listed_as(verb, name))
            return verb;
    }
    return NULL;
}

bool group_is_internal(const struct verb *verb)
{
    return verb->example == NULL;
}
