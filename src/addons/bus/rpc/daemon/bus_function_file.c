#include "addons/bus/rpc/daemon/bus_function_file.h"

#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <stdlib.h>

#define TEXT_MAX (1u << 20)

static struct function_file *read_cache_secret(struct function_file *f)
{
    json_t *all = json_loadb((const char *)f->text.data, f->text.len, 0, NULL);
    const char *secret = json_string_value(json_object_get(all, "cache_secret"));

    if (secret)
        f->cache_secret = arena_bytes(&f->book.mem, bytes_str(secret));
    json_decref(all);
    return f;
}

struct function_file *function_file_read(const struct function_file *previous)
{
    struct function_file *f = function_file_ref(mem_alloc(sizeof(*f)));
    const char *dir = getenv("KITH_MESSAGES");
    const char *path = arena_printf(&f->book.mem, "%s/" FUNCTION_FILE_NAME, dir ? dir : ".");

    if (file_read(&f->text, path, TEXT_MAX) == 0 &&
        !(previous && bytes_equal(buf_bytes(&f->text), buf_bytes(&previous->text))) &&
        function_book_read(&f->book, buf_bytes(&f->text), &f->service))
        return read_cache_secret(f);
    function_file_unref(f);
    return NULL;
}

struct function_file *function_file_ref(struct function_file *f)
{
    f->references++;
    return f;
}

void function_file_unref(struct function_file *f)
{
    if (!f || --f->references)
        return;
    function_book_deinit(&f->book);
    buf_deinit(&f->text);
    mem_free(f);
}
