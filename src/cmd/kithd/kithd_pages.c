#include "cmd/kithd/kithd_pages.h"

#include "cmd/kith/roff.h"
#include "cmd/kithd/kithd_given.h"

#include <string.h>

/* "# seed: [10.0.0.2, 10.0.0.3]": what stands behind ", or" and ", a list" is for error messages. */
static void put_example(struct buf *out, const char *example)
{
    const char *end = strstr(example, ", or ");

    if (!end)
        end = strstr(example, ", a list");
    buf_printf(out, "#%.*s\n", end ? (int)(end - example) : (int)strlen(example), example);
}

void kithd_sample(struct buf *out)
{
    buf_str(
        out,
        "# Configuration of kithd, the daemon of Kith. Every key is a flag, too (kithd --help), and a flag wins.\n"
        "# What is commented out shows how the key is written, and not what holds without it.\n");
    for (size_t i = 0; i < flags_count(); i++) {
        const struct flag *f = flags_at(i);
        const char *example = config_example(f->name + strlen("--"));

        if (!example)
            continue;
        buf_printf(out, "\n# %s\n", f->help);
        put_example(out, example);
    }
}

void kithd_manual(struct buf *out)
{
    roff_title(out, "kithd", 8, KITH_VERSION, "the daemon of a host in a Kith cluster");
    roff_section(out, "SYNOPSIS");
    buf_str(out, "\\fBkithd\\fR [\\fB\\-\\-config\\fR \\fIFILE\\fR] [\\fIFLAG\\fR]...\n");
    roff_section(out, "DESCRIPTION");
    roff_text(
        out,
        "Makes a host a peer of a cluster: it finds the others by a seed's address, holds the whole registry, takes part in\n"
        "deciding what runs where, and runs what is placed here. kith(1) looks into the cluster and changes it.");
    roff_section(out, "OPTIONS");
    for (size_t i = 0; i < flags_count(); i++) {
        const struct flag *f = flags_at(i);
        struct buf term = {0};

        buf_printf(&term, "%s%s%s", f->name, f->value ? " " : "", f->value ? f->value : "");
        roff_item(out, buf_cstr(&term), f->help);
        buf_deinit(&term);
    }
    roff_section(out, "SIGNALS");
    roff_item(
        out, "SIGTERM",
        "ends the daemon and leaves its services running, to be adopted at the next start. When the system goes\n"
        "down, and as process 1 of a container, the host leaves the cluster, and its services end with it");
    roff_item(out, "SIGINT", "leaves the cluster: others take over, and its services end");
    roff_item(out, "SIGHUP", "reads the certificate of HTTP and opens its access log once more");
    roff_section(out, "FILES");
    roff_item(out, "/etc/kith/kithd.yaml",
              "the configuration, as systemd starts the daemon; kithd --sample shows all keys");
    roff_item(out, "/var/lib/kith", "identity, registry, data folders of services");
    roff_item(out, "/run/kith/kithd.sock", "where kith(1) asks");
    roff_section(out, "SEE ALSO");
    buf_str(out, "\\fBkith\\fR(1)\n");
}
