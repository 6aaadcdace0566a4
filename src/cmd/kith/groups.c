#include "cmd/kith/groups.h"

#include <string.h>

const struct verb_group everyday_groups[] = {
    {NULL,
     "Deploy",
     {"deploy", "down", "apply", "scale", "restart", "rollback", "run", "secret set"}},
    {NULL,
     "Inspect",
     {"status", "dashboard", "ps", "services", "logs", "exec", "why", "events", "top"}},
    {NULL, "Data", {"volumes", "backups", "restore"}},
    {NULL, "Hosts", {"setup", "members", "drain", "doctor"}},
};
const size_t everyday_groups_n = sizeof(everyday_groups) / sizeof(*everyday_groups);

const struct verb_group verb_groups[] = {
    {"apps",
     "Stacks, Compose files and images",
     {"deploy", "redeploy", "env *", "releases", "release *", "auto-update *", "stacks", "ps",
      "down", "compose *", "push", "images", "images *", "import docker", "import cancel",
      "export *"}},
    {"workloads",
     "Services and jobs",
     {"apply", "diff", "validate", "schema", "import compose", "services", "service", "instances",
      "scale", "scale backtest", "start", "stop", "restart", "rm", "rename", "rollout", "rollback",
      "jobs", "run"}},
    {"debugging",
     "Troubleshooting",
     {"status", "doctor", "why", "why-not", "logs", "events", "exec", "cp", "forward", "check",
      "health", "probe", "profile", "graph", "graph *", "impact", "what-if", "exposure"}},
    {"monitoring",
     "Metrics, alerts and auto-remediation",
     {"dashboard", "top", "plot", "forecast", "advise", "report", "alerts", "alerts *", "heal",
      "heal *", "eviction", "eviction *", "telemetry", "telemetry *"}},
    {"storage",
     "Volumes, snapshots and backups",
     {"volumes", "volume *", "data", "move", "backups", "backups *", "restore", "operations",
      "operations *"}},
    {"networking",
     "Ingress, certificates and service discovery",
     {"ports", "ingress", "ingress set", "ingress address", "ingress dns", "certs", "certs enable",
      "certs dns", "certs import", "certs retry", "certs settings", "certs disable", "endpoints",
      "lookup", "watch service", "register", "deregister"}},
    {"configuration",
     "Secrets, feature flags and the key-value store",
     {"secret *", "flag *", "kv *", "sessions", "end session"}},
    {"hosts",
     "Hosts and the cluster",
     {"setup", "members", "info", "rtt", "drain", "undrain", "rebalance", "reboot", "reboot *",
      "join", "leave", "forget", "voters reset", "firewall", "firewall *", "cluster init",
      "token new", "backup"}},
    {"security",
     "Permissions, tokens, keys and the audit log",
     {"login",          "logout",          "whoami",       "can",
      "role *",         "token create",    "token list",   "token revoke",
      "issuer list",    "issuer apply",    "issuer rm",    "key *",
      "cluster rotate", "cluster recover", "cluster keys", "audit",
      "audit on",       "audit off",       "audit status", "audit verify",
      "audit export",   "audit heads"}},
    {"history",
     "Changes and the cluster state",
     {"commands", "blame service", "undo", "batch", "batch cancel", "conflicts", "refs", "registry",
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
