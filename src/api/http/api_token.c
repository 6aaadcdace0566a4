#include "api/http/api_token.h"

#include "daemon/store/identity.h"
#include "lib/base/ascii.h"
#include "lib/os/file.h"

#include <string.h>

static int create_token(const char *path, struct buf *ret, struct buf *why)
{
    uint8_t secret[API_TOKEN_BYTES];
    struct buf line = {0};

    identity_random(secret, sizeof(secret));
    ascii_print_hex(ret, bytes_of(secret, sizeof(secret)));
    buf_append(&line, ret->data, ret->len);
    buf_byte(&line, '\n');
    int r = file_write(path, buf_bytes(&line), 0600);

    buf_deinit(&line);
    if (r != 0)
        buf_printf(why, "cannot write %s: %s", path, strerror(-r));
    return r != 0;
}

static bool is_valid_token(const struct buf *token)
{
    bool good = token->len >= API_TOKEN_MIN && token->len <= API_TOKEN_MAX;

    for (size_t i = 0; good && i < token->len; i++)
        good = token->data[i] > ' ' && token->data[i] < 0x7f;
    return good;
}

int api_token_open(const char *dir, struct buf *ret, struct buf *why)
{
    struct buf path = {0};

    buf_printf(&path, "%s/" API_TOKEN_FILE, dir);
    int r = file_read(ret, buf_cstr(&path), API_TOKEN_MAX + 2);

    if (r == FILE_ABSENT) {
        r = create_token(buf_cstr(&path), ret, why);
    } else if (r < 0) {
        buf_printf(why, "cannot read %s: %s", buf_cstr(&path), strerror(-r));
    } else {
        while (ret->len > 0 && ret->data[ret->len - 1] == '\n')
            ret->len--;
        r = r != 0 || !is_valid_token(ret);
        if (r)
            buf_printf(
                why,
                "%s: a token must be one line of %u to %u printable characters: delete the file "
                "to get a new one",
                buf_cstr(&path), API_TOKEN_MIN, API_TOKEN_MAX);
    }
    buf_deinit(&path);
    return r != 0;
}
