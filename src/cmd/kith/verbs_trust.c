/* The command table for federation and security: bridges, realms, roles, tokens, the audit log and keys. */
#include "cmd/kith/access/audit.h"
#include "cmd/kith/verbs.h"

static const struct verb verbs[] = {
    {"bridges", "", 0, 0, 0, "list the bridges to other clusters", NULL, "kith bridge ls",
     kith_bridges},
    {"bridge new", "NAME", 1, 1, F(EXPORT) | F(GATEWAY) | F(EXPIRES) | F(OUT) | F(FORCE),
     "create a token with which another cluster can peer",
     "NAME is what the other cluster is called here. The token can be used once. The other cluster sees\n"
     "only the services of --export. There they are called SERVICE@NAME, with the name of this cluster\n"
     "(`kithd --datacenter`).\n",
     "kith bridge create us --export api --out us.token", kith_bridge_new},
    {"bridge join", "FILE", 1, 1, F(EXPORT) | F(GATEWAY) | F(AS),
     "peer with the cluster that has created a token",
     "- reads the token from standard input. The other cluster's exports are then found as SERVICE@NAME,\n"
     "where NAME is its own name or that of --as.\n",
     "kith bridge join us.token --as eu", kith_bridge_join},
    {"bridge export", "NAME", 1, 1, F(EXPORT) | F(KEYS) | F(TOPICS) | F(STREAMS) | F(QUEUES),
     "set what another cluster may use",
     "It replaces the whole list of exports: the services, the keys that the cluster may read (?dc= in\n"
     "Consul's API), the topics that it receives, the streams that it reads as STREAM@CLUSTER, and the\n"
     "queues that it sends to as QUEUE@CLUSTER.\n",
     "kith bridge export us --export api --keys config/", kith_bridge_export},
    {"bridge rm", "NAME", 1, 1, 0, "remove a bridge, on both sides",
     "Imported services disappear immediately. The other cluster removes its side when it learns of this.\n",
     "kith bridge rm us", kith_bridge_rm},
    {"bridge", "NAME", 1, 1, 0, "show the gateways and the imports of a bridge",
     "STATE is invited, joining, up, down or refused. WHY is the other cluster's reason. -o json and -o\n"
     "yaml have all details.\n",
     "kith bridge us -o yaml", kith_bridges},
    {"residency", "[FILE]", 0, 1, 0, "show or replace the data residency rules",
     "FILE replaces all rules, an empty one removes them, and - reads standard input. A rule overrides\n"
     "every --export, and what it forbids is withdrawn. `kith bridge NAME -o yaml` shows what is withheld.\n",
     "kith cluster residency residency.yaml", kith_residency},
    {"cluster place", "PLACE", 1, 1, 0, "declare where this cluster is located",
     "The place is signed with the cluster's keys from the operator's directory, so other clusters can\n"
     "rely on it.\n",
     "kith cluster place EU/DE", kith_cluster_place},
    {"standby new", "NAME CLUSTER", 2, 2,
     F(SERVICES) | F(KEYS) | F(QUEUES) | F(ROLES) | F(AUTO) | F(EVERY) | F(DEFINITIONS_ONLY),
     "create a realm that can fail over to another cluster",
     "A realm is a group of services, keys, queues and roles. The other cluster has to run `kith realm\n"
     "accept`. It then keeps a copy, which cannot be started or changed there.\n"
     "--services 'STACK-*' includes a whole stack, with its volumes, images, files, variables, releases and\n"
     "certificates. Repeat the command to change the realm. In one that copies only definitions, --every\n"
     "adds the rest.\n",
     "kith realm create shop us --services 'shop-*'", kith_standby_new},
    {"standby accept", "NAME CLUSTER", 2, 2, 0, "become the standby of another cluster's realm",
     "That cluster decides what runs here after a takeover, and what the realm's roles allow here. Accept\n"
     "only a cluster that you trust with that.\n",
     "kith realm accept shop eu", kith_standby_accept},
    {"standby rm", "NAME", 1, 1, 0, "stop replicating a realm",
     "Run it in both clusters. The active side keeps running. The copy stays, with its services stopped.\n",
     "kith realm rm shop", kith_standby_rm},
    {"standby", "[NAME]", 0, 1, 0, "list the realms that fail over between clusters",
     "STATE is this cluster's role: active, standby, asked (to take over), stopping, fetching (the last\n"
     "writes), outvoted (stopped without a majority) or offered.\n"
     "EQUAL says whether both clusters have the same contents, and SINCE for how long.\n",
     "kith realm ls", kith_standby},
    {"takeover", "NAME", 1, 1, F(LOST) | F(DRILL) | F(FORCE) | F(WAIT),
     "fail a realm over to this cluster",
     "The other cluster stops first, and nothing is lost. --lost does not wait for it. If it is still\n"
     "running, it stops when it learns of the takeover, and its `kith change conflicts` lists what it has\n"
     "written meanwhile. A takeover is refused while `kith realm verify` lists something as missing. With\n"
     "--force, missing volumes start empty.\n"
     "--drill takes nothing over. The services run as drill-NAME on clones of the volumes, and\n"
     "`kith realm ls -o wide` shows how long they took to become healthy.\n",
     "kith realm takeover shop --wait", kith_takeover},
    {"verify", "NAME", 1, 1, 0, "check that the standby cluster could take a realm over",
     "It lists what is missing there. DATA AGE is that of the oldest copy of a volume. The exit status is 0\n"
     "if both clusters have the same definitions, and nothing is missing.\n",
     "kith realm verify shop", kith_verify},
    {"login", "[FILE | - | URL [ISSUER]]", 0, 2, 0, "log in with a token or by single sign-on",
     "The token is prompted for, or read from FILE or standard input, and is stored in the operator's\n"
     "directory. With a host's URL you log in with your browser. $KITH_TOKEN overrides the stored token,\n"
     "and --key overrides both.\n",
     "kith login ci.token", kith_login},
    {"logout", "", 0, 0, F(REVOKE), "delete the stored token",
     "With --revoke the cluster revokes it too.\n", "kith logout --revoke", kith_logout},
    {"whoami", "", 0, 0, 0, "show your identity and permissions", NULL, "kith auth whoami",
     kith_whoami},
    {"can", "[WHO] PERMISSION OBJECT", 2, 3, 0,
     "check a permission, and show the rule that decides",
     "WHO is the name or accessor of a token, a role, or bridge:NAME for another cluster. The default is\n"
     "you. PERMISSION is see, read, write, run or grant. A * at the end of OBJECT matches any rest. The\n"
     "exit status is 0 if it is allowed, and 1 if not.\n",
     "kith auth can ci write key:shop/cart", kith_can},
    {"role list", "", 0, 0, 0, "list the roles and their rules", NULL, "kith auth role ls",
     kith_role_list},
    {"role show", "NAME", 1, 1, 0, "print a role as a file", NULL,
     "kith auth role show shop > shop.role.yaml", kith_role_show},
    {"role apply", "FILE", 1, 1, F(FORCE) | F(ACK), "create or update the roles of a file",
     "The file looks like: {role: shop, rules: [{may: run, on: \"service:shop-*\"}, {deny:\n"
     "\"key:shop/payment\"}]}\n"
     "Either all roles are applied, or none. A change after which no token has the permission `grant`\n"
     "needs --force. See docs/guides/secure/rbac.md.\n",
     "kith auth role apply shop.role.yaml", kith_role_apply},
    {"role rm", "NAME", 1, 1, F(FORCE) | F(ACK), "remove a role, also from its holders", NULL,
     "kith auth role rm shop", kith_role_rm},
    {"token create", "NAME", 1, 1, F(ROLE) | F(EXPIRES) | F(OUT) | F(FORCE) | F(ACK),
     "create an API token with the permissions of roles",
     "The token works on any host, for `kith login`, $KITH_TOKEN, HTTP and the dashboard. It expires after\n"
     "12h by default, and never with --expires 0. It is shown once, because the cluster stores only its\n"
     "hash.\n",
     "kith token create ci --role shop --expires 90d", kith_token_create},
    {"token list", "", 0, 0, F(ALL), "list the API tokens",
     "--all adds expired and revoked tokens, and those of instances.\n", "kith token ls --all",
     kith_token_list},
    {"token revoke", "NAME|ACCESSOR", 1, 1, F(ACK), "revoke a token, or all tokens with a name",
     "Each host rejects it as soon as it has the change. With --ack all, that is so when the command\n"
     "returns.\n",
     "kith token revoke ci --ack all", kith_token_revoke},
    {"issuer apply", "FILE", 1, 1, F(ACK), "set up single sign-on with OpenID Connect",
     "The issuer's keys are fetched now, and hosts refresh them when people log in. See\n"
     "docs/guides/secure/oidc.md.\n",
     "kith auth issuer apply issuer.yaml", kith_issuer_apply},
    {"issuer list", "", 0, 0, 0, "list the OpenID Connect issuers", NULL, "kith auth issuer ls",
     kith_issuer_list},
    {"issuer rm", "NAME", 1, 1, F(ACK), "remove an issuer, and revoke its tokens", NULL,
     "kith auth issuer rm company", kith_issuer_rm},
    {"audit on", "", 0, 0, F(SIZE) | F(AGE) | F(ALL) | F(ACK),
     "log every change and denial, on all hosts",
     "Each host keeps its own log: 1GiB for 90d, unless --size and --age say otherwise. --all also logs\n"
     "periodic requests: session renewals, check reports and metrics.\n",
     "kith audit on --age 365d", kith_audit_on},
    {"audit off", "", 0, 0, F(ACK), "stop the audit log, and keep its entries", NULL,
     "kith audit off", kith_audit_off},
    {"audit status", "", 0, 0, 0, "show the settings and the size of the audit log", NULL,
     "kith audit status", kith_audit_status},
    {"audit verify", "[HOST | PATH [HEADS]]", 0, 2, F(SINCE), "check the audit log for tampering",
     "It checks all hosts, or one, against the signed heads that the other hosts keep, and names the first\n"
     "entry that differs. The exit status is 0 if none does. --since skips older entries, such as those\n"
     "before a known break.\n"
     "With PATH it needs no cluster. PATH is a data directory, or the output of `kith audit export` (-\n"
     "reads standard input). HEADS is the output of `kith audit heads`.\n",
     "kith audit verify", kith_audit_verify},
    {"audit export", "[HOST]", 0, 1, F(WHO) | F(OBJECT) | F(SINCE),
     "print the audit logs as JSON lines, host by host",
     "Without a filter the lines are exactly as stored, so they can be verified.\n",
     "kith audit export > audit.jsonl", kith_audit_export},
    {"audit heads", "[HOST]", 0, 1, 0, "print the signed heads of the audit logs",
     "Keep them outside the cluster, for `kith audit verify`.\n", "kith audit heads > heads.txt",
     kith_audit_heads},
    {"audit residency", "[CLUSTER]", 0, 1, F(OBJECT) | F(SINCE),
     "list what was sent to other clusters or withheld",
     "For each object and cluster it shows the rule, the count and the size, for the time that the audit\n"
     "log was on.\n",
     "kith audit residency us --since 7d", kith_audit_residency},
    {"audit", "[HOST]", 0, 1, F(WHO) | F(OBJECT) | F(SINCE) | F(LIMIT),
     "show who changed what, and who was denied",
     "It needs `kith audit on` first. It merges all hosts in order of time, and shows the newest 100\n"
     "entries, or those --since. -o wide and -o json add the deciding rule and the trace id. The exit\n"
     "status is 1 if a host did not respond.\n",
     "kith audit --object service:web --since 1d", kith_audit},
    {"token new", "", 0, 0,
     F(FOUNDER) | F(ALLOW_OLDER) | F(KIND) | F(ROLE) | F(SEED) | F(EXPIRES) | F(OUT) | F(FORCE),
     "create a join token for a host or a person",
     "It needs no cluster, but the directory that `kith cluster init` has written. Keep the token secret:\n"
     "until it expires, anyone can use it to get what it grants. A host uses it with `kithd --token FILE`,\n"
     "and a person with `kith auth key create FILE`.\n",
     "kith cluster join-token --seed 10.0.0.1 --out join.token", kith_token_new},
    {"key new", "TOKENFILE", 1, 1, F(NAME) | F(FORCE), "create your own key from a join token",
     "It needs no cluster. It writes operator.key into the operator's directory, and `kith -a ADDR` uses\n"
     "that from then on.\n",
     "kith auth key create ada.token", kith_key_new},
    {"cluster rotate", "", 0, 0, F(ALL) | F(FORCE), "rotate the cluster's keys, without downtime",
     "It needs and changes the directory that `kith cluster init` has written. Hosts get the new keys\n"
     "automatically, also those that are down now. Existing join tokens become invalid. People with their\n"
     "own key need the file `rotations` from that directory, for `kith auth key renew`.\n"
     "--all also replaces the keys of bridges and of the message bus, whose servers and users restart.\n"
     "A majority of the hosts must respond, unless you give --force.\n",
     "kith cluster rotate", kith_cluster_rotate},
    {"cluster recover", "", 0, 0, F(NAME) | F(FORCE), "replace a lost operator's directory",
     "It needs a context with root access by ssh to a majority of the hosts. It revokes all keys of people,\n"
     "join tokens and API tokens. Services keep running. See docs/guides/secure/lost-laptop.md.\n",
     "kith cluster recover", kith_cluster_recover},
    {"key list", "", 0, 0, F(ALL), "list the keys of people and applications",
     "A key is listed from its first use with `kith -a HOST`. --all adds revoked keys.\n",
     "kith auth key ls", kith_key_list},
    {"key revoke", "NAME|ID", 1, 1, F(ACK), "revoke a person's key and API tokens",
     "It also revokes the API tokens that NAME has created over ssh. All existing join tokens become\n"
     "invalid, because the person may have any of them. See docs/guides/secure/lost-laptop.md.\n",
     "kith auth key revoke ada --ack all", kith_key_revoke},
    {"cluster keys", "", 0, 0, 0, "list the hosts that lack the latest keys", NULL,
     "kith cluster keys", kith_cluster_keys},
    {"key renew", "FILE", 1, 1, 0, "update your key after a rotation", NULL,
     "kith auth key renew rotations", kith_key_renew},
};

const struct verb_table verbs_of_trust = {verbs, sizeof(verbs) / sizeof(*verbs)};
