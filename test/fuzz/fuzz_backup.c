/* Backup targets, credentials, times and the file of secrets: what is accepted is safe to hand to ssh and restic. */
#include "formats/view/rfc3339.h"
#include "lib/base/backup_target.h"
#include "workload/storage/secrets_file.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_plain(struct bytes word, struct arena *mem)
{
    const char *text = arena_str(mem, word);

    return strlen(text) == word.len && text[0] != '-' && !strpbrk(text, " \t\n'\"\\,");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes text = bytes_of(data, size);
    struct backup_result result = {0};
    struct backup_credentials keys;
    struct backup_target target;
    struct arena mem = {0};
    struct wire_error err;
    int64_t ms;

    if (!backup_target_parse(&target, text))
        assert(is_plain(target.user, &mem) && is_plain(target.host, &mem) &&
               is_plain(target.port, &mem));
    if (!backup_credentials_parse(&keys, BACKUP_TARGET_S3, text, &mem))
        assert(*keys.access_key && *keys.secret_key);
    (void)backup_credentials_parse(&keys, BACKUP_TARGET_SFTP, text, &mem);
    (void)rfc3339_read(arena_str(&mem, text), &ms);
    if (secrets_file_read(&result, text, &mem))
        assert(wire_check(&backup_result_struct, &result, &err) == 0);
    arena_deinit(&mem);
    return 0;
}
