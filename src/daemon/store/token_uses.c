#include "daemon/store/token_uses.h"

#include "lib/os/file.h"

#include <string.h>

#define USES_MAX_BYTES (1u << 20)

int token_uses_record(const char *token_path, const struct ulid *token, const char *address)
{
    struct buf path = {0}, line = {0}, uses = {0};
    int r = TOKEN_USES_REPEATED;

    buf_printf(&path, "%s" TOKEN_USES_SUFFIX, token_path);
    buf_printf(&line, "%s %s\n", ulid_text(token).s, address);
    if (file_read(&uses, buf_cstr(&path), USES_MAX_BYTES) != 0 ||
        !strstr(buf_cstr(&uses), buf_cstr(&line)))
        r = file_append(buf_cstr(&path), buf_bytes(&line), 0600);
    buf_deinit(&uses);
    buf_deinit(&line);
    buf_deinit(&path);
    return r;
}
