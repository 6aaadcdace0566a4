#include "formats/compose/engine_socket.h"

#include <string.h>

static const struct {
    const char *words[10]; /* parts of the image's name */
    const char *advice;
} replacements[] = {
    {{"socket-proxy"}, "its clients need replacements too"},
    {{"nginx-proxy", "docker-gen", "acme-companion", "caddy"},
     "`x-kith: {ingress: NAME}` and `kith certs enable` replace it"},
    {{"watchtower", "ouroboros", "diun", "shepherd", "getwud"},
     "the schedule of `kith release auto-update on` replaces it"},
    {{"portainer", "dockge", "yacht", "swarmpit", "visualizer", "komodo"},
     "Kith's dashboard at /ui/ replaces it"},
    {{"dozzle", "promtail", "logspout", "filebeat", "fluent", "timberio/vector", "alloy"},
     "`kith logs` and `kith cluster telemetry` replace it"},
    {{"cadvisor", "netdata", "telegraf", "glances", "beszel", "metricbeat"},
     "`kith top` and each host's /metrics replace its container metrics"},
    {{"autoheal", "deunhealth"},
     "`x-kith: {restart: {unhealthy: 1m}}` on the other services replaces it"},
    {{"ofelia", "cronjob", "chadburn"}, "a service with a schedule under x-kith.job replaces it"},
    {{"volume-backup"}, "x-kith.backup replaces it"},
};

bool engine_socket_is_traefik(const struct tree *service)
{
    const char *image = tree_text(service, "image"), *slash = strrchr(image, '/');
    const char *name = slash ? slash + 1 : *image ? image : service->key;

    return bytes_equal_str(bytes_of(name, strcspn(name, ":@")), "traefik");
}

static const char *find_replacement(const char *image)
{
    for (size_t i = 0; i < sizeof(replacements) / sizeof(*replacements); i++) {
        for (const char *const *word = replacements[i].words; *word; word++) {
            if (strstr(image, *word))
                return replacements[i].advice;
        }
    }
    return "if it needs one, run it under Docker beside Kith";
}

const char *engine_socket_advise(const struct tree *service, struct arena *mem)
{
    if (engine_socket_is_traefik(service))
        return "`x-kith: {traefik: true}` at the top level turns Traefik's labels into routes, and omits this service";
    return arena_printf(mem, "%s; to omit this service, give it `profiles: [docker]`",
                        find_replacement(tree_text(service, "image")));
}
