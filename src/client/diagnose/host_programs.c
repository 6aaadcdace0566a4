#include "client/diagnose/host_programs.h"

#include "lib/os/system_tool.h"
#include "workload/runtime/images.h"

#include <string.h>
#include <unistd.h>

#define DIGITS "0123456789"

/* The oldest versions are those of Debian 12, on which the tests run. */
static const struct needed_program {
    const char *name, *version_argument, *package, *feature;
    const char *oldest, *too_new;
} programs[] = {
    {"runc", "--version", "runc", "containers", "1.1", NULL},
    {"skopeo", "--version", "skopeo", "pulling images", "1.9", NULL},
    {"umoci", "--version", "umoci", "unpacking images", "0.4.7", NULL},
    {"nft", "--version", "nftables", "private networks and published ports", "1.0.6", NULL},
    {"haproxy", "-v", "haproxy", "the ingress and the service mesh", "2.6", NULL},
    /* lego 5 has other flags, and another layout of its files. */
    {"lego", "--version", "lego", "automatic certificates", "4.9", "5"},
    {"rsync", "--version", "rsync", "moving data, standby copies and backups", "3.2", NULL},
    {"restic", "version", "restic", "backups", "0.14", NULL},
    {"mkfs.btrfs", "--version", "btrfs-progs", "fast standby copies and snapshots", "6.2", NULL},
};

/* Returns the first dotted number of the first line, or NULL. */
static const char *find_version(const char *text, struct arena *mem)
{
    for (; text && *text && *text != '\n'; text++) {
        size_t major = strspn(text, DIGITS);

        if (major && text[major] == '.')
            return arena_str(mem, bytes_of(text, strspn(text, DIGITS ".")));
    }
    return NULL;
}

/* Debian's lego calls its version "dev", so the package is the second source. */
static const char *read_version(const struct needed_program *p, struct arena *mem)
{
    const char *own = arena_printf(mem, "%s %s", p->name, p->version_argument);
    const char *packaged = arena_printf(mem, "dpkg-query --show %s", p->package);
    const char *output = system_tool_run(own, mem, /* why= */ NULL);
    const char *version = find_version(output, mem);

    return version || !output ? version
                              : find_version(system_tool_run(packaged, mem, /* why= */ NULL), mem);
}

static void check_version(struct findings *f, const struct needed_program *p)
{
    const char *version = read_version(p, &f->mem);

    if (!version)
        findings_add(f, FINDING_WARNING, "programs",
                     FINDINGS_ADVICE(f, "Try `%s %s`.", p->name, p->version_argument),
                     "%s does not report its version", p->name);
    else if (strverscmp(version, p->oldest) < 0)
        findings_add(f, FINDING_WARNING, "programs",
                     FINDINGS_ADVICE(f, "Install %s %s or later.", p->package, p->oldest),
                     "%s %s is too old for %s", p->name, version, p->feature);
    else if (p->too_new && strverscmp(version, p->too_new) >= 0)
        findings_add(f, FINDING_WARNING, "programs",
                     FINDINGS_ADVICE(f, "Install a version before %s.", p->too_new),
                     "%s %s is too new for %s", p->name, version, p->feature);
}

void host_programs_check(struct findings *f)
{
    uint32_t before = f->warnings;

    for (size_t i = 0; i < sizeof(programs) / sizeof(*programs); i++) {
        const struct needed_program *p = &programs[i];

        if (system_tool_find(p->name, &f->mem))
            check_version(f, p);
        else
            findings_add(f, FINDING_WARNING, "programs",
                         FINDINGS_ADVICE(f, "Run `apt install %s`.", p->package),
                         "%s is missing, which is needed for %s", p->name, p->feature);
    }
    if (access(IMAGES_SECCOMP_PROFILE, R_OK) != 0)
        findings_add(f, FINDING_WARNING, "programs",
                     "Run `apt install --reinstall golang-github-containers-common`.",
                     IMAGES_SECCOMP_PROFILE " is missing, which is needed for containers");
    if (f->warnings == before)
        findings_add(f, FINDING_OK, "programs", NULL, "all are installed, in supported versions");
}
