/* Backups of data. */
#include "api/v1/native.h"
#include "api/v1/native_ask.h"
#include "wire/gen/backup.h"

void native_backups(struct exchange *x)
{
    struct get_backups request = {.service = target_get(&x->target, "service")};

    native_ask(x, WIRE_GET_BACKUPS, &request, native_list);
}

void native_snapshots(struct exchange *x)
{
    struct get_snapshots request = {.service = x->match.args[0],
                                    .from = target_get(&x->target, "from")};

    native_ask(x, WIRE_GET_SNAPSHOTS, &request, native_list);
}

void native_start_backup(struct exchange *x)
{
    struct start_backup request = {0};

    if (!native_read(x, &start_backup_struct, &request))
        return;
    request.service = x->match.args[0];
    native_ask(x, WIRE_START_BACKUP, &request, native_accepted);
}

void native_restore_backup(struct exchange *x)
{
    struct restore_backup request = {0};

    if (!native_read(x, &restore_backup_struct, &request))
        return;
    request.service = x->match.args[0];
    native_ask(x, WIRE_RESTORE_BACKUP, &request, native_accepted);
}

void native_restore_secrets(struct exchange *x)
{
    struct restore_secrets request = {0};

    if (native_read(x, &restore_secrets_struct, &request))
        native_ask(x, WIRE_RESTORE_SECRETS, &request, native_one);
}
