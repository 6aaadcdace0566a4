#include "workload/image/image_artifact.h"

#include "lib/base/ipaddr.h"
#include "lib/base/name_syntax.h"
#include "lib/os/curl_calls.h"
#include "workload/runtime/images.h"

#include <errno.h>
#include <netdb.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define REDIRECTS_MAX 10L
#define CONNECT_S     30L

/* ---- names ---- */

/* A reference has the form artifact:CHECKSUM:URL. */
static struct bytes checksum_of(struct bytes reference)
{
    return bytes_of(reference.data + strlen(IMAGES_ARTIFACT), IMAGES_SUM_DIGITS);
}

static struct bytes url_of(struct bytes reference)
{
    size_t begin = strlen(IMAGES_ARTIFACT) + IMAGES_SUM_DIGITS + 1;
    return bytes_of(reference.data + begin, reference.len - begin);
}

/* Returns the last segment of the URL's path, or "artifact" if that is not a valid file name. */
static const char *url_file_name(struct fetch *f, struct bytes url)
{
    char *text = arena_str(&f->mem, url);
    text[strcspn(text, "?#")] = '\0';
    const char *slash = strrchr(text, '/');
    const char *name = slash != NULL ? slash + 1 : text;
    return relpath_is_valid(bytes_str(name)) ? name : "artifact";
}

static bool has_any_suffix(const char *name, const char *const *endings)
{
    size_t len = strlen(name);
    for (; *endings != NULL; endings++)
        if (len > strlen(*endings) && strcmp(name + len - strlen(*endings), *endings) == 0)
            return true;
    return false;
}

/* ---- download ---- */

static int curl_exit_status(CURLcode code, long status)
{
    switch (code) {
    case CURLE_OK:
        return 0;
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
    case CURLE_OPERATION_TIMEDOUT:
    case CURLE_GOT_NOTHING:
    case CURLE_SEND_ERROR:
    case CURLE_RECV_ERROR:
    case CURLE_PARTIAL_FILE:
        return FETCH_LATER;
    case CURLE_HTTP_RETURNED_ERROR:
        return status == 408 || status == 429 || status >= 500 ? FETCH_LATER : 1;
    case CURLE_FILE_COULDNT_READ_FILE:
    case CURLE_WRITE_ERROR:
        return FETCH_ELSEWHERE;
    default:
        return 1;
    }
}

struct confinement {
    uint32_t mark;                  /* SO_MARK for the firewall; 0 if the service is not confined */
    char refused[INET6_ADDRSTRLEN]; /* the last address that was blocked */
};

/* A proxy may run on this host. The variables are those of libcurl-env(3). */
static bool is_proxy_port(const char *port)
{
    static const char *const names[] = {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy",
                                        "ALL_PROXY"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *url = getenv(names[i]), *colon = url != NULL ? strrchr(url, ':') : NULL;
        if (colon != NULL && strtoul(colon + 1, NULL, 10) == strtoul(port, NULL, 10))
            return true;
    }
    return false;
}

static bool may_connect(struct confinement *c, const struct curl_sockaddr *to)
{
    char host[NI_MAXHOST], port[NI_MAXSERV];
    if (getnameinfo(&to->addr, to->addrlen, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return false;
    host[strcspn(host, "%")] = '\0'; /* strip the IPv6 zone */
    enum ipaddr_scope scope = ipaddr_scope(bytes_str(host));
    if (scope == IPADDR_PUBLIC || scope == IPADDR_PRIVATE ||
        (scope == IPADDR_LOOPBACK && is_proxy_port(port)))
        return true;
    snprintf(c->refused, sizeof c->refused, "%.*s", (int)sizeof c->refused - 1, host);
    return false;
}

/* Checks the resolved address, so that a DNS name or a redirect cannot bypass the check. The firewall keeps a marked
 * socket out of other teams' private networks. */
static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *to)
{
    struct confinement *c = arg;
    (void)purpose;
    if (c->mark != 0 && !may_connect(c, to))
        return CURL_SOCKET_BAD;
    int fd = socket(to->family, to->socktype, to->protocol);
    /* Without the permission to mark, this host has no private networks. */
    if (fd < 0 || c->mark == 0 ||
        setsockopt(fd, SOL_SOCKET, SO_MARK, &c->mark, sizeof c->mark) == 0 || errno == EPERM)
        return fd;
    close(fd);
    return CURL_SOCKET_BAD;
}

/* A proxy on this host would connect to a loopback address unchecked. */
static void bypass_proxy_for_loopback(const struct curl_calls *c, CURL *easy)
{
    const char *own = getenv("no_proxy") != NULL ? getenv("no_proxy") : getenv("NO_PROXY");
    struct arena mem = {0};
    if (own == NULL || strcmp(own, "*") != 0) /* "*" only works as the whole value */
        c->easy_setopt(easy, CURLOPT_NOPROXY,
                       arena_printf(&mem, "127.0.0.0/8,%s", own != NULL ? own : ""));
    arena_deinit(&mem);
}

int artifact_download(const char *url, const char *file)
{
    char why[CURL_ERROR_SIZE] = "";
    const char *mark = getenv(IMAGES_MARK);
    struct confinement confinement = {.mark = mark != NULL ? (uint32_t)strtoul(mark, NULL, 10) : 0};
    const struct curl_calls *c = curl_calls_load();
    long status = 0;
    if (c == NULL) {
        fputs(CURL_CALLS_MISSING "\n", stderr);
        return FETCH_ELSEWHERE;
    }
    FILE *out = fopen(file, "we");
    if (out == NULL) {
        fprintf(stderr, "%s: %s\n", file, strerror(errno));
        return FETCH_ELSEWHERE;
    }
    CURL *easy = c->easy_init();
    c->easy_setopt(easy, CURLOPT_URL, url);
    c->easy_setopt(easy, CURLOPT_ERRORBUFFER, why);
    c->easy_setopt(easy, CURLOPT_WRITEDATA, out);
    c->easy_setopt(easy, CURLOPT_FAILONERROR, 1L);
    c->easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 1L);
    c->easy_setopt(easy, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
    c->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https,file");
    c->easy_setopt(easy, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
    c->easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    c->easy_setopt(easy, CURLOPT_OPENSOCKETDATA, &confinement);
    if (confinement.mark != 0)
        bypass_proxy_for_loopback(c, easy);
    c->easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, CONNECT_S);
    c->easy_setopt(easy, CURLOPT_USERAGENT, "kith");
    CURLcode code = curl_calls_accept_eof(easy, c->easy_perform(easy), why);
    c->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (fclose(out) != 0 && code == CURLE_OK)
        code = CURLE_WRITE_ERROR;
    bool refused = code == CURLE_COULDNT_CONNECT && confinement.refused[0] != '\0';
    if (refused)
        fprintf(stderr, "fetching from %s needs a token with run on node:*\n", confinement.refused);
    else if (code != CURLE_OK)
        fprintf(stderr, "%s\n", why[0] != '\0' ? why : c->easy_strerror(code));
    c->easy_cleanup(easy);
    return refused ? FETCH_INVALID : curl_exit_status(code, status);
}

/* ---- verifying and unpacking ---- */

static int verify_checksum(struct fetch *f, const char *file)
{
    crypto_hash_sha256_state state;
    unsigned char sum[crypto_hash_sha256_BYTES], chunk[64 << 10];
    char text[2 * sizeof sum + 1];
    FILE *in = fopen(file, "re");
    size_t got;
    crypto_hash_sha256_init(&state);
    while (in != NULL && (got = fread(chunk, 1, sizeof chunk, in)) > 0)
        crypto_hash_sha256_update(&state, chunk, got);
    if (in == NULL || ferror(in)) {
        fetch_report("cannot read %s: %s", file, strerror(errno));
        if (in != NULL)
            fclose(in);
        return FETCH_HOST_ERROR;
    }
    fclose(in);
    crypto_hash_sha256_final(&state, sum);
    sodium_bin2hex(text, sizeof text, sum, sizeof sum);
    if (bytes_equal_str(checksum_of(f->reference), text))
        return FETCH_DONE;
    fetch_report("%s does not match artifact.sha256: its checksum is %s", f->label, text);
    return FETCH_INVALID;
}

/* GNU tar detects the compression, and lets no member escape from the directory. */
static int unpack_artifact(struct fetch *f, const char *file, const char *name)
{
    static const char *const tars[] = {".tar",     ".tar.gz",  ".tgz",  ".tar.xz", ".txz",
                                       ".tar.zst", ".tar.bz2", ".tbz2", NULL};
    static const char *const zips[] = {".zip", NULL};
    const char *const tar[] = {
        "tar",         "--extract", "--no-same-owner", "--no-same-permissions",
        "--directory", f->root,     "--file",          file,
        NULL};
    const char *const zip[] = {"unzip", "-q", "-o", file, "-d", f->root, NULL};
    struct tool extractor = {
        .argv = has_any_suffix(name, tars)   ? tar
                : has_any_suffix(name, zips) ? zip
                                             : NULL,
        .sandbox = {.task = IMAGE_SANDBOX_EXTRACT, .output = f->root, .input = f->staging},
        .dir = f->staging,
        .harmless = "Removing leading"};
    if (extractor.argv != NULL)
        return fetch_step(f, "unpacking", &extractor);
    const char *to = arena_printf(&f->mem, "%s/%s", f->root, name);
    if (chmod(file, 0755) == 0 && rename(file, to) == 0)
        return FETCH_DONE;
    fetch_report("cannot keep %s: %s", f->label, strerror(errno));
    return FETCH_HOST_ERROR;
}

int artifact_fetch(struct fetch *f)
{
    struct bytes url = url_of(f->reference);
    const char *name = url_file_name(f, url), *file = arena_printf(&f->mem, "%s/file", f->layout);
    const char *const get[] = {"/proc/self/exe", "get", arena_str(&f->mem, url), file, NULL};
    if ((mkdir(f->layout, 0700) != 0 && errno != EEXIST) || mkdir(f->root, 0755) != 0) {
        fetch_report("cannot write %s: %s", f->staging, strerror(errno));
        return FETCH_HOST_ERROR;
    }
    int rc = fetch_with_retries(f, &(struct tool){.argv = get, .dir = f->staging});
    if (rc == FETCH_DONE)
        rc = verify_checksum(f, file);
    return rc == FETCH_DONE ? unpack_artifact(f, file, name) : rc;
}
