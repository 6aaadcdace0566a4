#include "http/route_needs.h"

#include <string.h>

enum about { ABOUT_NOTHING, ABOUT_ARG, ABOUT_HOST, ABOUT_ALL };

struct line {
    const char *path; /* of a route, and of those below it */
    enum about about;
    enum access_right right;
    enum object_kind kind;
};

#define FREE(where)                                                                                \
    {                                                                                              \
        .path = (where)                                                                            \
    }
#define ARG(where, right, kind)                                                                    \
    {                                                                                              \
        where, ABOUT_ARG, ACCESS_RIGHT_##right, OBJECT_KIND_##kind                                 \
    }
#define HOST(where, right, kind)                                                                   \
    {                                                                                              \
        where, ABOUT_HOST, ACCESS_RIGHT_##right, OBJECT_KIND_##kind                                \
    }
#define ALL(where, right, kind)                                                                    \
    {                                                                                              \
        where, ABOUT_ALL, ACCESS_RIGHT_##right, OBJECT_KIND_##kind                                 \
    }

/* The first that fits. */
static const struct line consul[] = {
    FREE("/v1/health"),
    FREE("/v1/kv"),
    FREE("/v1/catalog"),
    FREE("/v1/txn"),
    FREE("/v1/session"),
    HOST("/v1/agent/self", SEE, AGENT),
    HOST("/v1/agent/host", SEE, AGENT),
    HOST("/v1/agent/metrics", SEE, AGENT),
    HOST("/v1/agent/monitor", READ, AGENT),
    HOST("/v1/agent/reload", WRITE, AGENT),
    HOST("/v1/agent/token", WRITE, AGENT),
    FREE("/v1/agent"),
    FREE("/v1/event"),
    FREE("/v1/query"),
    FREE("/v1/status"),
    FREE("/v1/acl"),
};

static const struct line native[] = {
    ARG("/api/v1/services/:/endpoints", SEE, SERVICE),
    ARG("/api/v1/services/:/file", READ, SERVICE),
    ARG("/api/v1/services/:/logs", READ, SERVICE),
    ARG("/api/v1/services/:", SEE, SERVICE),
    ARG("/api/v1/jobs/:", SEE, SERVICE),
    ARG("/api/v1/flags/:/value", READ, FLAG),
    ARG("/ofrep/v1/evaluate/flags/:", READ, FLAG),
    ALL("/ofrep/v1/evaluate/flags", READ, FLAG),
    HOST("/metrics", SEE, AGENT),
    FREE("/api/v1/services"),
    FREE("/api/v1/instances"),
    FREE("/api/v1/registrations"),
    FREE("/api/v1/members"),
    FREE("/api/v1/changes"),
    FREE("/api/v1/prometheus"),
    FREE("/api/v1/validate"),
    FREE("/api/v1/compose"),
    /* The peer decides all of these. */
    FREE("/api/v1/ports"),
    FREE("/api/v1/jobs"),
    FREE("/api/v1/volumes"),
    FREE("/api/v1/volumes/:"),
    FREE("/api/v1/volumes/:/snapshots"),
    FREE("/api/v1/backups"),
    FREE("/api/v1/backups/:/snapshots"),
    FREE("/api/v1/rebalance"),
    FREE("/api/v1/info"),
    FREE("/api/v1/metrics"),
    FREE("/api/v1/stop"),
    FREE("/api/v1/sessions"),
    FREE("/api/v1/secrets"),
    FREE("/api/v1/stacks"),
    FREE("/api/v1/rotation"),
    FREE("/api/v1/audit"),
    FREE("/api/v1/bridges"),
    FREE("/api/v1/images"),
    FREE("/api/v1/images/prune"),
    FREE("/api/v1/ingress"),
    FREE("/api/v1/certs"),
    FREE("/api/v1/https"),
    FREE("/api/v1/telemetry"),
    FREE("/api/v1/residency"),
    FREE("/api/v1/realms"),
    FREE("/api/v1/graph"),
    FREE("/api/v1/impact"),
    FREE("/api/v1/health"),
    FREE("/api/v1/why"),
    FREE("/api/v1/why-not"),
    FREE("/api/v1/what-if"),
    FREE("/api/v1/commands"),
    FREE("/api/v1/batches"),
    FREE("/api/v1/refs"),
    FREE("/api/v1/registry"),
    FREE("/api/v1/conflicts"),
    FREE("/api/v1/events"),
    FREE("/api/v1/alerts"),
    FREE("/api/v1/silences"),
    FREE("/api/v1/rules"),
    FREE("/api/v1/heals"),
    FREE("/api/v1/flows"),
    FREE("/api/v1/flags"),
    FREE("/api/v1/history"),
    FREE("/api/v1/figures"),
    FREE("/api/v1/topics"),
    FREE("/api/v1/messages"),
    FREE("/api/v1/join"),
    FREE("/api/v1/leave"),
    FREE("/api/v1/voters/reset"),
    FREE("/api/v1/whoami"),
    FREE("/api/v1/can"),
    FREE("/api/v1/roles"),
    FREE("/api/v1/tokens"),
    FREE("/api/v1/issuers"),
};

static const struct line *find(const struct line *lines, size_t n, const char *path)
{
    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(lines[i].path);

        if (strncmp(path, lines[i].path, len) == 0 && (path[len] == '\0' || path[len] == '/'))
            return &lines[i];
    }
    return NULL;
}

bool route_needs(struct access_rule *ret, const struct route_match *match, struct bytes host)
{
    static const struct line unknown = ALL("", GRANT, ANY);
    const char *path = match->route->path;
    const struct line *line = find(consul, sizeof(consul) / sizeof(consul[0]), path);

    if (!line)
        line = find(native, sizeof(native) / sizeof(native[0]), path);
    if (!line)
        line = &unknown;
    ret->may = line->right;
    ret->on = line->about == ABOUT_ARG    ? authority_one(line->kind, match->args[0])
              : line->about == ABOUT_HOST ? authority_one(line->kind, host)
                                          : authority_all(line->kind);
    return line->about != ABOUT_NOTHING;
}
