#include "core/wire/image_reference.h"

#include "lib/base/ascii.h"
#include "lib/base/volume_names.h"

#include <string.h>

#define ALGORITHM "sha256:"

struct bytes image_reference_digest(struct bytes reference)
{
    size_t len = sizeof(ALGORITHM) - 1 + BLOB_DIGEST_LEN;

    if (reference.len <= len || reference.data[reference.len - len - 1] != '@')
        return (struct bytes){0};
    struct bytes digest = bytes_of(reference.data + reference.len - len, len);
    struct bytes hex = bytes_of(reference.data + reference.len - BLOB_DIGEST_LEN, BLOB_DIGEST_LEN);

    return bytes_starts(digest, bytes_str(ALGORITHM)) && blob_digest_is_valid(hex)
               ? digest
               : (struct bytes){0};
}

struct bytes image_reference_name(struct bytes reference)
{
    size_t len = image_reference_digest(reference).len;

    return len ? bytes_of(reference.data, reference.len - len - 1) : reference;
}

struct bytes image_reference_of(const struct container_spec *spec, struct arena *mem)
{
    struct bytes name = image_reference_name(spec->image);

    const char *login =
        spec->login.len && !image_reference_is_pushed(name)
            ? arena_printf(mem, IMAGE_REFERENCE_LOGIN BYTES_FMT ",", BYTES_ARG(spec->login))
            : "";

    if (!spec->digest.len)
        return bytes_str(arena_printf(mem, "%s" BYTES_FMT, login, BYTES_ARG(spec->image)));
    return bytes_str(arena_printf(mem, "%s" BYTES_FMT "@" BYTES_FMT, login, BYTES_ARG(name),
                                  BYTES_ARG(spec->digest)));
}

struct bytes image_reference_strip_login(struct bytes reference)
{
    const uint8_t *comma = bytes_starts(reference, bytes_str(IMAGE_REFERENCE_LOGIN))
                               ? memchr(reference.data, ',', reference.len)
                               : NULL;

    return comma ? bytes_of(comma + 1, reference.len - (size_t)(comma + 1 - reference.data))
                 : reference;
}

void image_reference_set_platforms(struct container_spec *spec, const struct bytes *platforms,
                                   uint32_t n, struct arena *mem)
{
    struct bytes *names = arena_array(mem, n, sizeof(*names)), os = bytes_str("linux/");

    spec->architectures = names;
    spec->architectures_n = 0;
    for (uint32_t i = 0; i < n && spec->architectures_n < CONTAINER_SPEC_ARCHITECTURES_MAX_ITEMS;
         i++) {
        if (bytes_starts(platforms[i], os) &&
            platforms[i].len - os.len <= CONTAINER_SPEC_ARCHITECTURES_MAX)
            names[spec->architectures_n++] =
                arena_bytes(mem, bytes_of(platforms[i].data + os.len, platforms[i].len - os.len));
    }
}

bool image_reference_is_layout(struct bytes reference)
{
    return bytes_starts(reference, bytes_str(IMAGE_REFERENCE_LAYOUT));
}

/* ---- pushed images ---- */

static const char *const owner_prefixes[] = {[IMAGE_OWNER_CLUSTER] = "pushed:cluster/",
                                             [IMAGE_OWNER_STACK] = "pushed:stack/",
                                             [IMAGE_OWNER_SERVICE] = "pushed:service/"};

static bool take_prefix(struct bytes *text, const char *prefix)
{
    size_t len = strlen(prefix);

    if (!bytes_starts(*text, bytes_str(prefix)))
        return false;
    *text = bytes_of(text->data + len, text->len - len);
    return true;
}

/* Leaves NAME:TAG in *reference, unless there is no owner. */
static struct image_owner take_owner(struct bytes *reference)
{
    if (take_prefix(reference, owner_prefixes[IMAGE_OWNER_CLUSTER]))
        return (struct image_owner){.kind = IMAGE_OWNER_CLUSTER};
    for (enum image_owner_kind kind = IMAGE_OWNER_STACK; kind <= IMAGE_OWNER_SERVICE; kind++) {
        struct bytes rest = *reference;
        const uint8_t *slash =
            take_prefix(&rest, owner_prefixes[kind]) ? memchr(rest.data, '/', rest.len) : NULL;
        struct bytes name = bytes_of(rest.data, slash ? (size_t)(slash - rest.data) : 0);

        if (!volume_name_is_valid(name))
            continue;
        *reference = bytes_of(rest.data + name.len + 1, rest.len - name.len - 1);
        return (struct image_owner){kind, name};
    }
    return (struct image_owner){0};
}

struct image_owner image_reference_owner(struct bytes reference)
{
    return take_owner(&reference);
}

struct bytes image_reference_without_owner(struct bytes reference)
{
    (void)take_owner(&reference);
    return reference;
}

bool image_reference_is_pushed(struct bytes reference)
{
    return take_owner(&reference).kind != IMAGE_OWNER_NONE;
}

struct image_owner image_reference_owner_for(struct bytes stack, struct bytes service)
{
    if (stack.len)
        return (struct image_owner){IMAGE_OWNER_STACK, stack};
    return (struct image_owner){service.len ? IMAGE_OWNER_SERVICE : IMAGE_OWNER_CLUSTER, service};
}

static bool validate_name(struct bytes name, bool *ret_tagged)
{
    *ret_tagged = false;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];

        if (!ascii_is_alnum(c) && (i == 0 || !c || !strchr("._-/:", c)))
            return false;
        *ret_tagged = c == ':' || (*ret_tagged && c != '/');
    }
    return name.len > 0 && name.data[name.len - 1] != ':' && name.data[name.len - 1] != '/';
}

struct bytes image_reference_for_push(struct image_owner owner, struct bytes name,
                                      struct arena *mem)
{
    struct image_owner stated = take_owner(&name);
    bool tagged;

    if (stated.kind != IMAGE_OWNER_NONE) {
        owner = stated;
    } else if (image_reference_is_layout(name)) {
        return (struct bytes){0};
    } else if (!take_prefix(&name, "localhost/")) {
        (void)take_prefix(&name, "docker.io/");
        (void)take_prefix(&name, "library/");
    }
    if (owner.kind == IMAGE_OWNER_NONE || !validate_name(name, &tagged) ||
        (owner.kind != IMAGE_OWNER_CLUSTER && !volume_name_is_valid(owner.name)))
        return (struct bytes){0};
    struct bytes ret = bytes_str(arena_printf(
        mem, "%s" BYTES_FMT "%s" BYTES_FMT "%s", owner_prefixes[owner.kind], BYTES_ARG(owner.name),
        owner.name.len ? "/" : "", BYTES_ARG(name), tagged ? "" : ":latest"));

    return ret.len <= IMAGE_REFERENCE_TAG_MAX ? ret : (struct bytes){0};
}
