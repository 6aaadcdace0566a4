/* The main command table (services, hosts, monitoring and others), and the lookup across all tables. */
#include "cmd/kith/verbs.h"
#include "cmd/kith/hosts/setup.h"
#include "cmd/kith/pages.h"

#include <string.h>

#define CONDITION_FLAGS (F(EXPECT) | F(DEPENDS) | F(DEADLINE))

static const struct verb verbs[] = {
    {"status", "", 0, 0, 0, "check whether the cluster is healthy, and what to do if not",
     "It checks the hosts, quorum, services, volumes, backups, certificates and alerts, as far as your\n"
     "permissions allow. The exit status is 1 if there is a problem.\n",
     "kith status", kith_status},
    {"doctor", "[CONFIG]", 0, 1, F(DEEP),
     "check this host's prerequisites, ports, firewall, clock and disk",
     "Run it as root on the host, before or after it has joined a cluster. It changes nothing. CONFIG is\n"
     "the daemon's configuration, by default /etc/kith/kithd.yaml. A warning names a feature that is not\n"
     "available, or a risk. The exit status is 1 if a check has failed.\n"
     "With --deep it runs from any machine. It starts a container on each host, tests volumes, names and\n"
     "transfers between them, and removes them. The default of --timeout is 2m for the start, and 30s for a test.\n",
     "sudo kith doctor", kith_doctor},
    {"schema", "[x-kith|markdown]", 0, 1, 0, "print the JSON Schema of service files",
     "Editors use it for completion and validation. `kith service validate` checks more. With x-kith it\n"
     "prints a schema for Compose files that checks that key, and with markdown the reference of the keys.\n",
     "kith schema > service.schema.json", kith_schema},
    {"members", "", 0, 0, F(ALL) | F(SORT), "list the hosts of the cluster",
     "RTT_MS is the round-trip time that the responding host has measured. A value with ~ is estimated\n"
     "from network coordinates, as in `kith host rtt`.\n",
     "kith members -o wide", kith_members},
    {"info", "", 0, 0, 0, "show the id, version and counters of the responding host", NULL,
     "kith host info -a ssh://root@web1", kith_info},
    {"rtt", "A [B]", 1, 2, 0, "show the round-trip time between hosts",
     "A and B are names or ids of hosts. Without B it shows the time from A to every other host. Estimates\n"
     "come from network coordinates, which need a few seconds after a start. ERROR is their recent\n"
     "relative error. MEASURED_MS is shown if the responding host is one of the two and probes the other.\n",
     "kith host rtt web1 web2", kith_rtt},
    {"probe", "[ADDR... | @CLUSTER]", 0, ARGS_WORDS_MAX, 0,
     "diagnose the connection to hosts, and compare their views",
     "For each address it tests the connection, the handshake and the key, and prints the cluster, host\n"
     "id, protocol version, round-trip times, clock, members and queues. Then it lists where the hosts\n"
     "differ. Each host is asked only about itself, so this also works on a partitioned one.\n"
     "The kinds of failure are unreachable, silent, no-zeromq, keys-on-one-side, foreign-ring,\n"
     "no-key-here, not-admitted, other-cluster, version and mute. Each comes with advice. The exit status\n"
     "is 1 if a host fails or the hosts differ.\n"
     "With @CLUSTER it tests the gateways of a bridge, from both sides.\n",
     "kith host probe 10.0.0.1 10.0.0.2", kith_probe},
    {"validate", "FILE|DIRECTORY...", 1, ARGS_WORDS_MAX, 0,
     "check service files, without a cluster", "- reads standard input.\n",
     "kith service validate shop.yaml", kith_validate},
    {"import compose", "FILE...", 1, ARGS_LIST_MAX,
     F(ENV_FILE) | F(PROFILE) | F(STACK) | F(IGNORE) | F(PUBLISH) | F(SECRET),
     "convert a Compose file to a service file",
     "It needs no cluster. Keys without an equivalent are omitted, and are listed on standard error and in\n"
     "the output. Variables come from the environment and from the .env next to the file.\n"
     "The services use the host's network and keep their names. With --stack they belong to that stack,\n"
     "with the networks and volumes that `kith deploy` would give them. To run a Compose file, you need no\n"
     "conversion: use `kith deploy`.\n",
     "kith import compose compose.yaml > shop.yaml", kith_import_compose},
    {"diff", "FILE|DIRECTORY...", 1, ARGS_WORDS_MAX, F(PULL), "show what `kith apply` would change",
     "Removed lines start with -, and added lines with +. It changes nothing.\n",
     "kith service diff shop.yaml", kith_diff},
    {"apply", "FILE|DIRECTORY...", 1, ARGS_WORDS_MAX,
     F(PULL) | F(WAIT) | F(ACK) | F(UPGRADE_DATA) | CONDITION_FLAGS,
     "create or update services from service files",
     "Either all services are applied, or none. A directory stands for its *.yaml and *.yml files, in\n"
     "order of name. The change is on the responding host's disk when the command returns; --ack waits for\n"
     "more hosts.\n"
     "--wait waits until every service has all its instances healthy on the new version. It fails after\n"
     "--timeout (default: 60s), or as soon as a service is rolled back. --wait converged waits until every\n"
     "live host has the change.\n",
     "kith apply shop.yaml --wait", kith_apply},
    {"top", "", 0, 0, F(LIMIT), "show the CPU and memory use of hosts and instances",
     "On a terminal it refreshes until Ctrl-C. Otherwise it prints once. A host's CPU is a percentage of\n"
     "all its cores, and an instance's is of one core. The values cover the last 10 seconds.\n",
     "kith top -n 10", kith_top},
    {"plot", "SERVICE[/SLOT]|HOST METRIC", 2, 2, F(STACK) | F(SINCE),
     "draw a metric of a service or host over time",
     "Service or slot: cpu, memory, memory_held, restarts, checks, check_latency. Service: healthy, wanted.\n"
     "Host: cpu, memory, disk, disk_free, cpu_pressure, memory_pressure, io_pressure, net_in, net_out,\n"
     "gossip_in, gossip_out, lookups, commands.\n"
     "queue/NAME: waiting, taken, dead, bytes, in. stream/NAME: messages, dead, bytes, in. kith-nats:\n"
     "connections, store, store_used.\n"
     "--since is at most 60d, and 1h by default. Without a terminal it prints a table. It also takes -o\n"
     "csv.\n",
     "kith metrics plot web cpu --since 6h", kith_plot},
    {"forecast", "SERIES | SERVICE[/SLOT]|HOST METRIC", 1, 2, 0,
     "forecast a metric for the next minutes and 48 hours",
     "Name the metric as for `kith metrics plot`, or by its series, such as service/web/requests. It also\n"
     "prints how accurate the forecasts of the last day were.\n",
     "kith metrics forecast web requests", kith_forecast},
    {"advise", "[SERVICE]", 0, 1, F(STACK) | F(FILE) | F(APPLY) | F(ACK) | F(PLACEMENT),
     "recommend resource requests or moves, and predict full disks",
     "The recommended CPU is the p95 of last week's 5-minute averages plus 15 %. The recommended memory is\n"
     "the peak plus 15 %. Both are of the instance that used most. --apply sets them, and restarts\n"
     "nothing. Disks are predicted from the daily growth of the last four weeks.\n"
     "With --placement it lists the moves that would reduce the traffic between hosts, with their gain and\n"
     "cost. Kith makes the automatic ones itself. Make the others with `kith instance move` or `kith volume\n"
     "move`.\n",
     "kith metrics advise web --apply", kith_advise},
    {"report", "[FILE]", 0, 1, F(MONTH), "report how well services have met their SLOs",
     "For each service with `sla:` it shows the compliance over a day, a week and a month, and the\n"
     "remaining error budget. The extension of FILE chooses the format: .html, .csv or .json. The tag\n"
     "`cost` of a host is its monthly cost, which is divided among its services.\n",
     "kith metrics report slo.html --month", kith_report},
    {"services", "", 0, 0, 0, "list the services and their healthy instances", NULL,
     "kith services", kith_services},
    {"service", "NAME", 1, 1, F(STACK) | F(FILE), "show the details of a service", NULL,
     "kith service web --file", kith_service},
    {"instances", "[SERVICE]", 0, 1, F(STACK) | F(ALL), "list the instances and their hosts", NULL,
     "kith instance ls web", kith_instances},
    {"endpoints", "SERVICE", 1, 1, F(STACK), "list the addresses of a service's healthy instances",
     NULL, "kith service endpoints web", kith_endpoints},
    {"lookup", "SERVICE", 1, 1, F(LOOKUP), "read a service's endpoints from the local lookup file",
     "It reads the file that applications read through libkith, so it also works while kithd is down. The\n"
     "file's age is printed on standard error.\n",
     "kith service lookup web", kith_show_lookup},
    {"watch service", "SERVICE", 1, 1, F(LOOKUP),
     "print a service's endpoints whenever they change",
     "It reads the local lookup file. It runs until Ctrl-C, or until --timeout has passed without a\n"
     "change.\n",
     "kith service watch web", kith_watch_service},
    {"register", "SERVICE ADDR:PORT", 2, 2, F(ID) | F(TAG) | F(TTL) | F(PORT_NAME) | F(ACK),
     "register an endpoint that Kith does not run",
     "Lookups on every host find the endpoint while the host that accepted the registration is up.\n"
     "Registering it again renews a --ttl. Other values with the same --id replace it. With :PORT alone,\n"
     "the address is that host's.\n",
     "kith service register db 10.0.0.7:5432 --ttl 1m", kith_register},
    {"deregister", "ID", 1, 1, F(ACK), "remove a registered endpoint",
     "Send the command to the host that accepted the registration.\n",
     "kith service deregister db@10.0.0.7:5432", kith_deregister},
    {"sessions", "", 0, 0, 0, "list the sessions and the keys that they have locked", NULL,
     "kith kv session ls", kith_sessions},
    {"end session", "ID", 1, 1, 0, "destroy a session, and release its locks",
     "Any host accepts this, also while the session's own host is down. Write ID as `kith kv session ls` or\n"
     "Consul's clients print it.\n",
     "kith kv session rm 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_end_session},
    {"ports", "", 0, 0, 0, "list the published ports",
     "PROBLEM names the hosts on which a port does not answer, and the cause.\n", "kith host ports",
     kith_ports},
    {"dashboard", "[[LOCAL:]PORT | URL]", 0, 1, 0, "open the dashboard in your browser",
     "Opens a tunnel, with or without ssh, and signs you in with a token in your name. The token lasts 8\n"
     "hours, and is revoked when you interrupt the command. After `kith login`, your own token is used.\n"
     "PORT is the HTTP port that ssh reaches, by default 5486. A host's https:// URL needs no tunnel.\n",
     "kith dashboard", kith_dashboard},
    {"forward", "SERVICE[/SLOT] [LOCAL:]PORT", 2, 2, F(STACK),
     "forward a local port to a port of an instance",
     "Listens on 127.0.0.1 until it is interrupted, and carries TCP connections through the cluster\n"
     "connection. LOCAL defaults to PORT; 0 chooses a free one. It needs the same permission as `kith\n"
     "exec`. On the host's network, a port that is not under the service's `ports` also needs `run` on\n"
     "`node:*`.\n",
     "kith service forward -p shop db 15432:5432", kith_forward},
    {"jobs", "[NAME]", 0, 1, F(STACK), "list the jobs, or the last runs of one",
     "RUN is an instance, so `kith logs RUN` shows its output. RESULT is ok, failed, runs, waits, stopped,\n"
     "or lost if its host was lost.\n",
     "kith jobs nightly", kith_jobs},
    {"run", "JOB | FILE | SERVICE -- COMMAND [ARG...]", 1, 200,
     F(STACK) | F(INTERACTIVE) | F(TTY) | F(NO_TTY) | F(NO_DEPS),
     "run a job now, or a one-off container",
     "It prints the job's output, and exits with its status, or with 128 plus the number of the signal\n"
     "that killed it. The job runs on the host with the most free capacity, and continues if kith is\n"
     "interrupted. A FILE is applied first; without a schedule it becomes a manual job. --timeout limits\n"
     "the wait for the start.\n"
     "With a COMMAND it runs a container with the settings of a stack's SERVICE, connected to this\n"
     "terminal or standard input and output. The container is removed when it exits or kith is\n"
     "interrupted.\n",
     "kith run -p shop web -- ./manage.py migrate", kith_run},
    {"scale backtest", "NAME|FILE", 1, 1, F(SINCE) | F(ACK) | F(WAIT),
     "replay autoscaling against the recorded load",
     "It uses the `scale:` of the service or of FILE. Without one it scales from 1 to 100 by CPU. --since\n"
     "is at most 60d. The minutes short are those in which the load exceeded the capacity. The recorded\n"
     "load is only what the instances of that time have handled.\n",
     "kith scale backtest web --since 2d", kith_backtest},
    {"scale", "NAME N", 2, 2, F(STACK) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "set the number of instances of a service", NULL, "kith scale web 3", kith_scale},
    {"stop", "NAME... | --all", 0, CHANGE_NAMES_MAX,
     F(STACK) | F(ALL) | F(CASCADE) | F(KEEP_DAEMONS) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "stop services, or the whole cluster",
     "Services stay stopped until `kith start`. With --all every service stops, dependents first, and then\n"
     "the daemons exit unless --keep-daemons is given. The command waits for that, and fails after\n"
     "--timeout (default: 2m).\n",
     "kith stop web", kith_stop},
    {"start", "NAME...", 1, CHANGE_NAMES_MAX, F(STACK) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "start stopped services", NULL, "kith start web", kith_start},
    {"restart", "NAME[/SLOT]...", 1, CHANGE_NAMES_MAX,
     F(STACK) | F(EMPTY) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "restart the instances of services, one at a time",
     "NAME/SLOT restarts that instance immediately. With --empty, a slot with `data: cache` starts with an\n"
     "empty data directory. `kith instance data` lists the previous one.\n",
     "kith restart web", kith_restart},
    {"rollout", "SERVICE", 1, 1, F(STACK), "show the progress and the versions of a rolling update",
     "A healthy instance is replaced only after the healthy count has recovered. A version that does not\n"
     "become healthy is rolled back automatically, after the time of the key `rollback`. BACK has the\n"
     "reason. A version's STATE is good once the service has been healthy with it.\n",
     "kith service rollout web", kith_rollout},
    {"rollback", "SERVICE [VERSION]", 1, 2,
     F(STACK) | F(WITH_DATA) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "return one service to a previous version",
     "For a stack use `kith release rollback`, which keeps its services and its release in step.\n"
     "Without VERSION it takes the previous one; `kith service rollout` lists them. The version is applied\n"
     "again, and is rolled back if it fails. The count stays. A second rollback undoes the first. After an\n"
     "automatic rollback, the first one without VERSION only confirms that, and restarts nothing.\n",
     "kith service rollback db --with-data", kith_rollback},
    {"rm", "NAME...", 1, CHANGE_NAMES_MAX,
     F(STACK) | F(CASCADE) | F(FORCE) | F(PURGE) | F(ACK) | F(WAIT) | CONDITION_FLAGS,
     "stop and remove services",
     "Their data stay unless --purge is given, which also works after the service is gone. With --force\n"
     "the service is removed immediately, even if others depend on it, it still runs, or its hosts are\n"
     "unreachable. NAME may then be an id.\n",
     "kith service rm web --wait", kith_rm},
    {"rename", "NAME NEW", 2, 2, F(ACK) | F(WAIT) | CONDITION_FLAGS, "rename a service",
     "Nothing restarts. The service keeps its id and its data, and its previous names still resolve. `kith\n"
     "debug refs` shows where they are used.\n",
     "kith service rename api orders", kith_rename},
    {"batch cancel", "ID", 1, 1, 0,
     "end a batch, or a command with conditions, that is in progress",
     "Its unfinished commands fail. Those that have started are undone, unless the file has\n"
     "`on_failure: stop` or `continue`.\n",
     "kith change cancel 01J8ZQ4X5N7M2K9P3R6T0VWXYZ", kith_batch_cancel},
    {"batch", "FILE", 1, 1, F(ACK) | F(WAIT), "run a file of commands that depend on each other",
     "The file looks like: commands: [{name: db, apply: db.yaml}, {scale: api, count: 5, after: [db]}]\n"
     "A command starts when those in its `after` are in effect. After a failure everything is undone,\n"
     "unless the file has `on_failure: stop` or `continue`. The batch continues if kith exits or the host\n"
     "that accepted it fails. --wait follows it to the end. See docs/guides/operate/undo-changes.md.\n",
     "kith change batch release.yaml --wait", kith_batch},
    {"data", "[SERVICE]", 0, 1, F(STACK) | F(REMOVE) | F(ACK),
     "list the data directories of slots, and their hosts",
     "CURRENT marks the data that a slot uses. The others are retained from before the slot continued\n"
     "without them. --remove LINEAGE deletes such data, also on a host that returns within 30 days.\n",
     "kith instance data db", kith_data},
    {"move", "SERVICE[/SLOT] [HOST]", 1, 2, F(STACK) | F(EMPTY) | F(ACK) | F(WAIT),
     "move a slot and its data to another host",
     "The default HOST is the one with the most free capacity. The data are copied while the service runs,\n"
     "and again after it has stopped. After a failure the slot stays where it is; `kith instance data\n"
     "SERVICE` shows the progress and the reason. If its host is permanently lost, --empty starts the slot\n"
     "elsewhere without its data.\n",
     "kith instance move db/0 web2 --wait", kith_move},
    {"drain", "HOST", 1, 1, F(ACK) | F(WAIT), "move all services and their data off a host",
     "Nothing is placed on the host until `kith host undrain HOST`. Services with `count: every` stay, and\n"
     "so do those that fit on no other host. `kith change show ID` shows when the drain has finished.\n",
     "kith host drain web2 --wait", kith_drain},
    {"rebalance", "", 0, 0, F(ACK), "move instances off busy hosts now",
     "It moves one instance at a time. It leaves out unhealthy services, waits for a host that is down,\n"
     "and names both. Instances with persistent data or the strategy `pack` stay. Kith also rebalances\n"
     "automatically, at most three times an hour.\n"
     "It then makes the automatic moves of `kith metrics advise --placement`.\n",
     "kith cluster rebalance", kith_rebalance},
    {"undrain", "HOST", 1, 1, F(ACK) | F(WAIT), "allow services on a drained host again", NULL,
     "kith host undrain web2", kith_undrain},
    {"check", "INSTANCE | SERVICE[/SLOT]", 1, 1, F(STACK),
     "run the health checks of a service or instance now",
     "The results count as any others do, towards the thresholds `pass` and `fail`. If a check is already\n"
     "running, the command waits for it, up to its timeout and --timeout (default: 2m). The exit status is\n"
     "1 if a check fails or cannot run, and OUTPUT has the reason.\n",
     "kith instance check web/0", kith_check},
    {"health", "[SERVICE[/SLOT] | HOST | INSTANCE]", 0, 1, F(STACK) | F(LIMIT),
     "show the health score of the cluster or a part of it",
     "For an instance it also shows the uptime and the last 100 check results. The table has 10 of them,\n"
     "unless -n is given.\n",
     "kith debug health web", kith_health},
    {"graph versions", "", 0, 0, 0, "list the changes of the dependency graph", NULL,
     "kith debug graph versions", kith_graph_versions},
    {"graph diff", "[FROM [TO]]", 0, 2, 0, "compare two versions of the dependency graph",
     "FROM and TO are numbers or commands from `kith debug graph versions`. By default TO is the newest,\n"
     "and FROM the one before it.\n",
     "kith debug graph diff 3 5", kith_graph_diff},
    {"graph", "[SERVICE]", 0, 1, F(DOT), "show dependencies and traffic between services",
     "Each service is followed by its dependencies, with their healthy and desired instances. (*) marks\n"
     "one that is expanded elsewhere. With SERVICE it shows only its dependencies and dependents. -o wide\n"
     "prints tables. The measured traffic follows, and ~ marks an estimate.\n",
     "kith debug graph web", kith_graph},
    {"impact", "SERVICE | HOST", 1, 1, F(STACK), "show what depends on a service or host",
     "EFFECT is down, stops, waits (it runs, but is excluded from lookups), restarts (when the dependency\n"
     "returns) or degrades.\n",
     "kith debug impact db", kith_impact},
    {"commands", "[ID]", 0, 1, F(LIMIT), "list the changes to the cluster, or show one",
     "The newest are listed first.\n", "kith change ls -n 20", kith_commands},
    {"conflicts", "", 0, 0, 0, "list the values that concurrent writes have overwritten",
     "Each host that saw a value lose keeps it for a day, or as `kithd --conflicts` says.\n",
     "kith change conflicts", kith_conflicts},
    {"undo", "COMMAND | CONFLICT", 1, 1, F(FORCE) | F(ACK) | F(WAIT),
     "revert a command or batch, or restore an overwritten value",
     "Take the id from `kith change ls`, `kith service blame` or `kith change conflicts`. The undo is a new\n"
     "command, which can be undone too. What has changed again since is reverted only with --force.\n"
     "Restarts, moves and the deletion of data cannot be undone.\n",
     "kith change undo 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_undo},
    {"blame service", "NAME", 1, 1, F(STACK) | F(LIMIT), "show who changed a service, and why",
     "It lists, oldest first, the commands of users, autoscaling and auto-remediation, the rollbacks, and\n"
     "the slots that changed hosts. BECAUSE OF is the chain of commands that caused a change. -o wide has\n"
     "the id of the first.\n",
     "kith service blame web", kith_blame},
    {"refs", "[SERVICE]", 0, 1, 0, "list the references between services",
     "STATE is resolved, renamed (the name is a previous one of that service) or missing (no such service\n"
     "exists yet).\n",
     "kith debug refs web", kith_refs},
    {"registry stale", "", 0, 0, 0, "list the unused rows of the cluster state", NULL,
     "kith cluster state stale", kith_registry_stale},
    {"registry collect", "", 0, 0, F(ACK), "delete old rows that nothing refers to",
     "It deletes the old versions, previous names and remains of removed services that `kith cluster state\n"
     "stale` lists. It never deletes a service, its data or a key.\n",
     "kith cluster state collect", kith_registry_collect},
    {"registry migrate", "", 0, 0, F(ACK) | F(WAIT), "replace previous service names in references",
     "`kith debug refs` shows these references as renamed. Each affected service gets a new version, and\n"
     "restarts if the name is in one of its variables. `kith change undo` reverts that.\n",
     "kith cluster state migrate --wait", kith_registry_migrate},
    {"registry", "", 0, 0, 0, "count the rows in each table of the cluster state", NULL,
     "kith cluster state", kith_registry},
    {"why", "INSTANCE | SERVICE[/SLOT]", 1, 1, F(STACK),
     "explain the state and the placement of an instance", NULL, "kith why web", kith_why},
    {"alerts ack", "ID", 1, 1, F(BY), "acknowledge an alert, which stops its notifications",
     "ID is from `kith alerts`, or a prefix of it. If the alert resolves and fires again, notifications\n"
     "resume. `kith alerts` shows your name, which with an operator's key is the name of that key.\n",
     "kith alerts ack 4f8a", kith_alerts_ack},
    {"alerts silence", "WHAT [TIME [WHY]]", 1, 3, F(BY),
     "suppress the notifications of some alerts for a while",
     "WHAT is a rule, a subject or RULE/SUBJECT, where * matches one part. The default TIME is 1h.\n",
     "kith alerts silence 'service-short/*' 2h maintenance", kith_alerts_silence},
    {"alerts silences", "", 0, 0, 0, "list the active silences", NULL, "kith alerts silences",
     kith_alerts_silences},
    {"alerts unsilence", "ID", 1, 1, 0, "remove a silence", NULL,
     "kith alerts unsilence 01M8Z3V6Q4T9XK2B7N5RWC0HDE", kith_alerts_unsilence},
    {"alerts add", "NAME [URL]", 1, 2, F(KIND) | F(HEADER) | F(FORCE),
     "add or replace a receiver of alerts",
     "Without URL, it is read from a prompt or from standard input, where others cannot see it. It is a URL\n"
     "of Apprise, a webhook or a mail address. --kind names one of apprise, webhook, mail, alertmanager and\n"
     "heartbeat. The receiver first has to accept a test notification; --force skips that. For a header that\n"
     "is a secret, write --header NAME=@FILE.\n",
     "kith alerts add phone ntfys://ntfy.sh/my-topic", kith_alerts_add},
    {"alerts rm", "NAME", 1, 1, 0, "remove a receiver of alerts", NULL, "kith alerts rm phone",
     kith_alerts_rm},
    {"alerts test", "[NAME]", 0, 1, 0, "send a test notification from every host",
     "Any host may have to notify a receiver, so each sends one to each receiver, or to NAME. The exit\n"
     "status is 1 if one is not accepted.\n",
     "kith alerts test", kith_alerts_test},
    {"alerts rules", "[FILE]", 0, 1, F(FILE) | F(FORCE),
     "show or replace the alert rules and receivers",
     "FILE replaces the rules and receivers that were set before, on all hosts. The built-in rules stay.\n"
     "--file prints what was set, in a form that can be edited and set again. A new receiver with Apprise,\n"
     "a heartbeat, headers or a body is tested first, unless --force is given. See\n"
     "docs/guides/operate/alerting.md.\n",
     "kith alerts rules alerts.yaml", kith_alerts_rules},
    {"alerts validate", "FILE", 1, 1, 0, "check a file of alert rules, without a cluster", NULL,
     "kith alerts validate alerts.yaml", kith_alerts_validate},
    {"alerts", "", 0, 0, F(ALL) | F(FOLLOW), "list the firing alerts",
     "The most severe come first. -o wide adds what to do about each. --all adds those that have resolved\n"
     "in the last day. `kith alerts add` adds a receiver of notifications, and `kith alerts test` tries it.\n",
     "kith alerts -o wide", kith_alerts},
    {"earn add", "NAME PROTOCOL KEY=VALUE...", 2, 16, 0,
     "add or change an account whose earnings are tracked",
     "PROTOCOL is storj, golem, streamr or grass. Each needs url=, the address of its node. The other keys\n"
     "are host, slot, every, deadline, rpc, contract and undocumented. A secret is read from\n"
     "/etc/kith/earn/NAME, which must have mode 0600. The first account starts the service kith-earn. See\n"
     "docs/add-ons/earn.md.\n",
     "kith earn add disk1 storj url=http://127.0.0.1:14002", kith_earn},
    {"earn rm", "NAME", 1, 1, 0, "remove an account and its history", NULL, "kith earn rm disk1",
     kith_earn},
    {"earn set", "[PROTOCOL] [KEY=VALUE...]", 0, 24, 0, "show or change the earning settings",
     "General keys: currency, rates, capacity, threshold, gain, confidence, auto, hold, measure, horizon,\n"
     "`patience`.\n"
     "Keys of a protocol: service, step, min, max, size, vetting, restart, low.\n"
     "KEY= restores the default.\n",
     "kith earn set currency=EUR", kith_earn},
    {"earn plan", "", 0, 0, F(APPLY), "show the most profitable allocation of capacity",
     "--apply moves the capacity whatever the confidence is. All other checks still apply.\n",
     "kith earn plan --apply", kith_earn},
    {"earn move", "PROTOCOL=UNITS...", 1, 4, 0, "set the capacity of protocols, atomically", NULL,
     "kith earn move storj=3 golem=1", kith_earn},
    {"earn alerts", "", 0, 0, F(ALL), "list the problems with earning",
     "--all adds those that have resolved.\n", "kith earn alerts --all", kith_earn},
    {"earn report", "[FROM [TO]]", 0, 2, 0, "report the earnings by day or by month",
     "FROM and TO are days (2026-08-21), months (2026-08) or years, in UTC. The default is the last 30\n"
     "days.\n",
     "kith earn report 2026-08 -o csv", kith_earn},
    {"earn export", "[NAME]", 0, 1, 0, "print the last 1,000 samples of each account", NULL,
     "kith earn export -o csv", kith_earn},
    {"earn off", "", 0, 0, 0, "stop tracking earnings, and keep the settings and totals", NULL,
     "kith earn off", kith_earn},
    {"earn serve", "", 0, 0, 0, "run the service kith-earn", NULL, NULL, kith_earn},
    {"earn", "", 0, 0, 0, "show what idle capacity earns", NULL, "kith earn", kith_earn},
    {"eviction on", "", 0, 0, 0, "evict containers without data that exhaust a disk or the memory",
     "Such a container is killed, and restarts on the same host. If it has filled a disk, its writable\n"
     "layer is deleted. This is the default in new clusters. See docs/guides/operate/memory-and-disk.md.\n",
     "kith cluster eviction on", kith_eviction_on},
    {"eviction off", "", 0, 0, 0, "report containers that exhaust a host, and let them run", NULL,
     "kith cluster eviction off", kith_eviction_off},
    {"eviction", "", 0, 0, 0, "show whether containers that exhaust a host are evicted", NULL,
     "kith cluster eviction", kith_eviction},
    {"heal on", "", 0, 0, 0, "turn auto-remediation on", NULL, "kith cluster heal on",
     kith_heal_on},
    {"heal off", "", 0, 0, 0, "turn auto-remediation off, and keep its workflows", NULL,
     "kith cluster heal off", kith_heal_off},
    {"heal flows", "[FILE]", 0, 1, F(FILE), "show or replace the remediation workflows",
     "FILE replaces the workflows that were set before, on all hosts. The built-in ones stay. --file\n"
     "prints all of them, in a form that can be edited and set again. See\n"
     "docs/guides/operate/auto-remediation.md.\n",
     "kith cluster heal flows flows.yaml", kith_heal_flows},
    {"heal validate", "FILE", 1, 1, 0, "check a file of remediation workflows, without a cluster",
     NULL, "kith cluster heal validate flows.yaml", kith_heal_validate},
    {"heal", "", 0, 0, F(ALL), "list the running and the failed remediations",
     "--all adds those that have succeeded in the last week, with every step.\n",
     "kith cluster heal --all", kith_heal},
    {"flag list", "", 0, 0, F(FILE), "list the feature flags and their rollouts",
     "--file prints them as input for `kith flag apply`.\n", "kith flag ls", kith_flag_show},
    {"flag show", "NAME", 1, 1, F(FILE), "show a feature flag with its rules and reports", NULL,
     "kith flag show new-checkout", kith_flag_show},
    {"flag get", "NAME [user=ID] [service=NAME] [host=NAME] [at=TIME]", 1, 5, 0,
     "evaluate a feature flag for a user", "-o wide and -o json add the reason.\n",
     "kith flag get new-checkout user=42", kith_flag_get},
    {"flag set", "NAME VALUE [KEY=VALUE...]", 2, ARGS_WORDS_MAX, 0,
     "create a feature flag, set its value, or add a rule",
     "Without conditions it sets the value, stops a rollout or experiment, and keeps the rules. With\n"
     "conditions it adds a rule before all others: users=A,B services=A,B hosts=A,B share=10%\n"
     "from=2026-12-24 until=2026-12-27T06:00+01:00\n"
     "A new flag's type is inferred from VALUE, unless type=bool|int|float|string|object is given.\n"
     "about=TEXT describes it. Write -- before a negative number.\n",
     "kith flag set new-checkout true users=42,43", kith_flag_set},
    {"flag reset", "NAME [VALUE]", 1, 2, 0,
     "remove a flag's rules, and stop its rollout or experiment", NULL,
     "kith flag reset new-checkout false", kith_flag_reset},
    {"flag rollout", "NAME VALUE [SHARE...]", 2, 2 + FLAG_ROLLOUT_STEPS_MAX_ITEMS,
     F(FOR) | F(FORCE), "roll a flag's value out in steps, with automatic rollback",
     "The default steps are 5% 25% 50% 100%. Each lasts for --for (default: 10m), and until applications\n"
     "have reported 100 requests with the new value. With --force the time is enough. If those requests\n"
     "fail more often or are slower than the others, all users get the previous value again. See\n"
     "docs/guides/deploy/feature-flags.md.\n",
     "kith flag rollout new-checkout true 10% 100%", kith_flag_rollout},
    {"flag experiment", "NAME VALUE VALUE... [share=SHARE]", 3, ARGS_WORDS_MAX, 0,
     "split users between two to four values, and compare scores",
     "`kith flag show` compares each value with the first. `kith flag set` stops the experiment.\n",
     "kith flag experiment button green blue", kith_flag_experiment},
    {"flag report", "NAME user=ID [WORD...]", 1, 6, F(LINES),
     "report the outcome of a user's request, or a score",
     "The words are ok or failed, took=TIME, score=NUMBER and service=NAME. With --lines each line of\n"
     "standard input is one report.\n",
     "kith flag report new-checkout user=42 ok took=80ms", kith_flag_report},
    {"flag apply", "FILE", 1, 1, 0, "create or update the feature flags of a file",
     "Other flags stay as they are.\n", "kith flag apply flags.yaml", kith_flag_apply},
    {"flag rm", "NAME", 1, 1, 0, "remove a feature flag", NULL, "kith flag rm new-checkout",
     kith_flag_rm},
    {"why-not", "SERVICE HOST | SERVICE@CLUSTER", 1, 2, F(STACK),
     "explain why a service does not run on a host",
     "With SERVICE@CLUSTER it explains why a service of another cluster is not found.\n",
     "kith debug why-not db web2", kith_why_not},
    {"what-if", "--lose HOST... | --apply FILE|DIRECTORY...", 1, ARGS_WORDS_MAX, F(LOSE) | F(APPLY),
     "simulate the loss of hosts, or a new service file",
     "It changes nothing. It uses the real scheduling rules and the present state, and shows what would be\n"
     "down for lack of data or capacity, and where the rest would start. Among equally good hosts the real\n"
     "choice may differ.\n",
     "kith debug what-if --lose web2", kith_what_if},
    {"exposure", "", 0, 0, 0, "show what the loss of each host would cost",
     "For each host it shows how many slots would start elsewhere, and which would be down. For each\n"
     "volume and data directory it shows the age of the newest standby copy and of the last backup. Later\n"
     "writes would be lost.\n",
     "kith debug exposure", kith_exposure},
    {"events", "", 0, 0, F(FOLLOW) | F(LIMIT), "list the events that the responding host has seen",
     NULL, "kith events --follow", kith_events},
    {"logs", "[SERVICE[/SLOT]... | INSTANCE | STACK]", 0, ARGS_WORDS_MAX,
     F(STACK) | F(FOLLOW) | F(LIMIT) | F(SINCE) | F(UNTIL) | F(GREP) | F(STREAM) | F(ALL) |
         F(TAIL) | F(TIMESTAMPS),
     "print the output of services or an instance",
     "Without a name it shows all services of the stack of -p or of the working directory. It prints the\n"
     "last 16 KiB of each current instance, or with -n so many lines of each. --all, --since, --until and\n"
     "--grep search all retained output, including that of former instances on any host. The lines of several\n"
     "instances are ordered by time, and start with the host and the slot. --follow includes instances that\n"
     "start later. -o json prints an object for each line. Missing output is reported on standard error.\n"
     "INSTANCE is an id or a unique prefix of one. See docs/guides/operate/logs.md.\n",
     "kith logs -p shop web --follow", kith_logs},
    {"exec", "SERVICE[/SLOT] | INSTANCE -- PROGRAM [ARG...]", 2, ARGS_WORDS_MAX,
     F(STACK) | F(INTERACTIVE) | F(TTY) | F(NO_TTY) | F(USER) | F(ENV) | F(WORKDIR),
     "run a program in an instance",
     "The program runs on the instance's host, with its user and environment. On a terminal it gets a\n"
     "terminal, so `kith exec db -- sh` opens a shell. kith exits with the program's status. The program\n"
     "and its children are killed when kith exits or the instance stops. While a new instance starts beside\n"
     "the one that it replaces, the name means the previous one until the new one has a process.\n"
     "Of several replicas, the name means the first that runs.\n"
     "-e VARIABLE without a value passes on yours, if it is set. -u, and -w in a container, need the\n"
     "permissions for applying the service with that setting.\n",
     "kith exec -p shop db -- psql -U postgres", kith_exec},
    {"secret set", "NAME [FILE | -]", 1, 2, F(RESTART), "create or replace a secret",
     "The value has at most 32 KiB. It is read from FILE or standard input, or prompted for on a terminal.\n"
     "A service gets it by `secrets: {PW: NAME}`. Running instances keep the previous value until they\n"
     "restart, and `kith secret ls` lists them.\n",
     "kith secret set db-password password.txt", kith_secret_set},
    {"secret list", "", 0, 0, 0, "list the secrets and the services that use them", NULL,
     "kith secret ls", kith_secret_list},
    {"secret rm", "NAME", 1, 1, 0, "remove a secret that no service uses", NULL,
     "kith secret rm db-password", kith_secret_rm},
    {"profile", "SERVICE[/SLOT] | INSTANCE | kithd[/HOST]...", 1, ARGS_WORDS_MAX,
     F(STACK) | F(FOR) | F(OUT), "profile the CPU, waits, memory and I/O of instances",
     "It samples all named instances concurrently, for 10s or --for, and names their bottlenecks. kithd\n"
     "stands for the daemon. --out FILE.html writes flame graphs, and --out FILE.folded the stacks for\n"
     "other tools. See docs/add-ons/profiler.md.\n",
     "kith debug profile web --out web.html", kith_profile},
    {"publish", "TOPIC [PAYLOAD | -]", 1, 2, F(PRIORITY) | F(LINES),
     "send a message to the subscribers of a topic",
     "A topic consists of words separated by . or /. The payload has at most 64 KiB, and - reads it from\n"
     "standard input. Delivery is at most once, and only to present subscribers. A host sends up to 10,000\n"
     "messages or 4 MiB a second. Beyond that it drops messages, and the exit status is 1.\n",
     "kith topic publish deploy.eu.web 'v7 is out'", kith_publish},
    {"subscribe", "PATTERN...", 1, 16, F(MESSAGES), "print the messages of topics as they arrive",
     "In a pattern * matches one word, and # any number of words. The command exits after --count\n"
     "messages, after --timeout, or on Ctrl-C. The exit status is 1 if fewer than --count have arrived by\n"
     "the timeout. -o json prints one object on each line.\n",
     "kith topic subscribe 'deploy.#'", kith_subscribe},
    {"backup", "FILE", 1, 1, F(DOWNLOAD), "save the cluster state to a file",
     "The daemon writes the file on its own host, and keeps running. `kith cluster restore` reads it.\n"
     "The file has no volumes or data directories: see `kith backups`.\n",
     "kith cluster backup /var/backups/kith.state", kith_backup},
    {"join", "ADDR", 1, 1, 0, "contact another host as a seed", "ADDR is HOST[:PORT].\n",
     "kith host join 10.0.0.2", kith_join},
    {"leave", "", 0, 0, 0, "take this host out of the cluster, and stop its daemon",
     "Other hosts take over its services, and its instances stop.\n", "kith host leave",
     kith_leave},
    {"forget", "HOST", 1, 1, F(REVOKE) | F(ACK), "remove a dead host permanently",
     "If the host returns anyway, it sets its cluster state aside and joins as a new host. Forgetting one\n"
     "of three or more voters needs a live majority of them, except with --revoke.\n",
     "kith host rm web3", kith_forget},
    {"voters reset", "", 0, 0, F(FORCE), "restore quorum after a majority is permanently lost",
     "The live hosts become the voters. Without --force it changes nothing, and prints the new voters and\n"
     "the risks. If the missing voters still run, there are two majorities afterwards. Writes that only\n"
     "they have are lost. `kith members -o wide` lists the voters.\n",
     "kith cluster voters reset --force", kith_voters_reset},
    {"cluster init", "", 0, 0, F(NAME) | F(FORCE),
     "create the keys of a new cluster and its operator",
     "It needs no cluster, and writes to the operator's directory. Next, create a token for the first\n"
     "hosts with `kith cluster join-token --founder --seed ADDR`. Back the directory up and keep it secret:\n"
     "its keys can admit anyone to the cluster.\n",
     "kith cluster init --name ada", kith_cluster_init},
    {"setup", "[USER@HOST... | TOKEN]", 0, CONTEXTS_HOSTS_MAX,
     FLAGS_SETUP | F(NAME) | F(FORCE) | F(RESTORE), "install Kith on hosts over ssh, and join them",
     "With USER@HOST it installs the package with apt, checks clocks and firewalls, finds addresses that\n"
     "work, and joins the hosts to the cluster of the current context, or to a new one. The user is root,\n"
     "or may run sudo without a password. Repeat it to add hosts, to repair a changed address, or to\n"
     "upgrade hosts one at a time. --timeout is how long each may take to become healthy (default: 60s).\n"
     "Without USER@HOST, run it as root on a host with Kith installed. Without a token it creates a\n"
     "cluster, and prints the command for further hosts. It writes /etc/kith/kithd.yaml. In an existing\n"
     "one it changes only the addresses and the proxy.\n"
     "--restore FILE does the same as `kith cluster restore FILE`.\n",
     "kith setup root@web1 root@web2 root@web3", kith_setup},
    {"cluster restore", "FILE [USER@HOST...]", 1, 1 + CONTEXTS_HOSTS_MAX,
     FLAGS_SETUP | F(NAME) | F(FORCE), "start a lost cluster again from a backup of its state",
     "FILE is from `kith cluster backup`, and the cluster's cluster.keys is needed too. The hosts are set\n"
     "up as by `kith setup`, and take over the data of former hosts that they find in /var/lib/kith.\n"
     "To restore the data of services, use `kith restore`.\n",
     "kith cluster restore kith.backup root@web1 root@web2 root@web3", kith_cluster_restore},
    {"remote", "STEP", 1, 1, 0, "run a step that another machine's kith requests over ssh", NULL,
     NULL, kith_remote},
    {"completion", "bash|zsh|fish", 1, 1, 0, "print a shell completion script", NULL,
     "kith completion bash > /etc/bash_completion.d/kith", kith_completion},
    {"manual", "[markdown]", 0, 1, 0, "print the manual page",
     "With the word markdown it prints the page docs/reference/commands.md.\n",
     "kith manual | man -l -", kith_manual},
};

static const struct verb_table main_table = {verbs, sizeof(verbs) / sizeof(*verbs)};
static const struct verb_table *const tables[] = {
    &main_table,       &verbs_of_bus,     &verbs_of_certs,    &verbs_of_contexts,  &verbs_of_images,
    &verbs_of_ingress, &verbs_of_keys,    &verbs_of_stacks,   &verbs_of_telemetry, &verbs_of_trust,
    &verbs_of_volumes, &verbs_of_backups, &verbs_of_firewall, &verbs_of_reboots};

size_t kith_verb_count(void)
{
    size_t count = 0;

    for (size_t t = 0; t < sizeof(tables) / sizeof(tables[0]); t++)
        count += tables[t]->count;
    return count;
}

const struct verb *kith_verb_at(size_t i)
{
    size_t t = 0;

    for (; i >= tables[t]->count; t++)
        i -= tables[t]->count;
    return &tables[t]->verbs[i];
}

const struct verb *kith_verb_named(const char *name)
{
    for (size_t i = 0; i < kith_verb_count(); i++) {
        if (strcmp(kith_verb_at(i)->name, name) == 0)
            return kith_verb_at(i);
    }
    return NULL;
}
