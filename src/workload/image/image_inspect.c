#include "workload/image/image_inspect.h"

#include "core/wire/codec.h"
#include "core/wire/registry_login.h"
#include "lib/base/ipaddr.h"
#include "lib/os/clock.h"
#include "lib/os/logfmt.h"
#include "lib/os/spawn.h"
#include "workload/image/image_tool.h"

#include <errno.h>
#include <jansson.h>
#include <sodium.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PARALLEL         8
#define RETRY_WAIT_MAX_S 4 /* the wait doubles from 1 s */
#define OUTPUT_MAX_BYTES (8 << 20)
#define NO_SKOPEO        "skopeo is not installed on this machine: install it"

/* One run of skopeo. Its output goes to memfds, so that no pipe has to be drained while it runs. */
struct inspection {
    struct image_metadata *image;
    unsigned timeout_s;
    bool needs_config, reads_config;
    pid_t pid;
    int out, err;
    const char *failure;
};

/* skopeo refuses NAME:TAG@DIGEST, so drop the tag, which Docker ignores too. */
static const char *format_source(const struct image_metadata *image, struct arena *mem)
{
    char *name = arena_str(mem, image->reference), *at = strchr(name, '@');
    const char *digest = at ? arena_str(mem, bytes_str(at + 1)) : arena_str(mem, image->digest);

    if (strncmp(name, "oci:", 4) == 0)
        return name;
    if (!*digest)
        return arena_printf(mem, "docker://%s", name);
    if (at)
        *at = '\0';
    char *tag = strrchr(name, ':');

    if (tag && !strchr(tag, '/'))
        *tag = '\0';
    return arena_printf(mem, "docker://%s@%s", name, digest);
}

/* As in Docker, a registry on loopback needs no certificate. */
static bool is_loopback(struct bytes reference, struct arena *mem)
{
    char *host = arena_str(mem, reference);

    if (!strchr(host, '/'))
        return false;
    host[strcspn(host, ":/")] = '\0';
    return ipaddr_is_localhost(bytes_str(host));
}

static void start_skopeo(struct inspection *run, bool config, struct arena *mem)
{
    const struct image_metadata *image = run->image;
    const char *platform = image->platforms_n ? arena_str(mem, image->platforms[0]) : NULL;
    const char *argv[12] = {"skopeo", arena_printf(mem, "--command-timeout=%us", run->timeout_s),
                            "--override-os=linux"};
    size_t n = 3;

    if (platform) /* the image may lack this machine's architecture */
        argv[n++] = arena_printf(mem, "--override-arch=%s", strchr(platform, '/') + 1);
    argv[n++] = "--debug"; /* otherwise skopeo does not log rate limiting */
    argv[n++] = "inspect";
    argv[n++] = "--raw";
    if (config)
        argv[n++] = "--config";
    if (is_loopback(image->reference, mem))
        argv[n++] = "--tls-verify=false";
    argv[n] = format_source(image, mem);
    run->out = memfd_create("skopeo-out", MFD_CLOEXEC);
    run->err = memfd_create("skopeo-err", MFD_CLOEXEC);
    struct spawn_plan plan = {.argv = argv, .fds = {SPAWN_NULL, run->out, run->err}, .fds_n = 3};
    struct image_sandbox sandbox = {.task = IMAGE_SANDBOX_DOWNLOAD, .source = argv[n]};

    image_sandbox_add_to_plan(&plan, &sandbox);
    int error = run->out < 0 || run->err < 0 ? errno : spawn_start(&run->pid, &plan);

    if (error)
        run->failure = error == ENOENT
                           ? NO_SKOPEO
                           : arena_printf(mem, "cannot run skopeo: %s", strerror(error));
}

static struct bytes read_and_close(int fd, struct arena *mem)
{
    struct stat st;

    if (fd < 0)
        return (struct bytes){0};
    size_t size = fstat(fd, &st) == 0 && st.st_size <= OUTPUT_MAX_BYTES ? (size_t)st.st_size : 0;
    char *data = arena_alloc(mem, size + 1);
    ssize_t got = size ? pread(fd, data, size, 0) : 0;

    close(fd);
    return bytes_of(data, got > 0 ? (size_t)got : 0);
}

static char *cut_last_line(char *text)
{
    char *last = text;

    for (char *line; (line = strsep(&text, "\n")) != NULL;)
        last = *line ? line : last;
    return last;
}

/* skopeo waits out a rate limit until its timeout, and then reports only that. It reports MANIFEST_UNKNOWN of the
 * distribution specification as an error in parsing the name. */
static const char *describe_failure(char *errors, struct bytes reference, struct arena *mem)
{
    bool has_waited = strstr(errors, "Too many requests") != NULL;
    char *message = logfmt_message(cut_last_line(errors));

    logfmt_shorten(message, TOOL_LINE_MAX);
    if (has_waited && (strstr(message, "context deadline") || strstr(message, "toomanyrequests") ||
                       strcasestr(message, "too many requests") || strstr(message, " 429")))
        return arena_printf(
            mem,
            "the registry's rate limit is reached (too many requests); try again later, or raise "
            "the limit with `kith images login " BYTES_FMT " USER`",
            BYTES_ARG(registry_login_registry(reference)));
    return strstr(message, "manifest unknown")
               ? "the registry does not have this tag or digest (manifest unknown); check the spelling, or push the image"
               : message;
}

/* Waits for skopeo and returns its output. *ret_json is the parsed output, or NULL after a failure. */
static struct bytes wait_for_skopeo(struct inspection *run, json_t **ret_json, struct arena *mem)
{
    int status = -1;

    while (!run->failure && waitpid(run->pid, &status, 0) < 0 && errno == EINTR)
        continue;
    struct bytes out = read_and_close(run->out, mem);
    char *errors = arena_str(mem, read_and_close(run->err, mem));

    *ret_json = status ? NULL : json_loadb((const char *)out.data, out.len, 0, NULL);
    if (WIFEXITED(status) && WEXITSTATUS(status) == SPAWN_EXEC_FAILED && !*errors)
        run->failure = NO_SKOPEO;
    if (!*ret_json && !run->failure)
        run->failure = status ? describe_failure(errors, run->image->reference, mem)
                              : "its manifest or configuration is not JSON";
    return out;
}

static struct bytes copy_string(const json_t *value, struct arena *mem)
{
    return arena_bytes(mem, bytes_str(json_is_string(value) ? json_string_value(value) : ""));
}

static void add_platform(struct image_metadata *image, struct bytes *all, const json_t *platform,
                         struct arena *mem)
{
    struct bytes architecture = copy_string(json_object_get(platform, "architecture"), mem);

    if (architecture.len &&
        bytes_equal_str(copy_string(json_object_get(platform, "os"), mem), "linux") &&
        image->platforms_n < IMAGE_METADATA_PLATFORMS_MAX_ITEMS)
        all[image->platforms_n++] =
            bytes_str(arena_printf(mem, "linux/" BYTES_FMT, BYTES_ARG(architecture)));
    image->platforms = all;
}

static void read_manifest(struct image_metadata *image, struct bytes raw, const json_t *manifest,
                          struct arena *mem)
{
    struct bytes *platforms =
        arena_array(mem, IMAGE_METADATA_PLATFORMS_MAX_ITEMS, sizeof(*platforms));
    const json_t *entries = json_object_get(manifest, "manifests");
    uint8_t sum[crypto_hash_sha256_BYTES];
    char hex[2 * sizeof(sum) + 1];

    crypto_hash_sha256(sum, raw.data, raw.len);
    image->digest = bytes_str(
        arena_printf(mem, "sha256:%s", sodium_bin2hex(hex, sizeof(hex), sum, sizeof(sum))));
    for (size_t i = 0; i < json_array_size(entries); i++)
        add_platform(image, platforms, json_object_get(json_array_get(entries, i), "platform"),
                     mem);
}

/* The items of an array, or the keys of an object. */
static const struct bytes *copy_strings(json_t *all, uint32_t *ret_n, struct arena *mem)
{
    struct bytes *texts =
        arena_array(mem, json_array_size(all) + json_object_size(all), sizeof(*texts));

    for (*ret_n = 0; *ret_n < json_array_size(all); ++*ret_n)
        texts[*ret_n] = copy_string(json_array_get(all, *ret_n), mem);
    for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
        texts[(*ret_n)++] = arena_bytes(mem, bytes_str(json_object_iter_key(at)));
    return texts;
}

static uint32_t get_number(const json_t *object, const char *key, json_int_t unit)
{
    json_int_t value = json_integer_value(json_object_get(object, key)) / unit;

    return value < 0 ? 0 : value > INT32_MAX ? INT32_MAX : (uint32_t)value;
}

static void read_config(struct image_metadata *image, const json_t *document, struct arena *mem)
{
    const json_t *config = json_object_get(document, "config");
    const json_t *health = json_object_get(config, "Healthcheck");

    if (!image->platforms_n)
        add_platform(image, arena_alloc(mem, sizeof(struct bytes)), document, mem);
    image->stop_signal = copy_string(json_object_get(config, "StopSignal"), mem);
    image->volumes = copy_strings(json_object_get(config, "Volumes"), &image->volumes_n, mem);
    image->ports = copy_strings(json_object_get(config, "ExposedPorts"), &image->ports_n, mem);
    /* Safe to truncate: the list is only used to name ports. */
    if (image->ports_n > IMAGE_METADATA_PORTS_MAX_ITEMS)
        image->ports_n = IMAGE_METADATA_PORTS_MAX_ITEMS;
    image->test = copy_strings(json_object_get(health, "Test"), &image->test_n, mem);
    image->interval_ms = get_number(health, "Interval", 1000000);
    image->timeout_ms = get_number(health, "Timeout", 1000000);
    image->start_period_ms = get_number(health, "StartPeriod", 1000000);
    image->start_interval_ms = get_number(health, "StartInterval", 1000000);
    image->retries = get_number(health, "Retries", 1);
}

bool image_inspect_config(struct image_metadata *image, struct bytes config, struct arena *mem)
{
    json_t *document = json_loadb((const char *)config.data, config.len, 0, NULL);
    bool ok = document != NULL;

    read_config(image, document, mem);
    json_decref(document);
    return ok;
}

/* Fetches all manifests in parallel, then the configurations by the resulting digests. */
static void inspect_once(struct inspection *const *group, size_t n, struct arena *mem)
{
    struct wire_error err;
    json_t *json;

    for (size_t i = 0; i < n; i++)
        start_skopeo(group[i], /* config= */ false, mem);
    for (size_t i = 0; i < n; i++) {
        struct bytes raw = wait_for_skopeo(group[i], &json, mem);

        if (json)
            read_manifest(group[i]->image, raw, json, mem);
        /* Without an index, only the configuration has the architecture. */
        group[i]->reads_config = json && (group[i]->needs_config || !group[i]->image->platforms_n);
        if (group[i]->reads_config)
            start_skopeo(group[i], /* config= */ true, mem);
        json_decref(json);
    }
    for (size_t i = 0; i < n; i++) {
        struct inspection *run = group[i];

        if (run->reads_config) {
            (void)wait_for_skopeo(run, &json, mem);
            read_config(run->image, json, mem);
            json_decref(json);
            if (!run->needs_config) /* the digest alone still keeps all replicas on one image */
                run->failure = NULL;
        }
        if (!run->failure && wire_check(&image_metadata_struct, run->image, &err))
            run->failure = arena_printf(mem, "%s %s", err.field, err.why);
        if (run->failure) {
            run->image->digest = (struct bytes){0};
            run->image->platforms_n = 0;
        }
    }
}

static bool is_server_error(const char *failure)
{
    return failure &&
           (strstr(failure, "HTTP status: 5") || strstr(failure, "status code from registry 5"));
}

/* skopeo does not retry a 5xx. An unreachable registry is not retried here either, so that the caller can soon ask
 * another host. */
static void inspect_with_retries(struct inspection *group, size_t n, struct arena *mem)
{
    struct inspection *pending[PARALLEL];

    for (size_t i = 0; i < n; i++)
        pending[i] = &group[i];
    for (unsigned wait_s = 1;; wait_s *= 2) {
        kith_time start_us = clock_now_us();
        size_t failed = 0;

        inspect_once(pending, n, mem);
        unsigned used_s = (unsigned)((clock_now_us() - start_us) / KITH_SEC) + 1 + wait_s;

        for (size_t i = 0; i < n && wait_s <= RETRY_WAIT_MAX_S; i++) {
            if (!is_server_error(pending[i]->failure) || pending[i]->timeout_s <= used_s)
                continue;
            pending[i]->timeout_s -= used_s;
            pending[i]->failure = NULL;
            pending[failed++] = pending[i];
        }
        if (!failed)
            return;
        n = failed;
        sleep(wait_s);
    }
}

const char *image_inspect_advice(const char *error, struct bytes reference, struct arena *mem)
{
    if (strstr(error, "unsupported docker v2s2 media type"))
        return "; skopeo rejects its mix of Docker and OCI media types, so pull it with Docker and send it with `kith images push`";
    return registry_login_advice(error, reference, mem);
}

static void inspect_group(struct inspection *group, size_t n, struct arena *mem, struct buf *why)
{
    inspect_with_retries(group, n, mem);
    for (const struct inspection *run = group; run < group + n; run++) {
        if (!run->failure)
            continue;
        buf_printf(why, "cannot read the image " BYTES_FMT ": %.*s%s\n",
                   BYTES_ARG(run->image->reference), (int)strcspn(run->failure, "\n"), run->failure,
                   image_inspect_advice(run->failure, run->image->reference, mem));
    }
}

static bool inspect_all(struct image_metadata *images, uint32_t count, unsigned timeout_s,
                        bool with_config, struct arena *mem, struct buf *why)
{
    size_t before = why->len;

    for (uint32_t next = 0; next < count;) {
        struct inspection group[PARALLEL];
        size_t n = 0;

        for (; next < count && n < PARALLEL; next++) {
            if (!images[next].digest.len)
                group[n++] = (struct inspection){
                    .image = &images[next], .timeout_s = timeout_s, .needs_config = with_config};
        }
        inspect_group(group, n, mem, why);
    }
    return why->len == before;
}

bool image_inspect(struct image_metadata *images, uint32_t count, unsigned timeout_s,
                   struct arena *mem, struct buf *why)
{
    return inspect_all(images, count, timeout_s, /* with_config= */ true, mem, why);
}

bool image_inspect_digests(struct image_metadata *images, uint32_t count, unsigned timeout_s,
                           struct arena *mem, struct buf *why)
{
    return inspect_all(images, count, timeout_s, /* with_config= */ false, mem, why);
}
