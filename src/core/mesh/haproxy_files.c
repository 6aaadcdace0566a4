#include "core/mesh/haproxy_files.h"

#include "core/pki/keys.h"

void haproxy_files_add(struct haproxy_files *f, const char *name, struct buf *text)
{
    f->list[f->n++] = (struct haproxy_file){.name = arena_bytes(f->mem, bytes_str(name)),
                                            .text = arena_bytes(f->mem, buf_bytes(text))};
    keys_wipe(text->data, text->len);
    buf_reset(text);
}
