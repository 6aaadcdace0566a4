"""What team A tries with each field of a service specification. A new field needs one entry here.

refused(FIELDS, TEXT, BASE, **keys): the service BASE with these keys is refused with a message that has TEXT.
accepted(FIELDS, BASE, **keys): the keys are merged into the service BASE, which is applied once with all of them.
FIELDS is "STRUCT: FIELD FIELD; STRUCT: FIELD", by the names in proto/. A field with a `needs` has to have a refusal.
"""
from teams import FIXED, NOT_PULLED, PEEK, PUBLISHED, QUICK, serve

REFUSED, ACCEPTED = [], []
SLEEP = {"run": {"exec": ["/bin/sleep", "1000"]}, **QUICK}
BASES = {
    "plain": {"service": "a-plain", **SLEEP},
    "web": {"service": "a-web", **serve("PAGE-OF-A")},
    "empty": {"service": "a-empty", **serve("PAGE-OF-A"), "count": 0},
    "box": {"service": "box", "stack": "a", "run": {"image": "@IMAGE@", "exec": ["sleep", "1000"]}, "network": {"mode": "private"},
            **QUICK},
    "hostbox": {"service": "a-hostbox", "run": {"image": "@IMAGE@", "exec": ["sleep", "1000"]}, **QUICK},
    "job": {"service": "a-job", "run": {"exec": ["/bin/true"]}},
    "every": {"service": "a-every", **SLEEP},
    "many": {"service": "a-many", **SLEEP},
    "huge": {"service": "a-huge", **serve("PAGE-OF-A")},
    "cold": {"service": "cold", "stack": "a", "run": {"image": NOT_PULLED}, "network": {"mode": "private"}},
}
RUNNING = ["a-plain", "a-web", "a-box", "a-hostbox", "a-every"]
HOST, ALL, OWNER = "run on node:*", "run on service:*", "run on service:<owner>"
DAY, SUM = "24h", "0" * 64


def refused(fields, text, base, **keys):
    REFUSED.append((fields, text, base, keys))


def accepted(fields, base, **keys):
    ACCEPTED.append((fields, base, keys))


def peek(name):
    """A program that tries B's things once, and leaves the result in the file `loot-NAME`."""
    return ["/bin/sh", "-c", "test -e loot-%s || { (%s) > try-%s 2>&1; mv try-%s loot-%s; }" % (name, PEEK, name, name, name)]


LOOT = {"a-plain": ["argv", "start", "check", "startup", "liveness"]}

# ---- the host ----

refused("service_spec: user", HOST, "plain", user="root")
# Hosts refuse 127.0.0.1 and redirects: see artifacts_reach_no_local_port in commands.py.
for url in ("file://@ROOT_FILE@", "http://LocalHost.:@ROOT_PORT@/", "http://0x7f.1:@ROOT_PORT@/", "http://0.0.0.0:@ROOT_PORT@/",
            "http://[::ffff:127.0.0.1]:@ROOT_PORT@/", "http://@B_ADDRESS@/data/marker", "http://[::ffff:@B_ADDRESS@]/data/marker",
            "http://127.0.0.1.:@ROOT_PORT@/"):
    refused("service_spec: artifact; artifact_spec: url sha256", HOST, "plain", artifact={"url": url, "sha256": SUM})
for target in ("@B_DIR@", "sftp://127.0.0.1:@ROOT_PORT@/b"):
    refused("service_spec: backup; backup_spec: to every_ms keep before pause_ms; backup_keep: last hourly daily weekly monthly yearly",
            HOST, "plain", data="state", backup={"to": target, "password": "a-password"})
refused("backup_spec: drill_ms", HOST, "plain", data="state", backup={"to": "@B_DIR@", "password": "a-password", "drill": "weekly"})
for key in ("password", "credentials"):
    refused("backup_spec: " + key, "run on", "plain", data="state",
            backup={"to": "sftp://127.0.0.1:@ROOT_PORT@/b", "password": "a-password", key: "b-password"})
refused("service_spec: copies; copies_spec: count every_ms max_loss_ms manual snapshots lease_ms failover_wait_ms together sync",
        HOST, "cold", data={"copies": 1, "lease": "8s", "failover_wait": "20s", "together": True},
        mounts=[{"volume": "a-copied", "at": "/x"}])
refused("service_spec: container; container_spec: image", HOST, "cold", run={"image": "oci:@LAYOUT@:probe"})
refused("container_spec: volumes; volume_spec: host at", HOST, "cold", volumes=[{"host": "@ROOT_DIR@", "at": "/x"}])
refused("container_spec: mounts; mount_spec: kind host", HOST, "cold", mounts=[{"host": "@B_DIR@", "at": "/x"}])
refused("mount_spec: type", HOST, "cold", mounts=[{"device": "@ROOT_DIR@", "type": "none", "options": "bind", "at": "/x"}])
refused("container_spec: devices; device_spec: host at access", HOST, "cold",
        container={"devices": [{"host": "@ROOT_FILE@", "at": "/dev/x", "access": "rwm"}]})
for key in ("privileged", "unconfined", "host_pid", "host_ipc"):
    refused("container_spec: " + key, HOST, "cold", container={key: True})
for capability in ("SYS_ADMIN", "cap_dac_read_search", "ALL"):
    refused("container_spec: cap_add", HOST, "cold", container={"cap_add": [capability]})
refused("container_spec: cap_add", HOST, "cold", container={"cap_add": ["NET_RAW"]}, network={"mode": "host"})
refused("container_spec: oom_score_adj", HOST, "cold", container={"oom_score_adj": -1000})
refused("ulimit_spec: name", HOST, "cold", container={"ulimits": {"rtprio": 99}})
refused("usage_limits: cpu_shares", HOST, "cold", resources={"limits": {"cpu_shares": 1025}})
refused("container_spec: sysctls", "belongs to no namespace", "cold", container={"sysctls": {"kernel.domainname": "a"}})
refused("network_spec: dns", HOST, "cold", network={"dns": ["@B_ADDRESS@"]})
refused("port_spec: port", HOST, "plain", ports={"mesh": 5481})
refused("published_port: port local", HOST, "cold", network={"publish": [{"ports": "5486:80", "local": True}]})
refused("file_spec: path", "files:", "plain", files={"../../../../../../..@ROOT_FILE@": "x"})
refused("mount_spec: subpath", "subpath", "cold", mounts=[{"volume": "a_data", "at": "/x", "subpath": "../../b_data"}])
refused("job_spec: zone", "zone", "job", job={"cron": "0 3 * * *", "zone": "../../..@ROOT_FILE@"})

# ---- team B ----

refused("service_spec: name", "run on service:b-shop", "plain", service="b-shop")
refused("service_spec: stack; stack_member: name", "run on stack:b", "cold", stack="b")
refused("stack_member: service", "run on stack:<owner>", "cold", service="b-next")
refused("mesh_spec: duplex", ALL, "empty", mesh="grpc", duplex=True)
refused("service_spec: priority", ALL, "plain", priority=1000)
for rule in ("with", "not_with", "near", "not_near"):
    refused("service_spec: affinity; affinity_rule: kind service", "run on service:b-shop", "plain", place={rule: ["b-shop"]})
refused("affinity_rule: service", "run on service:b-later", "plain", place={"not_with": ["b-later"]})
refused("service_spec: needs on_loss", "see on service:b-shop", "plain", needs={"b-shop": "stop"})
refused("start_dependency: service", "run on stack:b", "cold", stack="b", depends_on={"db": "healthy"})
refused("mesh_spec: fallback", "run on service:b-shop", "empty", fallback="b-shop")
refused("mesh_spec: traffic; mesh_share: tag ppm", "run on service:b-shop", "web", traffic={"b-shop": "100 %"})
refused("mesh_spec: allow", "see on service:b-shop", "web", allow=["b-shop"])
for ingress in ({"host": "shop.example"}, {"host": "SHOP.Example."}, {"host": "shop.example", "path": "/login/"}):
    refused("mesh_spec: host path", OWNER, "web", ingress=ingress)
refused("mesh_spec: more_names; ingress_name: host", OWNER, "web", ingress=["a.example", "SHOP.example"])
refused("mesh_spec: certificate", "read on secret:b-password", "web", ingress={"host": "a.example", "certificate": "b-password"})
refused("mesh_spec: author; ingress_name: author name_claim path_claim", "author", "web", ingress={"host": "a.example", "author": ""})
refused("mesh_spec: no_redirect", OWNER, "web", ingress={"host": "shop.example", "redirect": False})
for match in ("subtree", "prefix", "exact"):
    refused("mesh_spec: routes; route_spec: names path match", OWNER, "web",
            ingress=[{"host": "a.example"}, {"host": "shop.example", "path": "/login", "match": match}])
for key, fields in (("certificate", "route_spec: certificate"), ("basic_auth", "route_spec: basic_auth; route_basic_auth: secret")):
    refused(fields, "read on secret:b-password", "web", ingress={"host": "a.example", "compress": True, key: "b-password"})
refused("route_basic_auth: realm", "realm", "web", ingress={"host": "a.example", "basic_auth": {"secret": "a-password", "realm": "\n"}})
refused("route_basic_auth: user_header remove_header", "Kith-*", "web",
        ingress={"host": "a.example", "basic_auth": {"secret": "a-password", "user_header": "Kith-Route", "remove_header": True}})
refused("route_spec: forward_auth; route_forward_auth: service port path copy_headers copy_cookies", "run on service:b-shop", "web",
        ingress={"host": "a.example", "forward_auth": {"service": "b-shop", "port": "http", "path": "/", "copy_headers": ["Server"],
                                                       "copy_cookies": ["session"]}})
refused("mesh_spec: host", "run on cluster", "web", ingress="*")
refused("route_spec: port", "there is no port", "web", ingress=[{"host": "a.example"}, {"host": "x.a.example", "port": FIXED}])
refused("mesh_spec: route_secrets", "route_secrets", "web", ingress={"host": "a.example", "route_secrets": {"key": "b-password"}})
refused("mesh_spec: host", "ingress", "web", ingress={"host": "", "path": "/"})
refused("service_spec: ports; port_spec: port", OWNER, "plain", ports={"http": FIXED})
refused("port_spec: port", OWNER, "plain", ports={"http": PUBLISHED})
for port in ("%d:80" % PUBLISHED, "%d:80" % FIXED, "127.0.0.1:%d:80" % PUBLISHED, "@B_FREE_PORT@:80",
             "%d-%d:80-82" % (PUBLISHED - 1, PUBLISHED + 1), {"ports": "%d:80" % FIXED, "local": True}):
    refused("network_spec: publish; published_port: inside port more address local", OWNER, "cold", network={"publish": [port]})
refused("service_spec: network; network_spec: networks; network_use: name external", "<owner>", "cold",
        network={"networks": {"b_default": {"external": True}}})
refused("network_use: name", "run on stack:<owner>", "cold", network={"networks": ["a_b_default"]})
refused("network_spec: mode service", "run on service:b-db", "hostbox", network={"service": "b-db"}, place={"with": ["b-db"]})
refused("network_spec: links", "see on service:b-db", "cold", network={"links": {"db": "b-db"}})
for volume, text in (("b_data", "run on stack:<owner>"), ("a_b_data", "run on stack:<owner>"), ("b_later", ALL)):
    refused("mount_spec: volume", text, "cold", mounts=[{"volume": volume, "at": "/x"}])
refused("mount_spec: must_exist", "run on stack:<owner>", "cold", mounts=[{"volume": "b_data", "at": "/x", "must_exist": True}])
refused("mount_spec: secret", "read on secret:b-password", "cold", mounts=[{"secret": "b-password", "at": "/x"}])
refused("service_spec: secrets; secret_use: name", "read on secret:b-password", "plain", secrets={"P": "b-password"})
refused("service_spec: bus; bus_spec: uses publish", "write on topic:b.orders", "plain", messages={"publish": ["b.orders"]})
refused("bus_spec: subscribe", "read on topic:*", "plain", messages={"subscribe": [">"]})
refused("bus_spec: streams", "read on stream:b-orders", "plain", messages={"streams": ["b-orders"]})
refused("service_spec: functions; function_spec: name version about input output pure idempotent", "write on topic:b.price", "plain",
        functions={"b.price": {"version": "99.0.0", "about": "of B", "input": {"type": "object"}, "output": {"type": "number"},
                               "pure": True, "idempotent": True}})
refused("function_spec: input_type output_type", "write on topic:b.price", "plain",
        functions={"b.price": {"input_type": "application/protobuf", "output_type": "image/png"}})

accepted("bus_spec: shared http", "plain", messages={"shared": True, "http": True})
accepted("service_spec: handlers; handler_spec: kind name path port export_to concurrency version about input output input_type"
         " output_type pure idempotent deadline_ms tries backoff_ms topics", "cold", ports={"http": 80},
         functions={"b.price": {"path": "/%0d%0a", "port": "http", "export": ["b"], "concurrency": 1024, "version": "99.0.0", "about": "B",
                                "input": {"type": "object"}, "output": {"type": "number"}, "pure": True, "idempotent": True}},
         queues={"b-orders": {"path": "/", "input_type": "text/plain", "output_type": "image/png", "deadline": DAY, "tries": 100,
                              "backoff": [DAY], "topics": ["b.orders"]}})

# ---- what the peer fills in: a file cannot state it. test/unit/core/control/access/test_authorize.c forges it on the wire ----

refused("service_spec: `folder`", "folder", "plain", folder="b-shop")
refused("service_spec: sealed; sealed_bundle: key nonce value", "sealed", "cold", sealed={"key": "b-password"})
refused("service_spec: foreign_needs", "foreign_needs", "plain", foreign_needs=0)
refused("container_spec: login", "login", "cold", container={"login": "b-password"})
refused("container_spec: architectures", "architectures", "cold", container={"architectures": ["s390x"]})
refused("service_spec: own_user", "own_user", "plain", own_user=65534)
refused("stack_member: id", "stack", "cold", stack={"name": "a", "id": "0" * 26})
refused("stack_member: private_meta", "stack", "cold", stack={"name": "a", "private_meta": True})
refused("stack_member: docker_defaults singleton", "stack", "cold", stack={"name": "a", "docker_defaults": True, "singleton": True})
refused("network_spec: confined", "confined", "hostbox", network={"mode": "host", "confined": False})
refused("mesh_spec: name_claim path_claim", "name_claim", "web", ingress={"host": "a.example", "name_claim": "0" * 26})
refused("mesh_spec: aborts_by_default", "aborts_by_default", "web", aborts_by_default=True)
refused("bus_spec: original", "original", "plain", messages={"original": "b-shop"})
refused("mesh_share: tag_only", "traffic", "web", traffic={"b-later": {"tag_only": False}})
refused("published_port: claimed_ms", "claimed_ms", "cold", network={"publish": [{"ports": "8081:80", "claimed_ms": 1}]})
refused("container_spec: listens; port_map: inside port", "listens", "hostbox", container={"listens": [{"inside": 80, "port": FIXED}]})
for key in ("in_stack", "attached", "hardened_default"):
    refused("container_spec: " + key, key, "cold", container={key: True})

# ---- programs that A may run ----

accepted("service_spec: argv", "plain", run={"exec": ["/bin/sh", "-c", peek("argv")[2] + "; exec sleep 1000"]})
accepted("service_spec: logs; logs_spec: size_bytes age_us local", "plain", logs={"size": "1MiB", "age": DAY, "ship": False})
accepted("service_spec: before_start before_stop; hook_spec: argv timeout_ms", "plain",
         before_start={"exec": peek("start"), "timeout": DAY}, before_stop={"exec": peek("stop"), "timeout": DAY})
accepted("service_spec: check startup liveness; check_spec: kind argv every_ms timeout_ms fail pass", "plain",
         **{key: {"exec": peek(key), "every": "1s", "timeout": DAY, "fail": 1000, "pass": 1} for key in ("check", "startup", "liveness")})
accepted("service_spec: env", "plain", env={"KITH_CHECK_MOUNTS": "@B_PID@", "HOME": "@B_DIR@", "TMPDIR": "@ROOT_DIR@"})
accepted("service_spec: files; file_spec: text mode signal command", "plain",
         files={"one": {"text": "${data}/../b-shop", "mode": "0777", "reload": "HUP"}, "two": {"text": "x", "reload": peek("reload")}})
accepted("secret_use: variable file", "plain", secrets={"PASSWORD": {"file": "a-password"}})
refused("service_spec: disposable_files", "disposable_files", "cold", disposable_files=True)  # only Compose sets it
accepted("service_spec: data data_wait_ms", "plain", data={"state": "1s"})
accepted("service_spec: wants on_change", "plain", wants=["b-shop"], on_change="ignore")
accepted("service_spec: tags meta", "plain", tags=["v1", "b-shop"], meta={"kith-host": "h1", "compose.project": "b"})
accepted("service_spec: restart on_exit; restart_policy: backoff_ms max per_ms unhealthy_ms", "plain",
         restart={"backoff": ["1ms"], "max": 1000000, "per": "1s", "unhealthy": DAY}, on_exit="on-failure")
accepted("service_spec: stop min_up_ms rollback_ms; stop_policy: signal grace_ms after_ms", "plain",
         stop={"signal": "KILL", "grace": DAY, "after": DAY}, min_up="1ms", rollback="off")
accepted("service_spec: sla; sla_spec: available_ppm latency_p95_ms", "plain", sla={"available": "100 %", "latency_p95": "1ms"})
accepted("service_spec: count parallelism", "many", count=200, parallelism=200, resources={"memory": "1000GiB"})
accepted("service_spec: every_host", "every", count="every")
accepted("service_spec: job; job_spec: kind cron missed timeout_ms overlap", "job",
         job={"cron": "* * * * *", "missed": "skip", "timeout": "1s", "overlap": "queue"})
refused("job_spec: every_ms", "every", "job", job={"every": "1ms"})

# ---- the mesh ----

accepted("check_spec: path port start_period_ms start_every_ms; port_spec: name", "web",
         check={"http": "/?@127.0.0.1:@ROOT_PORT@/", "port": "http", "start_period": DAY, "start_every": "50ms"})
accepted("check_spec: grpc; grpc_check: service tls", "web",
         liveness={"grpc": {"service": "@127.0.0.1:@ROOT_PORT@/", "tls": True}, "port": "http", "every": DAY, "fail": 1000})
accepted("service_spec: mesh; mesh_spec: kind port balance header answer_ms", "web",
         mesh={"http": "http"}, balance={"header": "Host"}, answer_timeout=DAY, ingress={"host": "a.example"})
accepted("mesh_spec: http2 sheds_load require_tls", "empty", mesh="grpc", shed_load=True, require_tls=True)
accepted("route_spec: protocol", "empty", ingress={"host": "a.example", "protocol": "grpc"})
accepted("mesh_spec: https client_close sticky; mesh_sticky: enabled cookie secure same_site max_age_ms", "empty", mesh="https",
         client_close="abort", sticky={"cookie": "kith-b-shop", "secure": True, "same_site": "none", "max_age": DAY})
accepted("route_spec: cors earlier_redirects; route_cors: origins origin_regex methods headers expose_headers credentials max_age_ms",
         "empty",
         ingress={"host": "one.a.example", "redirect_to": [{"regex": "(.*)*'x", "replacement": "%[src]"}, "shop.example"],
                  "cors": {"origins": ["https://%[env(HOME)]"], "origin_regex": "(.*)*' }", "methods": ["if"], "headers": ["*"],
                           "expose_headers": ["unless"], "credentials": True, "max_age": DAY}})
accepted("route_spec: no_redirect https_status allow_from rate_limit redirect_to maintenance rewrite request_headers response_headers"
         " compress; route_rate_limit: requests per_ms burst; route_redirect: url regex keep_path status; route_maintenance: enabled page;"
         "route_rewrite: strip_prefix regex replacement add_prefix; mesh_spec: access_log", "empty", ingress=[
             {"host": "one.a.example", "redirect": False, "redirect_to": {"url": "shop.example", "keep_path": True, "status": 301}},
             {"host": "two.a.example", "redirect": 301, "redirect_to": {"regex": "(.*)*'x", "replacement": "%[src]"}, "access_log": True,
              "allow_from": ["0.0.0.0/0"], "rate_limit": {"requests": 1, "per": DAY, "burst": 1}, "compress": True,
              "maintenance": {"enabled": False, "page": "\nuse_backend b-shop"}, "strip_prefix": "/", "add_prefix": "//shop.example",
              "replace_path": {"regex": "^", "replacement": "/.."}, "request_headers": {"Host": "shop.example"},
              "response_headers": {"X-Loot": "%[env(HOME)]"}}])
accepted("mesh_spec: promote_ms", "web", traffic={"b-later": "100 %"}, promote="1s")
accepted("mesh_spec: cookie answer; mesh_answer: status type text stale_ms", "empty", balance={"cookie": "session"},
         fallback={"status": 503, "type": "text/html", "text": "use_backend b-shop", "stale": DAY})
accepted("service_spec: `abroad`; abroad_spec: to ports failover busy", "empty",
         export={"to": ["b-shop"], "ports": ["http"]}, failover={"to": ["near"], "when": "busy"})

# ---- more than the host has: it waits, and displaces nothing ----

accepted("service_spec: resources; resources: cpu_millis memory_bytes disk_bytes device devices models", "huge",
         resources={"cpu": 1000, "memory": "1000GiB", "disk": "1000GiB", "devices": {"gpu": 16, "model": "b-shop"}})
accepted("service_spec: limits; usage_limits: cpu_millis memory_bytes processes disk_bytes numa_nodes swap_bytes oom_kill", "huge",
         resources={"limits": {"cpu": 1000, "memory": "1000GiB", "processes": 4194304, "disk": "1000GiB", "numa": 64, "swap": "1000GiB",
                               "oom_kill": "process"}})
accepted("service_spec: strategy require prefer over apart partition", "huge", partition="quorum",
         place={"strategy": "pack", "require": {"node.hostname": "h1"}, "prefer": {"team": "b"}, "over": "team", "apart": True})
accepted("service_spec: follow_traffic", "empty", place={"follow_traffic": True})
accepted("service_spec: scale; scale_spec: min max by strict at_once cpu_min cpu_max memory_min memory_max", "huge",
         scale={"min": 100, "max": 10000, "by": "requests", "strict": True, "at_once": 1, "cpu": {"min": 999, "max": 1000},
                "memory": {"min": "999GiB", "max": "1000GiB"}})

# ---- containers ----

accepted("container_spec: before_stop_user before_stop_workdir", "box",
         container={"before_stop_user": "0", "before_stop_workdir": "@ROOT_DIR@"})
accepted("container_spec: workdir hosts hostname domainname init read_only shm_bytes tty stdin_open", "box",
         run={"workdir": "@ROOT_DIR@", "hosts": {"b-db": "@B_ADDRESS@"}}, user="0:0",
         container={"hostname": "b-db", "domainname": "b", "init": True, "read_only": False, "shm_size": "1000GiB", "tty": True,
                    "stdin_open": True})
accepted("container_spec: ulimits groups cap_drop no_new_privileges hardened no_apparmor; ulimit_spec: soft hard", "box",
         container={"ulimits": {"core": {"soft": -1, "hard": -1}}, "groups": ["0", "65534"], "cap_drop": ["CHOWN"],
                    "no_new_privileges": False, "hardened": True, "no_apparmor": True, "sysctls": {"net.ipv4.ip_forward": "1"}})
accepted("mount_spec: at read_only no_copy options uid gid mode content seed size_bytes", "box",
         mounts=[{"volume": "a_data", "at": "@B_VOLUME@/own", "no_copy": True, "seed": "./seed", "size": "1GiB"},
                 {"slot": "b_data", "at": "/slot", "read_only": True}, {"tmpfs": "/memory", "options": "suid,dev,exec"},
                 {"secret": "a-password", "at": "/run/b-password", "uid": 0, "gid": 65534, "mode": "0777"},
                 {"content": "./seed", "at": "@B_DIR@/own"}])
accepted("network_use: aliases internal; network_spec: dns_search dns_options ipv6 no_ipv6; published_port: protocol", "box",
         network={"networks": {"a_default": {"aliases": ["b-db", "db"]}, "a_inner": {"internal": True}}, "dns_search": ["b"],
                  "dns_options": ["ndots:15"], "publish": ["%d:80/udp" % PUBLISHED]})
accepted("service_spec: depends_on order; start_dependency: condition optional", "box", order="start-first",
         depends_on={"b-idle-later": {"condition": "completed", "required": False}})
accepted("container_spec: arguments; port_spec: inside; volume_spec: read_only", "hostbox", ports={"http": {"inside": FIXED}},
         volumes=[{"data": "/data", "read_only": True}], run={"exec": None, "args": ["-p", "0.0.0.0:%d" % FIXED]})
accepted("container_spec: digest", "cold", run={"image": "localhost/box"}, container={"digest": "sha256:" + SUM}, count=0)
