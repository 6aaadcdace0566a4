#ifndef KITH_CMD_KITHD_FLAGS_H
#define KITH_CMD_KITHD_FLAGS_H
/*
 * The configuration of kithd: its flags, and the file in which each flag is a key (formats/spec/config.h). A flag takes
 * precedence over the file. Defaults are applied here.
 */
#include "cmd/kithd/kithd_dns.h"
#include "cmd/kithd/kithd_http.h"
#include "core/wire/effect.h"
#include "daemon/net/listen_addresses.h"
#include "formats/spec/config.h"
#include "formats/spec/host_shares.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define FLAGS_DATA   "/var/lib/kith"
#define FLAGS_SOCKET "/run/kith/kithd.sock" /* with the default data folder; else DATA/kithd.sock */

struct flags { /* texts live in the arena it was read with, or in argv */
    bool help, version, sample, manual, markdown;
    const char
        *twice; /* a flag that was given more than once, and the last one counts; NULL: none */
    const char *data, *name;
    const char *bind, *advertise; /* the first addresses of: */
    struct listen_list binds, advertised;
    const char *socket;
    const char *lookups;      /* folder that applications read, see daemon/store/lookup_file.h */
    const char *lookup_group; /* who may; NULL: everybody on the host */
    struct flags_http http;
    struct flags_dns dns;
    const char *token;   /* path; NULL: none */
    const char *restore; /* path of a backup; NULL: none. A flag only: it is for one start */
    const char *user;    /* of services that name none; "" when the daemon does not run as root */
    const struct bytes *seeds; /* URIs */
    uint32_t seeds_n;
    const struct pair *tags;
    uint32_t tags_n;
    bool history;
    bool wan, insecure, bind_by_default, check_scripts, check_other_hosts;
    kith_time conflicts_us; /* 0: the default */
    kith_time horizon_us;   /* 0: the default */
    kith_time vote_away_us; /* 0: the default */
    kith_time back_us;      /* after SIGTERM it is expected back within so long */
    uint64_t fold_bytes;    /* 0: the default (daemon/store/store.h) */
    const char *hook;       /* NULL: none */
    uint64_t stream_rate;   /* bytes a second */
    uint64_t image_bytes;   /* of a container's image, at most */
    struct host_shares shares;
    uint16_t port_base, port_low, port_high;
    struct network_range network_range; /* zero: the default, as for the next two */
    uint16_t network_port;
    uint32_t network_mtu;
    enum log_level log_level;
};

/* 0, or 1: *why says, in lines, what is wrong and what to write instead. Reads the configuration
 * file and the host's name; nothing else. */
int flags_read(struct flags *ret, int argc, char **argv, struct arena *mem, struct buf *why);

void flags_help(struct buf *out);

#endif
