#ifndef KITH_SPEC_CONFIG_H
#define KITH_SPEC_CONFIG_H
/*
 * kithd's configuration file: one YAML document in which every flag is a key. Flags take precedence over the file. An
 * empty file is valid and sets nothing.
 *
 *     data: /var/lib/kith
 *     name: host-1
 *     bind: 10.0.0.1                        or [10.0.0.1, "ws://10.0.0.1", "ipc:///run/kith/peer"]
 *     advertise: 203.0.113.7                or a list, the preferred address first
 *     seed: [10.0.0.2, "10.0.0.3:5488"]     or one address
 *     token: /etc/kith/token
 *     tag: {zone: eu, disk: ssd}
 *     profile: lan                          or wan
 *     conflicts: 24h                        how long overwritten concurrent values are kept
 *     horizon: 30d                          a host that is dead this long is forgotten; the same on every host
 *     vote-away: 15m                        a host that is away this long has no vote until it returns; likewise
 *     back-within: 60s                      how soon other hosts expect this daemon back after SIGTERM
 *     fold: 16MiB                           the size at which the write-ahead log is checkpointed
 *     stream-rate: 64MiB                    per second, for data transfers to other hosts
 *     image-size: 10GiB                     the maximum size of a container's image
 *     hook: /etc/kith/remediate             the program that remediation workflows run on this host
 *     reboot_command: /sbin/reboot          the program that reboots this host for `kith host reboot`
 *     devices: gpu=4:A100                   what services may request as resources.devices
 *     reserve: "cpu=0.5,memory=1GiB"        resources that are kept free of services; also disk=SIZE
 *     overcommit: cpu=1.5                   services may request this multiple of the capacity; also memory, disk
 *     messages: on                          this host may run the message bus; or
 *                                           [mqtt, websocket], to enable these protocols too
 *     insecure: false
 *     port-base: 5484
 *     ports: 20000-29999                    assigned to services
 *     network-range: 10.72.0.0/14           of the private networks, the same on every host
 *     network-port: 5482                    UDP, for WireGuard
 *     network-mtu: 1420                     of the private networks
 *     proxy: http://proxy.example.com:3128  for connections to the outside
 *     no-proxy: example.com,10.0.0.0/8      reached without it
 *     user: nobody                          the default user of services
 *     lookup: /run/kith/lookup              where applications look services up
 *     lookup-group: apps                    who may look them up; default: all users of the host
 *     http: 10.0.0.1:5486                   or a list; none: no HTTP
 *     http-name: kith.example.com           or a list: accepted names, in addition to the host's own
 *     datacenter: kith                      the cluster's name for Consul's clients
 *     check-scripts: false                  checks of registrations may run programs
 *     check-other-hosts: false              checks of registrations may contact other hosts
 *     http-log: /var/log/kith/access.log    a line for each request
 *     http-cert: /etc/kith/http.pem         for addresses that begin with https://
 *     http-key: /etc/kith/http.key
 *     dns: 10.0.0.1:5487                    or a list; none: no DNS
 *     dns-domain: kith                      the domain of services
 *     dns-consul: false                     also serve the domain consul
 *     dns-ttl: 1s                           how long answers may be cached
 *     dns-order: rotate                     or near
 *     dns-forward: 10.0.0.53                or a list; where queries for other names are forwarded
 *     dns-rate: "5000"                      answers per second to one network
 *     history: on                           or off: no metrics history
 *     log-level: info
 */
#include "core/wire/wire.h"
#include "formats/spec/errors.h"
#include "lib/base/time.h"

#define CONFIG_MAX_SEEDS     64
#define CONFIG_MAX_TAGS      32
#define CONFIG_MAX_ADDRESSES 5
/* Bounds of `fold`. Below the minimum, each checkpoint would write more than the log does. Above the maximum, the
 * log would fill up before the checkpoint (daemon/store/store.h). */
#define CONFIG_MIN_CHECKPOINT    (UINT64_C(64) << 10)
#define CONFIG_MAX_CHECKPOINT    (UINT64_C(64) << 20)
#define CONFIG_MIN_RATE          1024 /* bytes per second */
#define CONFIG_MIN_IMAGE         (UINT64_C(1) << 20)
#define CONFIG_MIN_BACK_WITHIN   KITH_SEC
#define CONFIG_MAX_BACK_WITHIN   KITH_HOUR /* the limit of member_row */
#define CONFIG_MAX_HTTP          4
#define CONFIG_MAX_HTTP_NAMES    16
#define CONFIG_MAX_DNS           4
#define CONFIG_MAX_FORWARDS      3
#define CONFIG_MAX_BUS_LISTENERS 2

enum config_history { CONFIG_HISTORY_UNSET, CONFIG_HISTORY_ON, CONFIG_HISTORY_OFF };
enum config_profile { CONFIG_PROFILE_UNSET, CONFIG_PROFILE_LAN, CONFIG_PROFILE_WAN };

struct config { /* unset keys are zero or empty */
    struct bytes data;
    struct bytes name;
    const struct bytes *binds; /* ADDR or URI; not checked here */
    uint32_t binds_n;
    const struct bytes *advertises;
    uint32_t advertises_n;
    const struct bytes *seeds; /* ADDR or ADDR:PORT */
    uint32_t seeds_n;
    struct bytes token; /* path of a file */
    const struct pair *tags;
    uint32_t tags_n;
    enum config_profile profile;
    enum config_history history;
    kith_time conflicts_us;    /* 0: not given */
    kith_time forget_after_us; /* the key `horizon`; 0: not given */
    kith_time vote_away_us;    /* 0: not given */
    kith_time back_within_us;  /* 0: not given */
    uint64_t checkpoint_bytes; /* the key `fold`; 0: not given */
    struct bytes hook, reboot_command;
    uint64_t stream_rate; /* 0: not given */
    bool plain_pool;
    uint64_t image_bytes;             /* 0: not given */
    struct bytes devices;             /* NAME=COUNT[:MODEL] */
    struct bytes reserve, overcommit; /* cpu=N,memory=N,disk=N */
    bool insecure, messages;
    const struct bytes *bus_listeners; /* extra protocols of the message bus; not checked here */
    uint32_t bus_listeners_n;
    uint32_t port_base;                 /* 0: not given */
    struct bytes ports;                 /* LOW-HIGH */
    struct bytes network_range;         /* not checked here */
    uint32_t network_port, network_mtu; /* 0: not given */
    struct bytes proxy, no_proxy;       /* not checked here */
    struct bytes user;                  /* default user of services */
    struct bytes lookup;                /* path of a directory */
    struct bytes lookup_group;          /* a Unix group */
    const struct bytes *https; /* the `http` addresses: ADDR:PORT, or none; not checked here */
    uint32_t https_n;
    const struct bytes *http_names; /* not checked here */
    uint32_t http_names_n;
    struct bytes datacenter; /* not checked here */
    bool check_scripts, check_other_hosts;
    struct bytes http_log; /* path of a file, like the next two */
    struct bytes http_cert, http_key;
    /* A comma-separated list of ADDR:PORT (not checked here), and a path. */
    struct bytes ingress, ingress_cert;
    const struct bytes *dnses; /* ADDR:PORT, or none. No DNS setting is checked here. */
    uint32_t dnses_n;
    const struct bytes *dns_forwards; /* ADDR[:PORT] */
    uint32_t dns_forwards_n;
    struct bytes dns_domain, dns_ttl, dns_order, dns_rate;
    bool dns_consul;
    struct bytes log_level; /* debug, info, warn or error; not checked here */
};

/* The result is allocated in `mem`. Returns 0, SPEC_BAD with the reasons in `errors`, or a negative value if the
 * parser could not be created. */
int config_read(struct config *ret, struct bytes text, struct arena *mem,
                struct spec_errors *errors);

/* Returns an example of the key, such as "data: /var/lib/kith". Alternatives may follow after a comma. Returns NULL
 * for an unknown key. */
const char *config_example(const char *key);

/* Applies the flag --KEY VALUE, with the same validation as in the file. Lists and tags are appended to. `wanted` is
 * the expected form, for error messages. Returns 0 or SPEC_BAD. */
int config_apply_flag(struct config *ret, const char *key, struct bytes value, const char *wanted,
                      struct arena *mem, struct spec_errors *errors);

#endif
