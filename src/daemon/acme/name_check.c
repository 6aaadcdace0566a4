#include "daemon/acme/name_check.h"

#include "daemon/acme/pem.h"
#include "daemon/store/identity.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/base64.h"
#include "lib/base/ipaddr.h"
#include "lib/base/url.h"
#include "lib/os/clock.h"
#include "lib/os/listen.h"
#include "lib/os/outbound_proxy.h"
#include "workload/runtime/procenv.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define PORT             80 /* CAs use only this port (RFC 8555, 8.3) */
#define ADDRESS_FAMILIES 2  /* a host may have an A and an AAAA record */
#define CHALLENGE_PATH   "/.well-known/acme-challenge/"
#define OUTPUT_MAX       16384

/* Only the first failure is recorded. */
static void fail_unreachable(struct name_check *c, const char *address, const char *why)
{
    if (c->outcome != ACME_OUTCOME_DONE)
        return;
    c->outcome = ACME_OUTCOME_UNREACHABLE;
    buf_printf(&c->error,
               "the name does not point to this cluster: its address %s %s. Point all of its A and "
               "AAAA records at ingress hosts that are up, with port 80 open",
               address, why);
}

static bool is_dead_address(const struct name_check *c, const char *address)
{
    for (uint32_t i = 0; i < c->task->dead_addresses_n; i++)
        if (bytes_equal_str(c->task->dead_addresses[i], address))
            return true;
    return false;
}

static void record_silence(struct name_check *c, const char *address, const char *why)
{
    if (++c->silent_n > c->task->dead_addresses_n * ADDRESS_FAMILIES || c->silent_n == c->targets_n)
        fail_unreachable(c, address, why);
    else if (c->silent.len == 0)
        buf_printf(&c->silent,
                   "the name's address %s %s to a dead host: remove that record if the order fails",
                   address,
                   is_dead_address(c, address) ? "belongs" : "does not answer, and may belong");
}

static void fail_no_address(struct name_check *c, const char *why)
{
    c->outcome = ACME_OUTCOME_NO_ADDRESS;
    buf_str(&c->error, why);
}

void name_check_start(struct name_check *c, const struct effect_acme *task, struct http_get *http)
{
    struct arena mem = {0};
    char *const argv[] = {"/usr/bin/getent", "ahosts", arena_str(&mem, task->name), NULL};
    struct launched child;
    uint8_t random[24];
    int fd = memfd_create("getent", MFD_CLOEXEC);
    *c = (struct name_check){.task = task,
                             .http = http,
                             .output_fd = -1,
                             .may_try_proxy = outbound_proxy_is_configured(),
                             .deadline_us = clock_now_us() + NAME_CHECK_TIMEOUT};
    identity_random(random, sizeof random);
    base64_print(&c->token, bytes_of(random, sizeof random), BASE64_URL);
    if (fd >= 0 && launcher_start_with_stdio(
                       &child, argv, root_env_make(/* own= */ NULL, /* service= */ NULL, 0, &mem),
                       (int[]){fd, fd, fd}) == 0) {
        c->getent = child.process;
        c->output_fd = fd;
    } else {
        fail_no_address(c, arena_printf(&mem, "cannot run %s: %s", argv[0], strerror(errno)));
        if (fd >= 0)
            close(fd);
    }
    arena_deinit(&mem);
}

/* Connecting a datagram socket sends nothing. */
static bool has_route(const char *endpoint)
{
    struct sockaddr_storage to;
    socklen_t len;
    if (listen_parse(endpoint, &to, &len) != 0)
        return false;
    int fd = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool has = connect(fd, (const struct sockaddr *)&to, len) == 0;
    close(fd);
    return has;
}

static void send_request(struct name_target *target, struct http_call call)
{
    struct name_check *c = target->check;
    struct arena mem = {0};
    const char *why = "";
    call.no_link_local = true;
    call.uses_proxy = c->uses_proxy;
    target->request = http_get_start(c->http, &call, target, &why);
    if (target->request == NULL)
        fail_unreachable(c, target->address, arena_printf(&mem, "cannot be queried: %s", why));
    arena_deinit(&mem);
}

/* `label` names the target in errors. */
static void start_request(struct name_check *c, struct bytes authority, const char *label)
{
    struct name_target *target = &c->targets[c->targets_n++];
    struct arena mem = {0};
    const char *host = arena_printf(&mem, "Host: " BYTES_FMT, BYTES_ARG(c->task->name));
    struct http_call call = {.url = arena_printf(&mem, "http://" BYTES_FMT CHALLENGE_PATH "%s",
                                                 BYTES_ARG(authority), buf_cstr(&c->token)),
                             .headers = &host,
                             .headers_n = 1};
    *target = (struct name_target){.check = c};
    snprintf(target->address, sizeof target->address, "%.47s", label);
    send_request(target, call);
    arena_deinit(&mem);
}

static void fetch_challenge(struct name_check *c, const char *address)
{
    struct buf endpoint = {0};
    hostport_print(&endpoint, bytes_str(address), PORT);
    if (ipaddr_scope(bytes_str(address)) == IPADDR_LINK_LOCAL) {
        c->may_try_proxy = false;
        fail_no_address(c,
                        c->error.len > 0
                            ? ""
                            : "the name has a link-local address: point it at the ingress hosts");
    } else if (has_route(buf_cstr(&endpoint))) {
        start_request(c, buf_bytes(&endpoint), address);
    }
    buf_deinit(&endpoint);
}

static void cancel_requests(struct name_check *c)
{
    for (uint32_t i = 0; i < c->targets_n; i++)
        if (c->targets[i].request != NULL)
            http_get_cancel(c->targets[i].request);
    c->targets_n = 0;
}

/* A host behind a proxy may neither resolve public names nor reach public addresses. */
static void retry_through_proxy(struct name_check *c)
{
    cancel_requests(c);
    buf_reset(&c->error);
    buf_reset(&c->silent);
    c->silent_n = 0;
    c->outcome = ACME_OUTCOME_DONE;
    c->may_try_proxy = false;
    c->uses_proxy = true;
    c->deadline_us = clock_now_us() + NAME_CHECK_TIMEOUT;
    start_request(c, c->task->name, "as the proxy resolves it");
}

static void stop_getent(struct name_check *c)
{
    process_signal(&c->getent, SIGKILL, 0);
    (void)waitpid(c->getent.pid, NULL, 0);
    process_close(&c->getent);
    close(c->output_fd);
    c->output_fd = -1;
}

/* getent prints each address three times, followed by the type of a socket. */
static void fetch_all(struct name_check *c)
{
    char output[OUTPUT_MAX], *rest = output;
    const char *first = NULL;
    ssize_t n = pread(c->output_fd, output, sizeof output - 1, 0);
    output[n > 0 ? n : 0] = '\0';
    stop_getent(c);
    for (char *line; c->targets_n < NAME_CHECK_ADDRESSES && (line = strsep(&rest, "\n")) != NULL;) {
        const char *address = strsep(&line, " ");
        if (line == NULL || strstr(line, "STREAM") == NULL ||
            ipaddr_scope(bytes_str(address)) == IPADDR_INVALID)
            continue;
        first = first != NULL ? first : address;
        fetch_challenge(c, address);
    }
    if (first == NULL)
        fail_no_address(
            c,
            "the name does not resolve: add A or AAAA records with the addresses of the ingress hosts");
    else if (c->targets_n == 0)
        fail_unreachable(c, first, "has no route from this host");
    c->deadline_us = clock_now_us() + NAME_CHECK_TIMEOUT;
}

static bool redirects_to_https(const struct name_check *c, const char *url, struct arena *mem)
{
    const char *origin = arena_printf(mem, "https://" BYTES_FMT, BYTES_ARG(c->task->name));
    if (url == NULL || strncasecmp(url, origin, strlen(origin)) != 0)
        return false;
    const char *path = url + strlen(origin);
    path += strncmp(path, ":443", 4) == 0 ? 4 : 0;
    return strcmp(path, arena_printf(mem, CHALLENGE_PATH BYTES_FMT,
                                     BYTES_ARG(buf_bytes(&c->token)))) == 0;
}

/* CAs accept any certificate here, because the name may have none yet. */
static void follow_redirect(struct name_target *target, const char *url, struct arena *mem)
{
    const char *connect_to =
        arena_printf(mem, strchr(target->address, ':') ? "::[%s]:" : "::%s:", target->address);
    target->is_redirected = true;
    send_request(target,
                 (struct http_call){.url = arena_str(mem, bytes_str(url)),
                                    .connect_to = target->check->uses_proxy ? NULL : connect_to,
                                    .skip_tls_verify = true});
}

static void fail_behind_proxy(struct name_target *target, const struct http_response *result,
                              struct arena *mem)
{
    struct name_check *c = target->check;
    if (c->outcome != ACME_OUTCOME_DONE)
        return;
    c->outcome = ACME_OUTCOME_UNREACHABLE;
    buf_printf(
        &c->error,
        "the name's address %s redirects the challenge to HTTPS, where it fails (%s). If that is a CDN, list it in "
        "`kith ingress set --trusted-proxies`, and let it accept any certificate until the first one is issued",
        target->address,
        result->status ? arena_printf(mem, "status %ld", result->status) : result->summary);
}

void name_check_on_response(const struct http_response *result)
{
    struct name_target *target = result->owner;
    struct name_check *c = target->check;
    struct arena mem = {0};
    const char *wanted =
        arena_printf(&mem, "%s." BYTES_FMT, buf_cstr(&c->token), BYTES_ARG(c->task->thumbprint));
    bool is_correct = result->status == 200 && bytes_equal_str(result->body, wanted);
    target->request = NULL;
    if (target->is_redirected && !is_correct)
        fail_behind_proxy(target, result, &mem);
    else if (redirects_to_https(c, result->redirect, &mem))
        follow_redirect(target, result->redirect, &mem);
    else if (result->status == 0)
        record_silence(c, target->address,
                       arena_printf(&mem, "does not answer (%s)", result->summary));
    else if (!is_correct)
        fail_unreachable(
            c, target->address,
            arena_printf(&mem, "answers with something other than the challenge (status %ld)",
                         result->status));
    arena_deinit(&mem);
}

bool name_check_poll(struct name_check *c, struct acme_result *ret, struct arena *mem)
{
    if (c->output_fd >= 0 && (process_has_exited(&c->getent) || clock_now_us() >= c->deadline_us))
        fetch_all(c);
    bool pending = c->output_fd >= 0;
    for (uint32_t i = 0; i < c->targets_n; i++) {
        if (c->targets[i].request != NULL && clock_now_us() >= c->deadline_us) {
            http_get_cancel(c->targets[i].request);
            c->targets[i].request = NULL;
            record_silence(c, c->targets[i].address, "does not answer in time");
        }
        pending = pending || c->targets[i].request != NULL;
    }
    if (c->outcome != ACME_OUTCOME_DONE && c->may_try_proxy) {
        retry_through_proxy(c);
        pending = true;
    }
    if (c->outcome == ACME_OUTCOME_DONE && !pending && c->silent_n > 0)
        pem_fail(ret, ACME_OUTCOME_DEAD_HOST, mem, "%s", buf_cstr(&c->silent));
    if (c->outcome == ACME_OUTCOME_DONE)
        return !pending;
    pem_fail(ret, c->outcome, mem, "%s", buf_cstr(&c->error));
    return true;
}

void name_check_deinit(struct name_check *c)
{
    if (c->output_fd >= 0)
        stop_getent(c);
    cancel_requests(c);
    buf_deinit(&c->silent);
    buf_deinit(&c->token);
    buf_deinit(&c->error);
}
