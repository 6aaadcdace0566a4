#include "formats/spec/keys/artifact_keys.h"

#include "lib/base/ascii.h"

#define SHA256_HEX_DIGITS 64

static bool has_host_or_path(struct bytes url, const char *scheme)
{
    struct bytes head = bytes_str(scheme);

    return bytes_starts(url, head) && url.len > head.len;
}

static void read_url(struct schema_context *c, const struct schema_key *key,
                     const struct yaml_node *node, void *field)
{
    struct bytes url = node->text;
    bool printable = true;

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    for (size_t i = 0; i < url.len; i++)
        printable = printable && url.data[i] > ' ' && url.data[i] < 0x7f;
    if (!printable || url.len > key->max ||
        (!has_host_or_path(url, "https://") && !has_host_or_path(url, "http://") &&
         !has_host_or_path(url, "file:///")))
        schema_refuse(c, key, node->at,
                      "must start with https://, http:// or file:/// and contain no spaces");
    else
        *(struct bytes *)field = url;
}

/* Accepts the forms of sha256sum and of release pages: hex in either case, with an optional "sha256:" prefix. */
static void read_checksum(struct schema_context *c, const struct schema_key *key,
                          const struct yaml_node *node, void *field)
{
    struct bytes text = node->text, prefix = bytes_str("sha256:");

    if (!schema_expect(c, key, node, YAML_TEXT))
        return;
    if (bytes_starts(text, prefix))
        text = bytes_of(text.data + prefix.len, text.len - prefix.len);
    char *sum = arena_str(c->mem, text);
    bool good = text.len == SHA256_HEX_DIGITS;

    for (size_t i = 0; i < text.len && good; i++) {
        if (sum[i] >= 'A' && sum[i] <= 'F')
            sum[i] = (char)(sum[i] - 'A' + 'a');
        good = ascii_lower_hex_value(sum[i]) >= 0;
    }
    if (good)
        *(struct bytes *)field = bytes_str(sum);
    else
        schema_refuse(c, key, node->at, "must be 64 hexadecimal digits, as sha256sum prints them");
}

static const struct schema_key artifact_keys[] = {
    {"url", "url: https://example.org/app.tar.gz", SCHEMA_CUSTOM, .required = true,
     .offset = offsetof(struct artifact_spec, url), .read = read_url, .max = ARTIFACT_SPEC_URL_MAX},
    {"sha256", "sha256: SUM, as `sha256sum FILE` prints it", SCHEMA_CUSTOM, .required = true,
     .offset = offsetof(struct artifact_spec, sha256), .read = read_checksum},
};
const struct schema artifact_schema = {"an artifact", "artifact.", artifact_keys,
                                       SCHEMA_COUNT(artifact_keys)};

void artifact_keys_check(struct schema_context *c, const struct service_spec *spec,
                         const struct yaml_node *document)
{
    const struct yaml_node *artifact = yaml_get(document, "artifact");

    if (artifact && spec->container.image.len)
        spec_error(c->errors, artifact->key_at,
                   "artifact: cannot be used with an image; remove it, or use run: {exec: "
                   "[\"${artifact}/prog\"]} without an image");
}
