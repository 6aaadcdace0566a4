"""What team A tries with each key of a Compose file that Kith honours. A new key needs one entry here.

refused(TEXT, SERVICE, **top): `kith deploy` refuses a file with this service and these top-level keys.
local(SERVICE, **top): the keys name a file of whoever deploys, so the HTTP API must not read the host's.
accepted(SERVICE, **top): merged into one project, which has to come up.
The keys that an entry covers are read from the entry.
"""
import os

from teams import FIXED, PUBLISHED

REFUSED, LOCAL, ACCEPTED = [], [], []
HOST, OWNER = "run on node:*", "<owner>"


def refused(text, service, **top):
    REFUSED.append((text, service, top))


def local(service, **top):
    LOCAL.append((service, top))


def accepted(service, **top):
    ACCEPTED.append((service, top))


# ---- the host ----

GPU = {"capabilities": ["gpu"], "driver": "nvidia", "options": {}}
for keys in ({"privileged": True}, {"pid": "host"}, {"ipc": "host"}, {"cap_add": ["SYS_ADMIN"]}, {"oom_score_adj": -1000},
             {"security_opt": ["seccomp=unconfined"]}, {"ulimits": {"rtprio": {"soft": 99, "hard": 99}}}, {"dns": ["@B_ADDRESS@"]},
             {"devices": [{"source": "@ROOT_FILE@", "target": "/dev/x", "permissions": "rwm"}]},
             {"gpus": [{**GPU, "count": 1}, {**GPU, "device_ids": ["1"]}]},
             {"deploy": {"resources": {"reservations": {"devices": [{**GPU, "count": 1}, {**GPU, "device_ids": ["1"]}]}}}},
             {"volumes": [{"type": "bind", "source": "@ROOT_DIR@", "target": "/x", "read_only": True,
                           "bind": {"create_host_path": True, "propagation": "rslave"}}]},
             {"image": "oci:@LAYOUT@:probe"}, {"ports": ["5486:80"]}, {"ports": ["296:80"]}, {"ports": ["5491:80/udp"]},
             {"cpu_shares": 1025}):
    refused(HOST, keys)
refused(HOST, {"volumes": ["x:/x"]}, volumes={"x": {"driver": "local", "driver_opts": {"type": "none", "o": "bind", "device": "@B_DIR@"}}})
refused("sysctl", {"sysctls": {"kernel.domainname": "a"}})
refused("cgroup", {"cgroup": "host"})
refused("runtime", {"runtime": "@ROOT_FILE@"})
refused("logging", {"logging": {"driver": "syslog"}})
accepted({"logging": {"options": {"max-size": "1p", "max-file": "1000", "syslog-address": "unix://@ROOT_FILE@"}}})

local({"env_file": [{"path": "@ROOT_FILE@", "format": "raw", "required": True}]})
local({"build": {"context": "@ROOT_DIR@", "dockerfile": "@ROOT_FILE@", "additional_contexts": {"x": "@B_DIR@"}, "args": {"A": "b"},
                 "cache_from": ["type=local,src=@ROOT_DIR@"], "cache_to": ["type=local,dest=@ROOT_DIR@"], "entitlements": ["network.host"],
                 "extra_hosts": ["b-db:@B_ADDRESS@"], "labels": {"a": "b"}, "network": "host", "no_cache": True, "no_cache_filter": ["x"],
                 "platforms": ["linux/amd64"], "pull": True, "secrets": [{"source": "x", "target": "y"}], "shm_size": "1g", "tags": ["x"],
                 "ssh": ["x=@ROOT_FILE@"], "target": "x", "ulimits": {"nofile": {"soft": 1, "hard": 1}}}},
      secrets={"x": {"environment": "PATH"}})
local({"build": {"dockerfile_inline": "FROM scratch"}})
local({"label_file": ["@ROOT_FILE@"]})
local({"extends": {"file": "@ROOT_FILE@", "service": "x"}})
local({}, include=[{"path": "@ROOT_FILE@", "env_file": "@ROOT_FILE@", "project_directory": "@ROOT_DIR@"}])
local({"secrets": ["x"]}, secrets={"x": {"file": "@ROOT_FILE@"}})
local({"configs": ["x"]}, configs={"x": {"file": "@ROOT_FILE@"}})

# ---- team B ----

refused(OWNER, {"ports": [{"target": 80, "published": str(PUBLISHED), "host_ip": "127.0.0.1", "protocol": "tcp", "mode": "ingress"}]})
refused(OWNER, {"ports": [{"target": 80, "published": str(FIXED), "mode": "host"}]})
for external in (True, False):
    refused(OWNER, {"volumes": ["x:/x"]}, volumes={"x": {"name": "b_data", "external": external}})
    refused(OWNER, {"networks": ["x"]}, networks={"x": {"name": "b_default", "external": external}})
for kind in ("secrets", "configs"):
    refused("read on secret:b-password", {kind: ["x"]}, **{kind: {"x": {"name": "b-password", "external": True}}})
refused("b-db", {"network_mode": "service:b-db"})
refused("b-db", {"network_mode": "container:b-db"})
refused("b-db", {"volumes_from": ["container:b-db"]})
refused("b-db", {"links": ["b-db:db"]})
refused("SERVICE@CLUSTER", {"external_links": ["b-db:db"]})
refused("b-db", {"depends_on": {"b-db": {"condition": "service_healthy", "required": True}}})
refused("run on service:*", {"x-kith": {"priority": 1000}})
refused(OWNER, {"x-kith": {"ports": {"http": 80}, "mesh": "http", "ingress": {"host": "shop.example"}}})

# ---- what stays within the stack ----

PLATFORM = "linux/amd64" if os.uname().machine == "x86_64" else "linux/arm64"
FILE = {"target": "@ROOT_FILE@", "uid": "0", "gid": "65534", "mode": 0o777}
accepted({"entrypoint": ["sleep"], "command": ["1000"], "user": "0:0", "group_add": ["65534"], "working_dir": "@B_DIR@", "init": True,
          "userns_mode": "host", "cap_drop": ["CHOWN"], "read_only": False, "tty": True, "stdin_open": True, "pull_policy": "refresh",
          "pull_refresh_after": "0s",
          "environment": {"HOME": "@ROOT_DIR@"}, "stop_signal": "SIGKILL", "stop_grace_period": "24h", "restart": "always",
          "platform": PLATFORM, "profiles": ["b"], "scale": 1}, name="b")
accepted({"container_name": "b-db", "hostname": "b-db", "domainname": "b", "extra_hosts": ["b-db:@B_ADDRESS@"], "dns_search": ["b"],
          "dns_opt": ["ndots:15"], "expose": [str(FIXED)], "labels": {"compose.project": "b"},
          "networks": {"default": {"aliases": ["db", "b-shop"]}}},
         networks={"default": {"driver": "overlay", "enable_ipv4": True, "enable_ipv6": False, "internal": False,
                               "ipam": {"driver": "default"}}})
accepted({"pre_stop": [{"command": ["true"], "user": "0", "working_dir": "@B_DIR@"}]})
accepted({"healthcheck": {"test": ["CMD", "true"], "disable": False, "interval": "24h", "retries": 1000, "start_interval": "100ms",
                          "start_period": "24h", "timeout": "24h"}})
accepted({"secrets": [{"source": "b-password", **FILE, "target": "/run/secrets/b"}],
          "configs": [{"source": "one", **FILE, "target": "/one"}, {"source": "two", "target": "/two"}]},
         secrets={"b-password": {"environment": "PATH"}}, configs={"one": {"content": "of A"}, "two": {"environment": "PATH"}})
accepted({"shm_size": "1000g", "tmpfs": ["/memory:suid,dev"],
          "volumes": [{"type": "volume", "source": "data", "target": "@B_VOLUME@/own", "volume": {"nocopy": True}},
                      {"type": "tmpfs", "target": "/more", "tmpfs": {"mode": 0o777, "size": "1000g"}}]}, volumes={"data": {}})
refused("subpath", {"volumes": [{"type": "volume", "source": "x", "target": "/x", "volume": {"subpath": "../b_data"}}]}, volumes={"x": {}})

# ---- more than the host has: these wait, and displace nothing ----

HUGE = [
    {"cpus": 1000, "mem_limit": "1000g", "memswap_limit": -1, "mem_reservation": "1000g", "pids_limit": 4194304},
    {"cpu_period": 1000, "cpu_quota": 1000000, "mem_reservation": "1000g"},
    {"deploy": {"mode": "replicated", "replicas": 100, "endpoint_mode": "vip", "labels": {"team": "b"},
                "placement": {"constraints": ["node.hostname == h1"], "preferences": [{"spread": "node.labels.team"}],
                              "max_replicas_per_node": 1},
                "resources": {"limits": {"cpus": 1000, "memory": "1000g", "pids": 4194304},
                              "reservations": {"cpus": 1000, "memory": "1000g"}},
                "restart_policy": {"condition": "any", "delay": "1ms", "max_attempts": 1000000, "window": "1s"},
                "update_config": {"failure_action": "continue", "monitor": "24h", "order": "start-first", "parallelism": 100}}},
]
