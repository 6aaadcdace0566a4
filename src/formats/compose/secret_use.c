#include "formats/compose/secret_use.h"

#include "core/wire/placeholder.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

/* Extensions are only read through aliases, whose copies are checked where they are used. */
static const char *const sealed_paths[] = {
    "/services/*/@(environment|command|entrypoint|pre_stop)",
    "/services/*/healthcheck/test",
    "/services/*/x-kith/ingress/basic_auth/users",
    "/services/*/x-kith/ingress//basic_auth/users",
    "/configs/*/content",
    "/x-!(kith)",
    "/services/*/x-!(kith)",
};

static void check_text(struct compose_context *c, struct compose_at at, struct bytes text)
{
    const char *found =
        text.len ? memmem(text.data, text.len, PLACEHOLDER_PREFIX, strlen(PLACEHOLDER_PREFIX))
                 : NULL;

    if (!found)
        return;
    const char *name = found + strlen(PLACEHOLDER_PREFIX);
    const char *end =
        memchr(name, PLACEHOLDER_END, (size_t)((const char *)text.data + text.len - name));

    if (end)
        compose_error(
            c, at,
            "%.*s is a secret variable, but this setting is not stored encrypted: set it with `kith env set --plain`",
            (int)(end - name), name);
}

/* The translation moves the value of this label into the bundle. If it stays a label, the service is refused. */
static bool is_traefik_users(const struct tree *parent, const struct tree *item)
{
    const char *text = parent->kind == TREE_MAP  ? item->key
                       : item->kind == TREE_TEXT ? item->text
                                                 : "";
    int end = 0;

    (void)sscanf(text, "traefik.http.middlewares.%*[^.=].basic%*1[aA]uth.users%n", &end);
    return end && (!text[end] || text[end] == '=');
}

static void check_node(struct compose_context *c, const struct tree *node, struct buf *path)
{
    const struct tree *item;
    size_t len = path->len;

    for (size_t i = 0; i < sizeof(sealed_paths) / sizeof(*sealed_paths); i++) {
        if (fnmatch(sealed_paths[i], buf_cstr(path), FNM_PATHNAME | FNM_EXTMATCH) == 0)
            return;
    }
    if (node->kind == TREE_TEXT)
        check_text(c, node->at, bytes_str(node->text));
    TREE_EACH (item, node) {
        if (is_traefik_users(node, item))
            continue;
        /* Only the beginning of a key matters, and the cost of matching grows with its length. */
        buf_printf(path, "/%.16s", node->kind == TREE_MAP ? item->key : "");
        check_node(c, item, path);
        path->len = len;
    }
}

void secret_use_check_tree(struct compose_context *c, const struct tree *document)
{
    struct buf path = {0};

    check_node(c, document, &path);
    buf_deinit(&path);
}

void secret_use_check_services(struct compose_context *c, const struct translated *services)
{
    struct compose_at nowhere = {0};
    struct buf encoded = {0};

    for (uint32_t i = 0; i < services->count; i++) {
        buf_reset(&encoded);
        wire_encode_unchecked(&encoded, &service_spec_struct, &services->specs[i]);
        check_text(c, nowhere, buf_bytes(&encoded));
    }
    for (const struct compose_build *b = services->builds; b; b = b->next) {
        for (const struct build_option *o = b->options; o; o = o->next)
            check_text(c, nowhere, bytes_str(o->variable ? o->variable : o->argument));
    }
    buf_deinit(&encoded);
}
