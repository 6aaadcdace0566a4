#include "core/wire/htpasswd.h"

#include "lib/base/ascii.h"

#include <string.h>

#define MD5_MS             4u
#define SHA_ROUNDS_DEFAULT 5000u
#define SHA_ROUNDS_MIN     1000u
#define SHA_ROUNDS_PER_MS  1000u

static struct bytes take_until(struct bytes *rest, char separator)
{
    if (!rest->len)
        return *rest;
    const uint8_t *end = memchr(rest->data, separator, rest->len);
    struct bytes part = bytes_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);
    size_t used = part.len + (end != NULL);

    *rest = bytes_of(rest->data + used, rest->len - used);
    return part;
}

/* Whether the text has `min` to `max` letters, digits, slashes and `symbol`. */
static bool is_base64(struct bytes text, size_t min, size_t max, uint8_t symbol)
{
    for (size_t i = 0; i < text.len; i++) {
        if (!ascii_is_alnum(text.data[i]) && text.data[i] != '/' && text.data[i] != symbol)
            return false;
    }
    return text.len >= min && text.len <= max;
}

static bool is_salted(struct bytes rest, size_t salt_max, size_t digest_len)
{
    struct bytes salt = take_until(&rest, '$');

    return is_base64(salt, 1, salt_max, '.') && is_base64(rest, digest_len, digest_len, '.');
}

/* These return 0 for a malformed hash. */

static uint32_t estimate_bcrypt_ms(struct bytes rest)
{
    struct bytes digits = take_until(&rest, '$');
    uint64_t cost;

    if (digits.len != 2 || !ascii_read_number(digits, 31, &cost) || cost < 4 ||
        !is_base64(rest, 53, 53, '.'))
        return 0;
    return 1u << (cost - 4);
}

static uint32_t estimate_sha_crypt_ms(struct bytes rest, size_t digest_len)
{
    uint64_t rounds = SHA_ROUNDS_DEFAULT;

    if (bytes_starts(rest, bytes_str("rounds="))) {
        (void)take_until(&rest, '=');
        struct bytes digits = take_until(&rest, '$');

        if (!ascii_read_number(digits, UINT32_MAX, &rounds) || digits.data[0] == '0' ||
            rounds < SHA_ROUNDS_MIN)
            return 0;
    }
    return is_salted(rest, 16, digest_len) ? (uint32_t)(rounds / SHA_ROUNDS_PER_MS) : 0;
}

static uint32_t estimate_ms(struct bytes hash)
{
    if (hash.len == 33 && bytes_starts(hash, bytes_str("{SHA}")))
        return is_base64(bytes_of(hash.data + 5, 27), 27, 27, '+') && hash.data[32] == '=';
    if (take_until(&hash, '$').len)
        return 0;
    struct bytes id = take_until(&hash, '$');

    if (bytes_equal_str(id, "2a") || bytes_equal_str(id, "2b") || bytes_equal_str(id, "2y"))
        return estimate_bcrypt_ms(hash);
    if (bytes_equal_str(id, "5") || bytes_equal_str(id, "6"))
        return estimate_sha_crypt_ms(hash, id.data[0] == '5' ? 43 : 86);
    if (bytes_equal_str(id, "1") || bytes_equal_str(id, "apr1"))
        return is_salted(hash, 8, 22) ? MD5_MS : 0;
    return 0;
}

static bool is_user_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] < ' ' || name.data[i] == 0x7f)
            return false;
    }
    return name.len && name.len <= HTPASSWD_USER_MAX;
}

/* Returns the line's problem, or NULL. A third field is a comment. */
static const char *read_user(struct htpasswd_reader *r, struct bytes line,
                             struct htpasswd_user *ret)
{
    ret->name = take_until(&line, ':');
    ret->hash = take_until(&line, ':');
    ret->cost_ms = estimate_ms(ret->hash);
    ret->uses_crypt =
        bytes_starts(ret->hash, bytes_str("$")) && !bytes_starts(ret->hash, bytes_str("$apr1$"));
    if (!is_user_name(ret->name) || !ret->cost_ms)
        return "is not USER:HASH with a supported hash";
    if (ret->cost_ms > HTPASSWD_HASH_MAX_MS)
        return "has a hash that takes longer than bcrypt with cost 12";
    if (ret->uses_crypt && r->crypt_ms + ret->cost_ms > HTPASSWD_FILE_MAX_MS)
        return "exceeds the total cost of a file's hashes";
    r->crypt_ms += ret->uses_crypt ? ret->cost_ms : 0;
    return NULL;
}

bool htpasswd_next(struct htpasswd_reader *r, struct htpasswd_user *ret)
{
    while (r->rest.len) {
        struct bytes line = ascii_trim(take_until(&r->rest, '\n'), " \t\r");

        r->line++;
        if (!line.len || line.data[0] == '#')
            continue;
        const char *problem = read_user(r, line, ret);

        if (!problem)
            return true;
        if (!r->problem) {
            r->problem = problem;
            r->problem_line = r->line;
        }
    }
    return false;
}

bool htpasswd_check(struct bytes file, struct buf *why)
{
    struct htpasswd_reader r = {.rest = file};
    struct htpasswd_user user;
    bool has_user = false;

    while (htpasswd_next(&r, &user))
        has_user = true;
    if (r.problem)
        buf_printf(why, "line %u %s", (unsigned)r.problem_line, r.problem);
    else if (!has_user)
        buf_str(why, "there is no user");
    else
        return true;
    buf_str(why, "; `htpasswd -nB USER` prints a usable line");
    return false;
}
