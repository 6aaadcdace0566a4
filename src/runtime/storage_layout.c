#include "runtime/storage_layout.h"

#include "base/volume_names.h"

char *storage_blob_path(struct arena *mem, const char *data, struct bytes digest)
{
    return arena_printf(mem, "%s/data/" BLOBS_SERVICE "/" BYTES_FMT "/" STORAGE_BLOB_FILE, data,
                        BYTES_ARG(digest));
}
