#include "cmd/kith/groups.h"

const struct verb_group everyday_groups[] = {
    {NULL,
     "Deploy",
     {"deploy", "down", "apply", "scale", "restart", "rollback", "run", "secret set"}},
    {NULL, "Inspect", {"status", "ps", "services", "logs", "exec", "why", "events", "top"}},
    {NULL, "Data", {"volumes", "backups", "restore"}},
    {NULL, "Hosts", {"setup", "members", "drain", "doctor"}},
};
const size_t everyday_groups_n = sizeof(everyday_groups) / sizeof(*everyday_groups);

const struct verb_group verb_groups[] = {
    {"apps",
     "Stacks, Compose files and images",
     {"deploy", "stacks", "ps", "down", "compose config", "compose keys", "push", "images",
      "images prune", "images login"}},
    {"workloads",
     "Services and jobs",
     {"apply", "diff", "validate", "schema", "import compose", "services", "service", "instances",
      "scale", "scale backtest", "start", "stop", "restart", "rm", "rename", "rollout", "rollback",
      "jobs", "run"}},
    {"debugging",
     "Troubleshooting",
     {"status", "doctor", "why", "why-not", "logs", "events", "exec", "cp", "forward", "check",
      "health", "probe", "profile", "graph", "graph versions", "graph diff", "impact", "what-if",
      "exposure"}},
    {"monitoring",
     "Metrics, alerts and auto-remediation",
     {"top",
      "plot",
      "forecast",
      "advise",
      "report",
      "alerts",
      "alerts ack",
      "alerts silence",
      "alerts silences",
      "alerts unsilence",
      "alerts rules",
      "alerts validate",
      "heal",
      "heal on",
      "heal off",
      "heal flows",
      "heal validate",
      "telemetry",
      "telemetry set",
      "telemetry off"}},
    {"storage",
     "Volumes, snapshots and backups",
     {"volumes", "volume create", "volume import", "volume move", "volume promote",
      "volume snapshot", "volume snapshots", "volume restore", "volume rm", "data", "move",
      "backups", "backups init", "backups ls", "backups run", "backups secrets", "restore"}},
    {"networking",
     "Ingress, certificates and service discovery",
     {"ports", "ingress", "ingress set", "ingress address", "certs", "certs enable", "certs dns",
      "certs retry", "certs settings", "certs disable", "endpoints", "lookup", "watch service",
      "register", "deregister"}},
    {"configuration",
     "Secrets, feature flags and the key-value store",
     {"secret set", "secret list", "secret rm", "flag list", "flag show", "flag get", "flag set",
      "flag reset", "flag rollout", "flag experiment", "flag report", "flag apply", "flag rm",
      "kv get", "kv put", "kv ls", "kv rm", "sessions", "end session"}},
    {"hosts",
     "Hosts and the cluster",
     {"setup", "members", "info", "rtt", "drain", "undrain", "rebalance", "join", "leave", "forget",
      "voters reset", "cluster init", "token new", "backup"}},
    {"security",
     "Permissions, tokens, keys and the audit log",
     {"login",        "logout",         "whoami",       "can",          "role list",
      "role show",    "role apply",     "role rm",      "token create", "token list",
      "token revoke", "issuer list",    "issuer apply", "issuer rm",    "key new",
      "key renew",    "cluster rotate", "cluster keys", "audit",        "audit on",
      "audit off",    "audit status",   "audit verify", "audit export", "audit heads"}},
    {"history",
     "Changes and the cluster state",
     {"commands", "blame service", "undo", "batch", "conflicts", "refs", "registry",
      "registry stale", "registry collect", "registry migrate"}},
    {"federation",
     "Other clusters",
     {"bridges", "bridge", "bridge new", "bridge join", "bridge export", "bridge rm", "standby",
      "standby new", "standby accept", "standby rm", "takeover", "verify", "residency",
      "cluster place", "audit residency"}},
    {"messaging",
     "Pub/sub, the message bus, stream rules and RPC",
     {"publish",    "subscribe", "messages",          "messages grow", "messages join", "send",
      "receive",    "queue",     "queue new",         "queue rm",      "queue retry",   "stream",
      "stream new", "stream rm", "rule apply",        "rule list",     "rule show",     "rule rm",
      "rule test",  "functions", "functions openapi", "call",          "call many"}},
    {"earning",
     "Earning with idle capacity",
     {"earn", "earn add", "earn rm", "earn set", "earn plan", "earn move", "earn alerts",
      "earn report", "earn export", "earn off"}},
    {"client",
     "Contexts and this program",
     {"context ls", "context show", "context use", "context create", "context rm", "completion",
      "manual"}},
};
const size_t verb_groups_n = sizeof(verb_groups) / sizeof(*verb_groups);

const struct verb *group_next(const struct verb_group *group, size_t *at)
{
    const struct verb *verb = NULL;

    while (!verb && *at < GROUP_VERBS_MAX && group->names[*at])
        verb = kith_verb_named(group->names[(*at)++]);
    return verb;
}

bool group_is_internal(const struct verb *verb)
{
    return verb->example == NULL;
}
