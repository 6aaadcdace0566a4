/* `kith context`. */
#include "client/connection/operator_dir.h"
#include "client/libkith/address.h"
#include "client/remote/ssh.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_yaml.h"

#include <string.h>

static const char *default_context(struct kith *k)
{
    const char *base = operator_dir_base(&k->conn, &k->mem);

    return base ? contexts_current(base, &k->mem) : CONTEXTS_LOCAL;
}

static const char *current_context(struct kith *k)
{
    return cli_named_context(k) ? cli_named_context(k) : default_context(k);
}

static json_t *context_to_json(struct kith *k, const struct kith_context *c)
{
    json_t *hosts = json_array();

    for (uint32_t i = 0; i < c->hosts_n; i++)
        json_array_append_new(hosts, view_json_text(bytes_str(c->hosts[i])));
    return json_pack("{s:s, s:b, s:o, s:o, s:b}", "name", c->name, "current",
                     strcmp(c->name, current_context(k)) == 0, "hosts", hosts, "directory",
                     view_json_text(bytes_str(c->directory)), "cluster_keys",
                     operator_dir_has_cluster(&k->conn, c->directory));
}

static void print_hosts(struct kith *k, const struct kith_context *c)
{
    for (uint32_t i = 0; i < c->hosts_n; i++) {
        buf_str(&k->out, i ? " " : "");
        term_escape_lines(&k->out, bytes_str(c->hosts[i]));
    }
    buf_byte(&k->out, '\n');
}

static int cmd_context_ls(struct kith *k)
{
    const char *base = operator_dir_base(&k->conn, &k->mem);
    uint32_t n = 0;
    const char **names = base ? contexts_list_names(base, &n, &k->mem) : NULL;
    json_t *all = json_array();
    int width = (int)strlen("NAME");

    for (uint32_t i = 0; i < n; i++)
        width = (int)strlen(names[i]) > width ? (int)strlen(names[i]) : width;
    buf_printf(&k->out, "%-*s  CURRENT  HOSTS\n", width, "NAME");
    for (uint32_t i = 0; i < n; i++) {
        struct kith_context c;

        /* An unreadable context is listed without hosts; `show` reports the error. */
        contexts_load(&c, base, names[i]);
        json_array_append_new(all, context_to_json(k, &c));
        buf_printf(&k->out, "%-*s  %-7s  ", width, c.name,
                   strcmp(c.name, current_context(k)) ? "" : "*");
        print_hosts(k, &c);
        contexts_deinit(&c);
    }
    if (object_is_requested(k)) {
        buf_reset(&k->out);
        object_show(k, json_incref(all));
    }
    json_decref(all);
    return kith_print(k);
}

static int cmd_context_show(struct kith *k)
{
    const char *name = kith_word(k, 0) ? kith_word(k, 0) : current_context(k);
    const struct kith_context *c = &k->context;

    if (strcmp(name, CONTEXTS_LOCAL) == 0)
        return kith_failed(
            "no context is in use, so commands go to this machine's daemon: see `kith context ls`");
    if (operator_dir_load_context(&k->conn, name, &k->context, /* may_be_new= */ false))
        return KITH_FAILED;
    if (object_is_requested(k)) {
        object_show(k, context_to_json(k, c));
        return kith_print(k);
    }
    buf_printf(&k->out,
               "name:          %s\ndirectory:     %s\ncluster keys:  %s\nhosts:         ", c->name,
               c->directory, operator_dir_has_cluster(&k->conn, c->directory) ? "yes" : "no");
    print_hosts(k, c);
    return kith_print(k);
}

static int cmd_context_use(struct kith *k)
{
    const char *name = kith_word(k, 0);

    if (strcmp(name, CONTEXTS_LOCAL) != 0 &&
        operator_dir_load_context(&k->conn, name, &k->context, /* may_be_new= */ false))
        return KITH_FAILED;
    return operator_dir_use_context(&k->conn, name);
}

static bool is_address(struct kith *k, const char *text)
{
    struct ssh_target target;
    struct buf uri = {0};
    bool ok = ssh_is_address(text)
                  ? ssh_parse(&target, text, &k->mem)
                  : !strpbrk(text, "\r\n") && address_to_uri(&uri, bytes_str(text)) == 0;

    buf_deinit(&uri);
    return ok;
}

static int cmd_context_create(struct kith *k)
{
    struct kith_context *c = &k->context;

    if (operator_dir_load_context(&k->conn, kith_word(k, 0), c, /* may_be_new= */ true))
        return KITH_FAILED;
    if (c->hosts_n && !args_has(&k->args, FLAG_FORCE))
        return kith_failed("context %s exists: --force replaces its hosts and keeps its keys",
                           c->name);
    c->hosts_n = 0;
    for (int i = 1; i < k->args.words_n; i++) {
        if (!is_address(k, kith_word(k, i)))
            return kith_usage(
                k,
                "'%s' is not an address: write ssh://[USER@]HOST[:PORT], HOST[:PORT] or the path of a socket",
                kith_word(k, i));
        contexts_add(c, kith_word(k, i));
    }
    int r = contexts_save(c);

    if (r)
        return kith_failed("cannot write %s: %s", c->directory, strerror(-r));
    if (strcmp(c->name, default_context(k)) != 0)
        kith_progress("created context %s; `kith context use %s` makes it the default", c->name,
                      c->name);
    return KITH_DONE;
}

static int cmd_context_rm(struct kith *k)
{
    struct kith_context *c = &k->context;

    if (operator_dir_load_context(&k->conn, kith_word(k, 0), c, /* may_be_new= */ true))
        return KITH_FAILED;
    if (operator_dir_has_cluster(&k->conn, c->directory) && !args_has(&k->args, FLAG_FORCE))
        return kith_failed(
            "%s has the cluster's keys, without which no host can join: back it up, then use --force",
            c->directory);
    int r = contexts_remove(c);

    if (r)
        return kith_failed("cannot remove %s: %s", c->directory, strerror(-r));
    return strcmp(c->name, default_context(k)) == 0
               ? operator_dir_use_context(&k->conn, CONTEXTS_LOCAL)
               : KITH_DONE;
}

static const struct verb verbs[] = {
    {"context ls", "", 0, 0, 0, "list the named clusters", NULL, "kith context ls", cmd_context_ls},
    {"context show", "[NAME]", 0, 1, 0, "print the hosts and the key directory of a context", NULL,
     "kith context show staging", cmd_context_show},
    {"context use", "NAME", 1, 1, 0, "choose the cluster that commands go to",
     "`local` chooses none: commands go to this machine's daemon. For one command, use --context or\n"
     "$KITH_CONTEXT.\n",
     "kith context use staging", cmd_context_use},
    {"context create", "NAME ADDR...", 2, 1 + CONTEXTS_HOSTS_MAX, F(FORCE),
     "name a cluster by some of its hosts",
     "An address is ssh://[USER@]HOST[:PORT], or HOST[:PORT] with a key or token. A command uses the next\n"
     "host when one is down. --force replaces the hosts of an existing context.\n",
     "kith context create staging ssh://root@web1 ssh://root@web2", cmd_context_create},
    {"context rm", "NAME", 1, 1, F(FORCE),
     "remove a context and its keys; the cluster keeps running", NULL, "kith context rm staging",
     cmd_context_rm},
};

const struct verb_table verbs_of_contexts = {verbs, sizeof(verbs) / sizeof(*verbs)};
