#include "cmd/kith/args.h"

#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "lib/base/nearest.h"
#include "lib/os/clock.h"

#include <stdio.h>
#include <string.h>

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmissing-field-initializers" /* few flags have a command */
const struct flag args_flags[FLAG_COUNT] = {
    [FLAG_ADDR] =
        {"addr", 'a', FLAG_TEXT, "ADDR",
         "HOST[:PORT], ssh://HOST or a socket; default: $KITH_ADDR, the context, the local daemon"},
    [FLAG_OUTPUT] = {"output", 'o', FLAG_FORMAT, "FORMAT", "table, wide, json or yaml"},
    [FLAG_HELP] = {"help", 'h', FLAG_SWITCH, NULL, "print help"},
    [FLAG_VERSION] = {"version", 0, FLAG_SWITCH, NULL, "print the version"},
    [FLAG_INSECURE] = {"insecure", 0, FLAG_SWITCH, NULL,
                       "connect to a cluster that runs without keys"},
    [FLAG_KEY] = {"key", 0, FLAG_TEXT, "FILE",
                  "the key file for -a; default: operator.key in the operator's directory"},
    [FLAG_DIR] = {"dir", 0, FLAG_TEXT, "DIR",
                  "the operator's directory; default: $KITH_DIR or ~/.config/kith"},
    [FLAG_CONTEXT] = {"context", 0, FLAG_TEXT, "NAME",
                      "a named cluster; default: $KITH_CONTEXT or that of `kith context use`"},
    [FLAG_PACKAGE] = {"package", 0, FLAG_LIST, "PATH",
                      "a kith_*.deb, or a directory with some; may be repeated"},
    [FLAG_TIMEOUT] = {"timeout", 0, FLAG_DURATION, "TIME",
                      "how long to wait, such as 500ms or 2m; default: 5s"},
    [FLAG_ALL] =
        {"all", 0, FLAG_SWITCH, NULL,
         "include what is normally omitted, such as stopped instances; for stop and reboot: all"},
    [FLAG_FOLLOW] = {"follow", 'f', FLAG_SWITCH, NULL, "keep printing new entries, until Ctrl-C"},
    [FLAG_TAIL] =
        {"tail", 0, FLAG_NUMBER, "BYTES",
         "start with so many bytes of the end, or with 0 none; default: 16384. -n counts lines"},
    [FLAG_DOT] = {"dot", 0, FLAG_SWITCH, NULL, "print DOT, for Graphviz"},
    [FLAG_LIMIT] = {"limit", 'n', FLAG_NUMBER, "N", "at most N entries; a list keeps the newest"},
    [FLAG_WAIT] = {"wait", 0, FLAG_CHOICE, "[healthy|converged]",
                   "wait until it is healthy, or until every live host has the change"},
    [FLAG_ACK] = {"ack", 0, FLAG_TEXT, "N|majority|all",
                  "wait until so many hosts have stored the change; default: 1"},
    [FLAG_BIND] =
        {"bind", 0, FLAG_TEXT, "ADDR",
         "where the other hosts reach this one; with USER@HOST: CIDR ranges or addresses"},
    [FLAG_ADVERTISE] = {"advertise", 0, FLAG_LIST, "[HOST=]ADDR",
                        "the outer address of a host behind 1:1 NAT; may be repeated"},
    [FLAG_OPEN_FIREWALL] = {"open-firewall", 0, FLAG_SWITCH, NULL,
                            "add Kith's rules to ufw or firewalld; it closes nothing"},
    [FLAG_PROXY] = {"proxy", 0, FLAG_TEXT, "URL",
                    "the HTTP proxy for apt and kithd; an empty one removes it"},
    [FLAG_NO_PROXY] = {"no-proxy", 0, FLAG_TEXT, "LIST",
                       "names and addresses that bypass the proxy, separated by commas"},
    [FLAG_CASCADE] = {"cascade", 0, FLAG_SWITCH, NULL, "also its dependents, which go first"},
    [FLAG_PURGE] = {"purge", 0, FLAG_SWITCH, NULL,
                    "also delete its data on all hosts, permanently"},
    [FLAG_EXPECT] =
        {"expect", 0, FLAG_TEXT, "VERSION",
         "only if the service has this version (see `kith service`); none: if it does not exist"},
    [FLAG_DEPENDS] = {"depends", 0, FLAG_LIST, "ID",
                      "only after this command has finished; may be repeated"},
    [FLAG_KEEP_DAEMONS] = {"keep-daemons", 0, FLAG_SWITCH, NULL, "stop only the services"},
    [FLAG_REVOKE] = {"revoke", 0, FLAG_SWITCH, NULL, "also revoke its key or token, permanently"},
    [FLAG_FOUNDER] = {"founder", 0, FLAG_SWITCH, NULL,
                      "include the cluster's shared key, for its first hosts"},
    [FLAG_ALLOW_OLDER] = {"allow-older", 0, FLAG_SWITCH, NULL,
                          "admit a host that lacks features which the cluster uses"},
    [FLAG_KIND] = {"kind", 0, FLAG_TEXT, "KIND",
                   "of a token: node (the default), operator or client; of a receiver: see above"},
    [FLAG_ROLE] = {"role", 0, FLAG_LIST, "ROLE", "a role of the holder; may be repeated"},
    [FLAG_SEED] = {"seed", 0, FLAG_LIST, "ADDR",
                   "a host to join through, HOST[:PORT]; may be repeated"},
    [FLAG_EXPIRES] = {"expires", 0, FLAG_DURATION, "TIME",
                      "how long the token is valid; default: 1h, or 12h with roles"},
    [FLAG_NAME] = {"name", 0, FLAG_TEXT, "NAME", "the name of the person or host; default: $USER"},
    [FLAG_OUT] = {"out", 0, FLAG_TEXT, "FILE",
                  "write to this file, with mode 0600, instead of printing"},
    [FLAG_BY] = {"by", 0, FLAG_TEXT, "NAME",
                 "your name, as others will see it; default: $SUDO_USER or $USER"},
    [FLAG_WHO] = {"who", 0, FLAG_TEXT, "NAME",
                  "only this caller: a name, or the accessor of a token"},
    [FLAG_OBJECT] = {"object", 0, FLAG_TEXT, "OBJECT",
                     "only this object, such as service:web, 'key:shop/*' or web"},
    [FLAG_MONTH] = {"month", 0, FLAG_SWITCH, NULL, "only the last 30 days"},
    [FLAG_EMPTY] = {"empty", 0, FLAG_SWITCH, NULL,
                    "start with empty data, because their host is lost or they are not wanted"},
    [FLAG_HOST] = {"host", 0, FLAG_TEXT, "HOST", "the host that stores it; default: Kith chooses"},
    [FLAG_HOSTS] = {"hosts", 0, FLAG_LIST, "HOSTS",
                    "all, none, host names or TAG=VALUE, separated by commas"},
    [FLAG_TRUSTED_PROXIES] = {"trusted-proxies", 0, FLAG_LIST, "RANGES",
                              "addresses and CIDR ranges, separated by commas, or none"},
    [FLAG_PROXY_PROTOCOL] = {"proxy-protocol", 0, FLAG_LIST, "RANGES",
                             "the load balancers that send the PROXY protocol, or none",
                             .command = "ingress set"},
    [FLAG_HTTP_PORT] = {"http-port", 0, FLAG_NUMBER, "PORT", "the port for HTTP; default: 80"},
    [FLAG_INTERFACE] = {"interface", 0, FLAG_TEXT, "NAME",
                        "the network interface; by default the one with a route to the address"},
    [FLAG_HOOK] = {"hook", 0, FLAG_TEXT, "PROGRAM",
                   "a program that calls the provider's API, on each host that may have to"},
    [FLAG_SECRET] = {"secret", 0, FLAG_LIST, "VARIABLE=NAME",
                     "take this variable or header from a secret; may be repeated"},
    [FLAG_ACCEPT_TERMS] = {"accept-terms", 0, FLAG_SWITCH, NULL,
                           "you accept the CA's terms of service"},
    [FLAG_CA] = {"ca", 0, FLAG_TEXT, "URL", "the CA's ACME directory; default: Let's Encrypt"},
    [FLAG_CA_CERT] = {"ca-cert", 0, FLAG_TEXT, "FILE",
                      "the root certificate that signs the server's, in PEM"},
    [FLAG_ENV] = {"env", 'e', FLAG_LIST, "VARIABLE=VALUE",
                  "an environment variable; may be repeated"},
    [FLAG_ZONE] = {"zone", 0, FLAG_LIST, "DOMAIN",
                   "names in it use the DNS challenge too; may be repeated"},
    [FLAG_RESOLVER] = {"resolver", 0, FLAG_LIST, "ADDR:PORT",
                       "a resolver that sees the public zone; default: the host's"},
    [FLAG_NO_DNS_CHECK] = {"no-dns-check", 0, FLAG_SWITCH, NULL,
                           "do not wait until the zone's name servers have the record"},
    [FLAG_ENDPOINT] = {"endpoint", 0, FLAG_LIST, "[SIGNAL=]URL",
                       "an OTLP/HTTP receiver, or the full URL for logs, metrics or traces"},
    [FLAG_HEADER] = {"header", 0, FLAG_LIST, "NAME=VALUE",
                     "a header that is not a secret; may be repeated"},
    [FLAG_LOGS] = {"logs", 0, FLAG_LIST, "SINK,...", "otlp, journald or syslog; or off"},
    [FLAG_SYSLOG] = {"syslog", 0, FLAG_TEXT, "ADDRESS",
                     "tcp://HOST:PORT, udp://HOST:PORT or unix:///dev/log (the default)"},
    [FLAG_METRICS] = {"metrics", 0, FLAG_TEXT, "INTERVAL", "how often metrics are pushed; or off"},
    [FLAG_TRACES] = {"traces", 0, FLAG_TEXT, "PERCENT",
                     "the share of new traces that is sampled, such as 10%; or off"},
    [FLAG_HTTPS_PORT] = {"https-port", 0, FLAG_NUMBER, "PORT", "the port for HTTPS; default: 443"},
    [FLAG_FROM_DOCKER] = {"from-docker", 0, FLAG_SWITCH, NULL,
                          "the source is a volume of the local Docker"},
    [FLAG_FROM] = {"from", 0, FLAG_TEXT, "SERVICE",
                   "use the backups of this service, by its full name"},
    [FLAG_AT] = {"at", 0, FLAG_TEXT, "TIME",
                 "the newest backup up to this time, such as '2026-12-24 18:00' or 2h"},
    [FLAG_SNAPSHOT] = {"snapshot", 0, FLAG_TEXT, "ID",
                       "this backup, as `kith backups ls` lists it"},
    [FLAG_PASSWORD_SECRET] = {"password-secret", 0, FLAG_TEXT, "NAME",
                              "the secret that opens the repository; default: backup-password"},
    [FLAG_CREDENTIALS] = {"credentials", 0, FLAG_TEXT, "NAME",
                          "the secret with the keys for SFTP or S3"},
    [FLAG_APPLY] = {"apply", 0, FLAG_SWITCH, NULL,
                    "what-if: simulate applying these files; otherwise: apply the recommendation"},
    [FLAG_PLACEMENT] = {"placement", 0, FLAG_SWITCH, NULL,
                        "recommend moves that reduce the traffic between hosts"},
    [FLAG_LOSE] = {"lose", 0, FLAG_SWITCH, NULL, "simulate the simultaneous loss of these hosts"},
    [FLAG_FILE] = {"file", 0, FLAG_SWITCH, NULL, "print it as a file that can be applied again"},
    [FLAG_REMOVE] = {"remove", 0, FLAG_TEXT, "ID",
                     "remove this snapshot, or the data of this lineage"},
    [FLAG_FORCE] = {"force", 0, FLAG_SWITCH, NULL,
                    "proceed although a safety check advises against it"},
    [FLAG_LOOKUP] = {"lookup", 0, FLAG_TEXT, "DIR",
                     "the lookup directory; default: $KITH_LOOKUP or /var/lib/kith/lookup"},
    [FLAG_ID] = {"id", 0, FLAG_TEXT, "ID",
                 "the id of the message, or of the registration (default: SERVICE@ADDR:PORT)"},
    [FLAG_TAG] = {"tag", 0, FLAG_LIST, "TAG", "a tag of the endpoint; may be repeated"},
    [FLAG_TTL] = {"ttl", 0, FLAG_DURATION, "TIME",
                  "the lifetime of a registration that is not renewed, or of a cached DNS record"},
    [FLAG_PORT_NAME] = {"port-name", 0, FLAG_TEXT, "NAME", "the name of the port; default: port"},
    [FLAG_MESSAGES] = {"count", 0, FLAG_NUMBER, "N", "exit after N messages"},
    [FLAG_PRIORITY] = {"priority", 0, FLAG_TEXT, "PRIORITY", "low, normal (the default) or high"},
    [FLAG_LINES] = {"lines", 0, FLAG_SWITCH, NULL,
                    "treat each line of standard input as one message, as it arrives"},
    [FLAG_SINCE] = {"since", 0, FLAG_DURATION, "TIME",
                    "start this long ago, such as 1h30m, or at a time: '2027-01-31 14:00'"},
    [FLAG_UNTIL] = {"until", 0, FLAG_DURATION, "TIME", "stop this long ago, or at a time"},
    [FLAG_GREP] = {"grep", 0, FLAG_TEXT, "PATTERN",
                   "only lines that match this regular expression; (?i) ignores case"},
    [FLAG_STREAM] = {"stream", 0, FLAG_TEXT, "stdout|stderr", "only lines of this stream"},
    [FLAG_FOR] = {"for", 0, FLAG_DURATION, "TIME", "the duration, such as 10s or 1h"},
    [FLAG_EXPORT] =
        {"export", 0, FLAG_LIST, "SERVICE",
         "a service that the other cluster may use, or a prefix such as shop-*; may be repeated"},
    [FLAG_GATEWAY] = {"gateway", 0, FLAG_LIST, "ADDR",
                      "where the other cluster reaches this one, HOST[:PORT]; may be repeated"},
    [FLAG_AS] = {"as", 0, FLAG_TEXT, "NAME",
                 "the name that the other cluster, the image or the restored file gets here"},
    [FLAG_SERVICES] = {"services", 0, FLAG_LIST, "SERVICE",
                       "a service of the realm, or a prefix such as shop-*; may be repeated"},
    [FLAG_KEYS] = {"keys", 0, FLAG_LIST, "PREFIX", "the keys with this prefix; may be repeated"},
    [FLAG_LOST] = {"lost", 0, FLAG_SWITCH, NULL,
                   "the other cluster or the host is lost: continue without its last writes"},
    [FLAG_TOPICS] = {"topics", 0, FLAG_LIST, "PATTERN",
                     "topics that may be received, such as 'orders.#'; may be repeated"},
    [FLAG_STREAMS] = {"streams", 0, FLAG_LIST, "STREAM",
                      "a stream of the message bus; may be repeated"},
    [FLAG_QUEUES] = {"queues", 0, FLAG_LIST, "QUEUE",
                     "a queue of the message bus; may be repeated"},
    [FLAG_ROLES] = {"roles", 0, FLAG_LIST, "ROLE",
                    "a role of the realm, or a prefix such as shop-*; may be repeated"},
    [FLAG_SIZE] = {"size", 0, FLAG_TEXT, "BYTES", "the maximum size, such as 2GiB"},
    [FLAG_AGE] = {"age", 0, FLAG_DURATION, "TIME",
                  "delete messages or audit entries that are older than this"},
    [FLAG_DEADLINE] =
        {"deadline", 0, FLAG_DURATION, "TIME",
         "a command expires after this (default: 1h); a message is redelivered (default: 30s)"},
    [FLAG_BACKOFF] = {"backoff", 0, FLAG_LIST, "TIME,TIME",
                      "the delays after the second, third and later deliveries"},
    [FLAG_TRIES] = {"tries", 0, FLAG_NUMBER, "N",
                    "deliveries before a message becomes a dead letter; default: 5"},
    [FLAG_AFTER] = {"after", 0, FLAG_DURATION, "TIME", "delay the delivery, such as 10m"},
    [FLAG_PRIORITIES] = {"priorities", 0, FLAG_SWITCH, NULL,
                         "deliver messages in the order of their --priority"},
    [FLAG_COMPOSE_FILE] =
        {"compose-file", 'f', FLAG_LIST, "FILE",
         "a Compose file; may be repeated; default: compose.yaml and its override file"},
    [FLAG_STACK] = {"stack", 'p', FLAG_TEXT, "STACK",
                    "the name of the stack; default: that of the Compose project"},
    [FLAG_ENV_FILE] = {"env-file", 0, FLAG_LIST, "FILE",
                       "variables for the Compose file; may be repeated; default: .env"},
    [FLAG_PROFILE] = {"profile", 0, FLAG_LIST, "PROFILE",
                      "activate a Compose profile; may be repeated"},
    [FLAG_DRY_RUN] = {"dry-run", 0, FLAG_SWITCH, NULL, "print the plan, and change nothing"},
    [FLAG_IGNORE] = {"ignore", 0, FLAG_LIST, "KEY",
                     "deploy without a Compose key that Kith refuses; may be repeated"},
    [FLAG_PUBLISH] = {"publish", 0, FLAG_LIST, "RULE",
                      "change published ports: OLD=NEW, +OFFSET, auto or none; may be repeated"},
    [FLAG_ADOPT] = {"adopt", 0, FLAG_SWITCH, NULL,
                    "replace a stack that was deployed from another repository or directory"},
    [FLAG_REMOVE_ORPHANS] = {"remove-orphans", 0, FLAG_SWITCH, NULL,
                             "remove services that are no longer in the file"},
    [FLAG_PULL] = {"pull", 0, FLAG_SWITCH, NULL, "resolve the tags of all images again"},
    [FLAG_BUILD] = {"build", 0, FLAG_SWITCH, NULL, "build even if pull_policy says to pull"},
    [FLAG_NO_BUILD] = {"no-build", 0, FLAG_SWITCH, NULL,
                       "build nothing, and use the images that were pushed last"},
    [FLAG_BUILDER] = {"builder", 0, FLAG_TEXT, "NAME",
                      "docker, podman or buildah; default: $KITH_BUILDER, or the first that works"},
    [FLAG_ARCHIVE] = {"archive", 0, FLAG_TEXT, "FILE",
                      "as root on a host: read the project from a tar archive, or - for stdin"},
    [FLAG_ORIGIN] = {"origin", 0, FLAG_TEXT, "TEXT",
                     "identifies the project; default: its git repository, or its directory"},
    [FLAG_COMMIT] = {"commit", 0, FLAG_TEXT, "ID",
                     "the commit of the release; default: that of the git checkout"},
    [FLAG_BUILD_MEMORY] =
        {"build-memory", 0, FLAG_TEXT, "BYTES",
         "limit of a build on a host, or 0 for none; default: 75 % of what is available"},
    [FLAG_BUILD_CACHE] = {"build-cache", 0, FLAG_TEXT, "BYTES",
                          "empty the host's build cache if it is larger; default: 10GiB"},
    [FLAG_BUILDER_IMAGE] = {"builder-image", 0, FLAG_TEXT, "IMAGE",
                            "image with a newer buildah, for a host whose own is too old; or none"},
    [FLAG_DEEP] = {"deep", 0, FLAG_SWITCH, NULL,
                   "test the whole cluster with a temporary stack instead"},
    [FLAG_SERVICE] = {"service", 0, FLAG_TEXT, "SERVICE",
                      "only this service, which is in no stack, gets the image"},
    [FLAG_UNTAG] = {"untag", 0, FLAG_SWITCH, NULL, "remove the pushed tag instead"},
    [FLAG_RESTORE] = {"restore", 0, FLAG_SWITCH, NULL,
                      "restore the newest backups first; for setup: the cluster state, from FILE"},
    [FLAG_CLONE_FROM] = {"clone-from", 0, FLAG_TEXT, "STACK",
                         "start the volumes as copies of those of this stack"},
    [FLAG_REHEARSE] = {"rehearse", 0, FLAG_SWITCH, NULL,
                       "run the release on an isolated clone of the data, and deploy nothing",
                       "import docker"},
    [FLAG_SKIP_REHEARSAL] = {"skip-rehearsal", 0, FLAG_SWITCH, NULL,
                             "deploy without the rehearsal that the stack requires"},
    [FLAG_UPGRADE_DATA] = {"upgrade-data", 0, FLAG_LIST, "SERVICE",
                           "dump and load its PostgreSQL for a new major version; may be repeated"},
    [FLAG_KEEP] = {"keep", 0, FLAG_LIST, "SERVICE", "leave this service as it is; may be repeated"},
    [FLAG_DOWNGRADE] = {"downgrade", 0, FLAG_SWITCH, NULL,
                        "also take a database back to its earlier image"},
    [FLAG_RESTART] = {"restart", 0, FLAG_SWITCH, NULL,
                      "restart the services that use it, and wait until they are healthy"},
    [FLAG_DOWNLOAD] = {"download", 0, FLAG_SWITCH, NULL,
                       "over ssh, write the file on this machine"},
    [FLAG_WITH_DATA] = {"with-data", 0, FLAG_SWITCH, NULL,
                        "also restore its volumes to what they were when that version ended"},
    [FLAG_PLAIN] = {"plain", 0, FLAG_SWITCH, NULL,
                    "the values are no secrets: show them, and allow them anywhere in the file"},
    [FLAG_STAGE] = {"stage", 0, FLAG_SWITCH, NULL,
                    "only store the change, for the next deploy or redeploy"},
    [FLAG_IMPORT_VOLUMES] =
        {"import-volumes", 0, FLAG_SWITCH, NULL,
         "copy the data and images of the stopped project from the local Docker"},
    [FLAG_SYNC] = {"sync", 0, FLAG_LIST, "PATH",
                   "deploy the local changes of this writable mount; may be repeated"},
    [FLAG_TIMESTAMPS] = {"timestamps", 't', FLAG_SWITCH, NULL,
                         "begin each line with the time at which it was printed"},
    [FLAG_DETACH] = {"detach", 'd', FLAG_SWITCH, NULL, "do not wait for the services"},
    [FLAG_VOLUMES] = {"volumes", 0, FLAG_SWITCH, NULL,
                      "also remove its volumes and other data, permanently"},
    [FLAG_AUTO] = {"auto", 0, FLAG_TEXT, "CLUSTER",
                   "a third cluster that votes, which makes the takeover automatic"},
    [FLAG_EVERY] = {"every", 0, FLAG_DURATION, "TIME",
                    "copy the changes of volumes this often; default: 10s"},
    [FLAG_DEFINITIONS_ONLY] =
        {"definitions-only", 0, FLAG_SWITCH, NULL,
         "copy no volumes, images, files, variables, releases or certificates"},
    [FLAG_DRILL] = {"drill", 0, FLAG_DURATION, "TIME",
                    "only test the takeover for this long, next to what runs"},
    [FLAG_INTERACTIVE] = {"interactive", 'i', FLAG_SWITCH, NULL,
                          "pass on standard input, which is the default"},
    [FLAG_TTY] = {"tty", 't', FLAG_SWITCH, NULL,
                  "allocate a terminal, even if the output is redirected"},
    [FLAG_NO_TTY] = {"no-tty", 'T', FLAG_SWITCH, NULL, "do not allocate a terminal"},
    [FLAG_USER] = {"user", 'u', FLAG_TEXT, "USER",
                   "run as this name or id; in a container also USER:GROUP"},
    [FLAG_WORKDIR] = {"workdir", 'w', FLAG_TEXT, "DIR", "run in this directory"},
    [FLAG_NO_DEPS] = {"no-deps", 0, FLAG_SWITCH, NULL,
                      "do not wait for the service's dependencies"},
    [FLAG_SORT] = {"sort", 0, FLAG_TEXT, "BY", "name, state or rtt (nearest first); default: id"},
    [FLAG_ADDRESS] = {"address", 0, FLAG_LIST, "HOST=ADDRESS,...",
                      "a host's public addresses, none or auto; may be repeated", "ingress dns"},
    [FLAG_PROVIDER] = {"provider", 0, FLAG_TEXT, "PROVIDER",
                       "cloudflare, rfc2136 or one of lexicon's; default: that of `kith certs dns`",
                       "ingress dns"},
    [FLAG_SEVERITY] = {"severity", 0, FLAG_TEXT, "SEVERITY",
                       "the least that it is notified of: warning (the default) or critical",
                       "alerts add"},
    [FLAG_TEMPLATE] = {"template", 0, FLAG_TEXT, "FILE",
                       "the body of a webhook, with placeholders such as {{text}}", "alerts add"},
    [FLAG_ALLOW_DOWNTIME] =
        {"allow-downtime", 0, FLAG_SWITCH, NULL,
         "accept that the services which cannot leave a host are down meanwhile", "reboot"},
};
#pragma GCC diagnostic pop

/* The allowed values of each FLAG_CHOICE. */
#define CHOICES_MAX 2
static const char *const choices[FLAG_COUNT][CHOICES_MAX] = {
    [FLAG_WAIT] = {"healthy", "converged"}};

bool args_has(const struct args *a, enum flag_id id)
{
    return a->given[id];
}

int args_match_name(const struct args *a, const char *name)
{
    for (int i = 0; i < a->words_n; i++) {
        size_t len = strcspn(name, " ");

        if (!bytes_equal_str(bytes_of(name, len), a->words[i]))
            return 0;
        if (!name[len])
            return i + 1;
        name += len + 1;
    }
    return 0;
}

const char *args_join_words(const struct args *a, int words, struct arena *mem)
{
    const char *text = "";

    for (int i = 0; i < words; i++)
        text = arena_printf(mem, "%s%s%s", text, i ? " " : "", a->words[i]);
    return text;
}

void args_drop_words(struct args *a, int words)
{
    a->words_n -= words;
    memmove(a->words, a->words + words, (size_t)a->words_n * sizeof(a->words[0]));
}

bool args_is_accepted(enum flag_id id, flag_set set, const char *command)
{
    const char *owner = args_flags[id].command;

    if (!owner || !command || (set & FLAG_BIT(id)))
        return set & FLAG_BIT(id);
    return strncmp(command, owner, strlen(owner)) == 0 && strchr(" ", command[strlen(owner)]);
}

flag_set args_given(const struct args *a)
{
    flag_set set = 0;

    for (int i = 0; i < FLAG_COUNT; i++)
        set |= a->given[i] ? FLAG_BIT(i) : 0;
    return set;
}

bool args_read_pairs(const struct args *a, enum flag_id id, const struct pair **ret,
                     uint32_t *ret_n, struct arena *mem)
{
    struct pair *pairs = arena_array(mem, a->list_n[id], sizeof(*pairs));

    *ret = pairs;
    for (*ret_n = 0; *ret_n < a->list_n[id]; ++*ret_n) {
        if (!args_split_pair(bytes_str(a->list[id][*ret_n]), &pairs[*ret_n]))
            return false;
    }
    return true;
}

bool args_split_list(const struct args *a, enum flag_id id, size_t max, uint32_t max_count,
                     const struct bytes **ret, uint32_t *ret_n, struct arena *mem)
{
    struct bytes *list = arena_array(mem, max_count, sizeof(*list));

    *ret = list;
    *ret_n = 0;
    for (uint32_t i = 0; i < a->list_n[id]; i++) {
        const char *text = a->list[id][i];

        for (size_t len; *text; text += len + (text[len] == ',')) {
            len = strcspn(text, ",");
            if (len > max || *ret_n == max_count)
                return false;
            if (len)
                list[(*ret_n)++] = bytes_of(text, len);
        }
    }
    return true;
}

bool args_selects_cluster(enum flag_id id)
{
    return id == FLAG_ADDR || id == FLAG_CONTEXT || id == FLAG_DIR || id == FLAG_KEY ||
           id == FLAG_INSECURE;
}

const char **args_format_flag(const char **ret, const struct args *a, enum flag_id id,
                              struct arena *mem)
{
    const char *name = args_flags[id].name;

    for (uint32_t i = 0; i < a->list_n[id]; i++)
        *ret++ = arena_printf(mem, "--%s=%s", name, a->list[id][i]);
    if (a->given[id] && !a->list_n[id])
        *ret++ = a->written[id] ? arena_printf(mem, "--%s=%s", name, a->written[id])
                                : arena_printf(mem, "--%s", name);
    return ret;
}

void args_print_flag(struct buf *out, enum flag_id id)
{
    const struct flag *f = &args_flags[id];

    if (f->letter)
        buf_printf(out, "-%c, ", f->letter);
    buf_printf(out, "--%s", f->name);
    if (f->value)
        buf_printf(out, " %s", f->value);
}

static int find_letter(char letter)
{
    for (int i = 0; i < FLAG_COUNT; i++)
        if (args_flags[i].letter == letter)
            return i;
    return -1;
}

static int find_name(struct bytes name)
{
    for (int i = 0; i < FLAG_COUNT; i++)
        if (bytes_equal_str(name, args_flags[i].name))
            return i;
    return -1;
}

static int report_unknown_flag(struct bytes name, struct buf *why)
{
    const char *names[FLAG_COUNT];

    for (int i = 0; i < FLAG_COUNT; i++)
        names[i] = args_flags[i].name;
    const char *near = nearest_word(name, names, FLAG_COUNT);

    buf_printf(why, "unknown flag --" BYTES_FMT, BYTES_ARG(name));
    if (near)
        buf_printf(why, "; did you mean --%s?", near);
    return ARGS_BAD;
}

static int report_bad_value(enum flag_id id, const char *value, const char *wanted, struct buf *why)
{
    buf_printf(why, "--%s %s: expected %s", args_flags[id].name, value, wanted);
    return ARGS_BAD;
}

static const char *find_choice(enum flag_id id, const char *value)
{
    for (size_t i = 0; value && i < CHOICES_MAX && choices[id][i]; i++) {
        if (strcmp(choices[id][i], value) == 0)
            return choices[id][i];
    }
    return NULL;
}

static int parse_choice(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    a->text[id] = find_choice(id, value);
    return a->text[id] ? 0 : report_bad_value(id, value, args_flags[id].value, why);
}

static int parse_number(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    uint64_t n;

    if (units_parse_uint(bytes_str(value), &n) || n > UINT32_MAX)
        return report_bad_value(id, value, "a whole number", why);
    a->number[id] = (int64_t)n;
    return 0;
}

#define UNIX_TIME_DIGITS 10 /* a shorter number is more likely an age without its unit */

/* A date without a time means midnight. Returns 0 for an invalid time or one before 1970. */
static int64_t read_time_ms(const char *text)
{
    char midnight[sizeof("2006-01-02 00:00")];
    int64_t wall_ms;
    uint64_t seconds;

    if (strlen(text) == UNIX_TIME_DIGITS && units_parse_uint(bytes_str(text), &seconds) == 0)
        return (int64_t)seconds * 1000;
    if (strlen(text) == strlen("2006-01-02")) {
        snprintf(midnight, sizeof(midnight), "%.10s 00:00", text);
        text = midnight;
    }
    return rfc3339_read(text, &wall_ms) && wall_ms > 0 ? wall_ms : 0;
}

int64_t args_time_ms(const struct args *a, enum flag_id id)
{
    if (!args_has(a, id))
        return 0;
    int64_t wall_ms =
        a->text[id] ? read_time_ms(a->text[id]) : clock_wall_us() / KITH_MS - a->number[id];

    return wall_ms > 0 ? wall_ms : 1;
}

static int parse_time(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    int64_t us, wall_ms = read_time_ms(value);

    if (!wall_ms && (units_parse_duration_us(bytes_str(value), &us) || us < 1000))
        return report_bad_value(
            id, value,
            "a time with its unit, such as 10m or 2h, or a date such as '2027-01-31 14:00'", why);
    a->text[id] = wall_ms ? value : NULL;
    a->number[id] = wall_ms ? clock_wall_us() / KITH_MS - wall_ms : us / 1000;
    if (a->number[id] <= 0 && id == FLAG_SINCE)
        return report_bad_value(id, value, "a time in the past; without an offset it is local time",
                                why);
    return 0;
}

static int parse_duration(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    int64_t us;

    if (id == FLAG_EXPIRES && (strcmp(value, "0") == 0 || strcmp(value, "0s") == 0))
        us = 0; /* never expires; each command decides whether to allow that */
    else if (units_parse_duration_us(bytes_str(value), &us) || us < 1000)
        return report_bad_value(id, value, "a time with its unit, such as 500ms, 30s, 10m or 2h",
                                why);
    a->number[id] = us / 1000;
    return 0;
}

static int append_list_value(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    if (a->list_n[id] == ARGS_LIST_MAX)
        return report_bad_value(id, value, "at most 32 values", why);
    a->list[id][a->list_n[id]++] = value;
    return 0;
}

/* Parses and stores a flag's value according to its type. */
static int parse_value(struct args *a, enum flag_id id, const char *value, struct buf *why)
{
    a->given[id] = true;
    a->written[id] = value;
    switch (args_flags[id].type) {
    case FLAG_SWITCH: /* see value_name() */
    case FLAG_TEXT:
        a->text[id] = value;
        return *value ? 0 : report_bad_value(id, "''", "a value", why);
    case FLAG_LIST:
        return append_list_value(a, id, value, why);
    case FLAG_DURATION:
        return id == FLAG_SINCE || id == FLAG_UNTIL ? parse_time(a, id, value, why)
                                                    : parse_duration(a, id, value, why);
    case FLAG_NUMBER:
        return parse_number(a, id, value, why);
    case FLAG_CHOICE:
        return parse_choice(a, id, value, why);
    case FLAG_FORMAT:
        return view_format_parse(&a->format, value)
                   ? 0
                   : report_bad_value(id, value, "table, wide, json or yaml", why);
    }
    return 0;
}

/* --ack has no value in `kith bus receive`, and --drill has none in `kith restore`. These uses are recognised by the
 * next argument not being a valid value. */
static bool is_without_value(int id, const char *next)
{
    uint64_t n;
    int64_t us;

    if (id == FLAG_DRILL)
        return !next || units_parse_duration_us(bytes_str(next), &us) != 0;
    return id == FLAG_ACK && (!next || (strcmp(next, "majority") != 0 && strcmp(next, "all") != 0 &&
                                        units_parse_uint(bytes_str(next), &n) != 0));
}

static bool is_flag(const char *word)
{
    if (strncmp(word, "--", 2) == 0)
        return find_name(bytes_of(word + 2, strcspn(word + 2, "="))) >= 0;
    /* Release 0.3.0 accepts the other letters as values, as in `--grep -i`. */
    return word[0] == '-' && word[1] && !word[2] && strchr("adfhnopt", word[1]);
}

static bool runs_program(const struct args *a)
{
    return a->words_n && (strcmp(a->words[0], "exec") == 0 || strcmp(a->words[0], "run") == 0);
}

/* In `kith exec web grep -i x`, taking -i for a flag of kith would silently change the command. */
static bool is_meant_for_program(const struct args *a, int id)
{
    return runs_program(a) && a->words_n > 2 && id >= FLAG_GLOBAL_COUNT && id != FLAG_STACK;
}

/* Returns NULL for a switch. --restore is one, except in `kith setup`. */
static const char *value_name(const struct args *a, int id)
{
    if (id == FLAG_RESTORE && a->words_n && strcmp(a->words[0], "setup") == 0)
        return "FILE";
    return args_flags[id].type == FLAG_SWITCH ? NULL : args_flags[id].value;
}

/* Parses the flag at argv[*at] and its value, which may be the next argument. */
static int parse_flag(struct args *a, int id, const char *attached, int argc, char **argv, int *at,
                      struct buf *why)
{
    const struct flag *f = &args_flags[id];
    const char *value = value_name(a, id);

    if (is_meant_for_program(a, id)) {
        buf_printf(why, "a flag follows the program: write -- before '%s'", a->words[2]);
        return ARGS_BAD;
    }
    if (!value) {
        if (attached) {
            buf_printf(why, "--%s takes no value", f->name);
            return ARGS_BAD;
        }
        a->given[id] = true;
        return 0;
    }
    if (f->type == FLAG_CHOICE && !attached) {
        const char *next = *at + 1 < argc ? argv[*at + 1] : NULL;

        *at += find_choice((enum flag_id)id, next) != NULL;
        return parse_value(a, (enum flag_id)id,
                           find_choice((enum flag_id)id, next) ? next : choices[id][0], why);
    }
    if (!attached && is_without_value(id, *at + 1 < argc ? argv[*at + 1] : NULL)) {
        a->given[id] = true;
        return 0;
    }
    if (!attached && *at + 1 == argc) {
        buf_printf(why, "--%s needs %s", f->name, value);
        return ARGS_BAD;
    }
    if (!attached && is_flag(argv[*at + 1])) {
        buf_printf(why, "--%s needs %s, but the flag %s follows it; for that value, write --%s=%s",
                   f->name, value, argv[*at + 1], f->name, argv[*at + 1]);
        return ARGS_BAD;
    }
    return parse_value(a, (enum flag_id)id, attached ? attached : argv[++*at], why);
}

/* After these subcommands, -f and --file name a Compose file, as they do for Docker. */
static int resolve_file_flag(const struct args *a, int id)
{
    static const char *const verbs[] = {"compose", "deploy", "down", "ps"};

    for (size_t i = 0; a->words_n && i < sizeof(verbs) / sizeof(*verbs); i++) {
        if ((id == FLAG_FOLLOW || id == FLAG_FILE) && strcmp(a->words[0], verbs[i]) == 0)
            return FLAG_COMPOSE_FILE;
    }
    return id;
}

static int parse_long_flag(struct args *a, int argc, char **argv, int *at, struct buf *why)
{
    const char *text = argv[*at] + 2;
    const char *equals = strchr(text, '=');
    struct bytes name = equals ? bytes_of(text, (size_t)(equals - text)) : bytes_str(text);
    int id = resolve_file_flag(a, find_name(name));

    return id < 0 ? report_unknown_flag(name, why)
                  : parse_flag(a, id, equals ? equals + 1 : NULL, argc, argv, at, why);
}

static int parse_short_flags(struct args *a, int argc, char **argv, int *at, struct buf *why)
{
    for (const char *text = argv[*at] + 1; *text; text++) {
        int id =
            *text == 't' && runs_program(a) ? FLAG_TTY : resolve_file_flag(a, find_letter(*text));

        if (id < 0) {
            buf_printf(why, "unknown flag -%c%s", *text,
                       runs_program(a) ? "; put -- before the program and its flags" : "");
            return ARGS_BAD;
        }
        if (args_flags[id].type != FLAG_SWITCH || !text[1] || find_letter(text[1]) < 0)
            return parse_flag(a, id, text[1] ? text + 1 : NULL, argc, argv, at, why);
        if (parse_flag(a, id, /* attached= */ NULL, argc, argv, at, why))
            return ARGS_BAD;
    }
    return 0;
}

static int add_positional(struct args *a, const char *word, struct buf *why)
{
    if (a->words_n == ARGS_WORDS_MAX) {
        buf_printf(why, "too many arguments, starting at '%s'", word);
        return ARGS_BAD;
    }
    a->words[a->words_n++] = word;
    return 0;
}

int args_parse(struct args *ret, int argc, char **argv, struct buf *why)
{
    int r = 0;
    bool flags = true;

    *ret = (struct args){.format = VIEW_TABLE};
    for (int at = 1; at < argc && r == 0; at++) {
        const char *arg = argv[at];

        if (flags && strcmp(arg, "--") == 0)
            flags = false;
        else if (flags && strncmp(arg, "--", 2) == 0)
            r = parse_long_flag(ret, argc, argv, &at, why);
        else if (flags && arg[0] == '-' && arg[1])
            r = parse_short_flags(ret, argc, argv, &at, why);
        else
            r = add_positional(ret, arg, why);
    }
    return r;
}

bool args_split_pair(struct bytes text, struct pair *ret)
{
    const uint8_t *equals = memchr(text.data, '=', text.len);
    size_t at = equals ? (size_t)(equals - text.data) : 0;

    if (at)
        *ret = (struct pair){bytes_of(text.data, at), bytes_of(equals + 1, text.len - at - 1)};
    return at && ret->value.len;
}

const char **args_format_for_host(const struct args *a, const char *command, struct arena *mem)
{
    const char **words =
        arena_array(mem, FLAG_COUNT * ARGS_LIST_MAX + ARGS_WORDS_MAX, sizeof(*words));
    const char **next = words;

    for (char *rest = arena_str(mem, bytes_str(command)); rest;)
        *next++ = strsep(&rest, " ");
    for (int id = 0; id < FLAG_COUNT; id++) {
        if (!args_selects_cluster((enum flag_id)id) && id != FLAG_BUILDER)
            next = args_format_flag(next, a, (enum flag_id)id, mem);
    }
    *next++ = "--";
    memcpy(next, a->words, (size_t)a->words_n * sizeof(*next));
    return words;
}
