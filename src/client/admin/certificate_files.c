#include "client/admin/certificate_files.h"

#include "formats/spec/encoding.h"
#include "formats/view/diagnostics.h"
#include "lib/base/base64.h"
#include "lib/os/file.h"

#include <jansson.h>
#include <string.h>

struct reader {
    struct certificate_file **end;
    struct buf parts, part_names; /* the PEM files that lack a certificate or a key */
    struct arena *mem;
};

static void add_certificate(struct reader *r, const char *label, struct bytes pem)
{
    *r->end = arena_alloc(r->mem, sizeof(**r->end));
    **r->end = (struct certificate_file){arena_str(r->mem, bytes_str(label)),
                                         arena_bytes(r->mem, pem), NULL};
    r->end = &(*r->end)->next;
}

/* ---- acme.json ---- */

/* Traefik 1 capitalizes its keys. */
static json_t *get_member(const json_t *object, const char *key, const char *capitalized)
{
    json_t *member = json_object_get(object, key);

    return member ? member : json_object_get(object, capitalized);
}

static bool append_decoded(struct buf *pem, const json_t *text)
{
    bool ok = json_is_string(text) &&
              base64_read(pem, bytes_str(json_string_value(text)), BASE64_SKIP_SPACE);

    buf_byte(pem, '\n');
    return ok;
}

static int read_resolver(struct reader *r, const char *path, const json_t *resolver)
{
    const json_t *all = json_object_get(resolver, "Certificates");
    struct buf pem = {0};
    int status = KITH_DONE;

    for (size_t i = 0; i < json_array_size(all) && !status; i++, buf_reset(&pem)) {
        const json_t *one = json_array_get(all, i);
        const char *name =
            json_string_value(get_member(get_member(one, "domain", "Domain"), "main", "Main"));

        if (name && append_decoded(&pem, get_member(one, "certificate", "Certificate")) &&
            append_decoded(&pem, get_member(one, "key", "Key")))
            add_certificate(r, name, buf_bytes(&pem));
        else
            status = kith_failed(
                "%s: certificate %zu lacks its domain, or its certificate or key in base64", path,
                i + 1);
    }
    buf_deinit(&pem);
    return status;
}

/* Traefik 1 has one resolver, at the top level. The parser's message is not shown, because it may quote a key. */
static int read_acme_json(struct reader *r, const char *path, struct bytes text)
{
    struct certificate_file **first = r->end;
    json_error_t error;
    json_t *root = json_loadb((const char *)text.data, text.len, 0, &error), *resolver;
    const char *name;

    if (!root)
        return kith_failed(
            "%s:%d: it is neither PEM nor valid JSON; give acme.json, or a chain and its key in PEM",
            path, error.line);
    int status = read_resolver(r, path, root);

    json_object_foreach(root, name, resolver)
    {
        status = status ? status : read_resolver(r, path, resolver);
    }
    json_decref(root);
    return status || *first ? status : kith_failed("%s has no certificate", path);
}

/* ---- PEM ---- */

static size_t count_keys(const char *pem)
{
    size_t markers = 0;

    for (; (pem = strstr(pem, "PRIVATE KEY-----")) != NULL; pem++)
        markers++;
    return (markers + 1) / 2;
}

static int add_pem(struct reader *r, const char *label, struct buf *pem)
{
    if (count_keys(buf_cstr(pem)) > 1)
        return kith_failed("%s: there are several private keys; import one certificate at a time",
                           label);
    add_certificate(r, label, buf_bytes(pem));
    return KITH_DONE;
}

static int read_text(struct reader *r, const char *path, struct buf *text)
{
    encoding_to_utf8(text);
    const char *chars = buf_cstr(text);

    if (!strstr(chars, "-----BEGIN "))
        return read_acme_json(r, path, buf_bytes(text));
    if (count_keys(chars) && strstr(chars, "-----BEGIN CERTIFICATE-----"))
        return add_pem(r, path, text);
    buf_printf(&r->parts, "%s\n", chars);
    buf_printf(&r->part_names, "%s%s", r->part_names.len ? ", " : "", path);
    return KITH_DONE;
}

static int read_file(struct reader *r, const char *path)
{
    struct buf text = {0};
    int result =
        file_read(&text, strcmp(path, "-") == 0 ? "/dev/stdin" : path, CERTIFICATE_FILES_MAX_BYTES);
    int status = result == FILE_TOO_LONG ? kith_failed("%s is larger than %u MiB", path,
                                                       CERTIFICATE_FILES_MAX_BYTES >> 20)
                 : result                ? kith_failed("cannot read %s: %s", path,
                                        result < 0 ? strerror(-result) : "there is no such file")
                 : !text.len             ? kith_failed("%s is empty", path)
                                         : read_text(r, path, &text);

    buf_deinit(&text);
    return status;
}

int certificate_files_read(struct certificate_file **ret, const char *const *paths, size_t count,
                           struct arena *mem)
{
    struct reader r = {.end = ret, .mem = mem};
    int status = KITH_DONE;

    *ret = NULL;
    for (size_t i = 0; i < count && !status; i++)
        status = read_file(&r, paths[i]);
    if (!status && r.parts.len)
        status = add_pem(&r, buf_cstr(&r.part_names), &r.parts);
    buf_deinit(&r.parts);
    buf_deinit(&r.part_names);
    return status;
}
