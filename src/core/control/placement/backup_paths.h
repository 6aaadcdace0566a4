#ifndef KITH_CONTROL_BACKUP_PATHS_H
#define KITH_CONTROL_BACKUP_PATHS_H
/* Finds where a backup has a path of a container. For a process, paths are those below its data directory. */
#include "core/control/placement/backup_scope.h"

struct backup_path {
    const struct backup_part *part; /* one of the scope's */
    struct bytes file;              /* below the part, without empty components, `.` or `..` */
    bool is_mount;                  /* it is the whole mount, and not a file in it */
};

/* Returns an error message, or NULL. Both results are in `mem`. */
const char *backup_paths_find(struct backup_path *ret, const struct service_spec *spec,
                              const struct backup_scope *scope, struct bytes path,
                              struct arena *mem);

#endif
