/* Finds the daemon's HTTP API and a token, from the command line and the environment. */
#include "client/connection/operator_dir.h"
#include "cmd/kith-earn/earn_verbs.h"
#include "cmd/kith/cli_request.h"
#include "lib/base/default_ports.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_TOKEN_FILE "/var/lib/kith/http.token"

/* Returns the address from -a or $KITH_ADDR, or NULL for the default socket. */
static const char *daemon_address(const struct kith *k)
{
    return k->args.text[FLAG_ADDR] ? k->args.text[FLAG_ADDR] : getenv("KITH_ADDR");
}

/* The service uses its own token file if that exists. Users need more permissions, so they use the local daemon's
 * token if it is readable. */
static const char *choose_token_file(struct kith *k, const char *directory)
{
    const char *address = daemon_address(k), *slash = address ? strrchr(address, '/') : NULL;
    const char *own = arena_printf(&k->mem, "%s/kith.token", directory),
               *daemon_token = DEFAULT_TOKEN_FILE;
    bool is_service = strcmp(k->verb->name, "earn serve") == 0,
         is_remote = address && *address && !slash;

    if (slash && strcmp(address, "/run/kith/kithd.sock") != 0)
        daemon_token = arena_printf(&k->mem, "%.*s/http.token", (int)(slash - address), address);
    if (is_remote || (access(own, F_OK) == 0 && (is_service || access(daemon_token, R_OK) != 0)))
        return own;
    return daemon_token;
}

/* Returns $KITH_TOKEN or the stored login. The service ignores a stored login, which is personal and expires. */
static const char *read_user_token(struct kith *k)
{
    const char *given = getenv("KITH_TOKEN"), *ret = NULL;
    bool is_service = strcmp(k->verb->name, "earn serve") == 0;
    struct buf token = {0};

    if ((!is_service || (given && *given)) && operator_dir_read_token(&k->conn, &token))
        ret = arena_str(&k->mem, buf_bytes(&token));
    buf_deinit(&token);
    return ret;
}

/* Assumes that the daemon serves HTTP at its member address and the default port. */
static int discover_url(struct api_config *ret, struct kith *k)
{
    const char *address = daemon_address(k);
    int status;

    if (address && *address && !strchr(address, '/'))
        return kith_failed("`kith earn` works on a host of the cluster, or with the address of "
                           "its HTTP API in %s/kith.url and a token in kith.token next to it",
                           ret->directory);
    const struct info *info =
        cli_request(k, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, &status);
    const struct member_list *all =
        info ? cli_request(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status)
             : NULL;

    cli_disconnect(k);
    for (uint32_t i = 0; all && i < all->members_n; i++) {
        const char *addr = arena_str(&k->mem, all->members[i].addr), *port = strrchr(addr, ':');

        if (port && ulid_equal(&all->members[i].id, &info->id)) {
            ret->url = arena_printf(&k->mem, "http://%.*s:" PORT_TEXT(PORT_HTTP_API),
                                    (int)(port - addr), addr);
            return KITH_DONE;
        }
    }
    return all ? kith_failed("this host is not a member of a cluster yet") : status;
}

static int fetch_host_name(struct api_config *ret, struct kith *k)
{
    struct api a = {.config = ret};
    json_t *info = api_parse_if_ok(&a, api_request(&a, "GET", (struct bytes){0}, "/api/v1/info"));
    int status = KITH_DONE;

    if (info)
        ret->host = arena_str(&k->mem, bytes_str(api_json_text(info, "name")));
    else if (a.fetch.status)
        status = kith_failed("%s", a.why);
    else
        status = kith_failed("%s; if kithd has another --http, write that address into %s/kith.url",
                             a.why, ret->directory);
    json_decref(info);
    fetch_deinit(&a.fetch);
    return status;
}

int api_find(struct api_config *ret, struct kith *k)
{
    const char *directory = getenv("KITH_EARN_DIR");
    struct buf url = {0};

    *ret = (struct api_config){.directory = directory && *directory ? directory : EARN_DIRECTORY};
    ret->token_file = choose_token_file(k, ret->directory);
    ret->token = read_user_token(k);
    if (ret->token && strpbrk(ret->token, "\r\n"))
        return kith_failed("the token is damaged: it must be one line");
    api_read_line(&url, arena_printf(&k->mem, "%s/kith.url", ret->directory));
    url.len -= url.len && url.data[url.len - 1] == '/';
    ret->url = arena_str(&k->mem, buf_bytes(&url));
    buf_deinit(&url);
    int status = *ret->url ? KITH_DONE : discover_url(ret, k);

    return status ? status : fetch_host_name(ret, k);
}
