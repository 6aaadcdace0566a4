#include "addons/profiler/unwinder.h"

#include "addons/profiler/task_files.h"
#include "lib/base/arena.h"
#include "lib/base/mem.h"

#include <elfutils/libdwfl.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uthash.h>

#define DELETED " (deleted)"

struct cached_name { /* cached because libdw scans all symbols for each lookup */
    uint64_t address;
    const char *name;
    UT_hash_handle hh;
};

struct mapping { /* an executable mapping of a file */
    uint64_t begin, end, offset, device, inode;
};

struct unwinder {
    pid_t pid;
    Dwfl *dwfl;
    bool attached;
    struct buf code;          /* the lines of /proc/PID/maps for executable file mappings */
    struct mapping *mappings; /* the same lines parsed, sorted by address */
    size_t mappings_n;
    struct cached_name *names;
    struct arena mem;
    const struct snapshot *snapshot; /* this and the next two fields belong to the current walk */
    uint64_t *found;
    unsigned found_n;
};

/* ---- files ---- */

/* Returns a copy of the profiler's own vDSO, which is identical to the target's. libdw would stop the target to read
 * it there. */
static Elf *copy_own_vdso(struct unwinder *u)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
    const ElfW(Ehdr) *header = (const void *)getauxval(AT_SYSINFO_EHDR);

    if (!header)
        return NULL;
    size_t size = header->e_shoff + (size_t)header->e_shnum * header->e_shentsize;

    return elf_memory(memcpy(arena_alloc(&u->mem, size), header, size), size);
}

/* A program that was replaced on disk can still be read by its link in /proc; a library cannot. */
static const char *resolve_module_path(struct unwinder *u, const char *name)
{
    const char *exe = arena_printf(&u->mem, "/proc/%d/exe", u->pid);
    char target[PATH_MAX];
    ssize_t len = readlink(exe, target, sizeof(target));

    if (len > 0 && bytes_equal_str(bytes_of(target, (size_t)len), name))
        return exe;
    return arena_printf(&u->mem, "/proc/%d/root%s", u->pid, name);
}

static int find_elf(Dwfl_Module *module, void **user, const char *name, Dwarf_Addr base,
                    char **ret_path, Elf **ret_elf)
{
    struct unwinder *u = *user;
    struct stat st;

    (void)module, (void)base, (void)ret_path;
    if (strncmp(name, "[vdso", strlen("[vdso")) == 0) {
        *ret_elf = copy_own_vdso(u);
        return -1;
    }
    const char *path = resolve_module_path(u, name);

    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode)) /* devices are mapped, too */
        return -1;
    return open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
}

static int set_module_userdata(Dwfl_Module *module, void **user, const char *name, Dwarf_Addr base,
                               void *u)
{
    (void)module, (void)name, (void)base;
    *user = u;
    return DWARF_CB_OK;
}

static void read_code_maps(pid_t pid, struct buf *ret)
{
    struct buf maps = {0};
    char *rest = NULL;

    task_read_file(pid, /* tid= */ 0, "maps", &maps);
    for (char *line = strtok_r((char *)buf_cstr(&maps), "\n", &rest); line;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strstr(line, " r-xp ") && (strchr(line, '/') || strstr(line, "[vdso]")))
            buf_printf(ret, "%s\n", line);
    }
    buf_deinit(&maps);
}

/* A line is BEGIN-END PERMISSIONS OFFSET MAJOR:MINOR INODE PATH. */
static void list_mappings(struct unwinder *u)
{
    char *text = arena_printf(&u->mem, "%s", buf_cstr(&u->code)), *rest = NULL;
    size_t lines = 0;

    for (const char *c = text; *c; c++)
        lines += *c == '\n';
    u->mappings = arena_array(&u->mem, lines, sizeof(*u->mappings));
    for (char *at = strtok_r(text, "\n", &rest); at; at = strtok_r(NULL, "\n", &rest)) {
        struct mapping *m = &u->mappings[u->mappings_n++];

        m->begin = strtoull(at, &at, 16);
        m->end = strtoull(at + 1, &at, 16);
        m->offset = strtoull(at + strlen(" r-xp "), &at, 16);
        m->device = strtoull(at, &at, 16) << 32;
        m->device |= strtoull(at + 1, &at, 16);
        m->inode = strtoull(at, NULL, 10);
    }
}

static bool same_file(const struct mapping *a, const struct mapping *b)
{
    return a->device == b->device && a->inode == b->inode;
}

/* The address under which libdw knows this code; 0 if it is in no file. libdw extends a file to its last mapping, over
 * any anonymous memory in between. That matters for V8, which maps a part of its program a second time, next to the
 * code that it compiles. */
static uint64_t address_in_file(const struct unwinder *u, uint64_t address)
{
    const struct mapping *end = u->mappings + u->mappings_n, *m = u->mappings;

    while (m < end && address >= m->end)
        m++;
    if (m == end || address < m->begin)
        return 0;
    uint64_t offset = m->offset + (address - m->begin);
    const struct mapping *largest = m;

    for (const struct mapping *o = u->mappings; o < end; o++) {
        if (o->end - o->begin > largest->end - largest->begin && offset >= o->offset &&
            offset - o->offset < o->end - o->begin && same_file(o, m))
            largest = o;
    }
    return largest->begin + (offset - largest->offset);
}

/* ---- libdw callbacks that present the snapshot as a thread ---- */

static pid_t next_thread(Dwfl *dwfl, void *arg, void **thread)
{
    (void)dwfl;
    if (*thread)
        return 0;
    *thread = arg;
    return ((struct unwinder *)arg)->pid;
}

static bool read_word(Dwfl *dwfl, Dwarf_Addr address, Dwarf_Word *ret, void *arg)
{
    const struct snapshot *s = ((struct unwinder *)arg)->snapshot;

    (void)dwfl;
    if (address < s->sp || s->stack_len < sizeof(*ret) ||
        address - s->sp > s->stack_len - sizeof(*ret))
        return false;
    memcpy(ret, s->stack + (address - s->sp), sizeof(*ret));
    return true;
}

static bool set_registers(Dwfl_Thread *thread, void *arg)
{
    const struct snapshot *s = ((struct unwinder *)arg)->snapshot;

    for (unsigned i = 0; i < SNAPSHOT_REGS; i++) {
        if ((s->known >> i & 1) && !dwfl_thread_state_registers(thread, (int)i, 1, &s->regs[i]))
            return false;
    }
    dwfl_thread_state_register_pc(thread, s->pc);
    return true;
}

struct unwinder *unwinder_new(pid_t pid)
{
    static const Dwfl_Callbacks files = {.find_elf = find_elf,
                                         .find_debuginfo = dwfl_build_id_find_debuginfo};
    static const Dwfl_Thread_Callbacks threads = {.next_thread = next_thread,
                                                  .memory_read = read_word,
                                                  .set_initial_registers = set_registers};
    struct unwinder *u = mem_alloc(sizeof(*u));

    u->pid = pid;
    read_code_maps(pid, &u->code);
    list_mappings(u);
    u->dwfl = dwfl_begin(&files);
    if (!u->code.len || !u->dwfl || dwfl_linux_proc_report(u->dwfl, pid) != 0 ||
        dwfl_report_end(u->dwfl, NULL, NULL) != 0) {
        unwinder_free(u);
        return NULL;
    }
    dwfl_getmodules(u->dwfl, set_module_userdata, u, 0);
    u->attached = dwfl_attach_state(u->dwfl, NULL, pid, &threads, u);
    return u;
}

void unwinder_free(struct unwinder *u)
{
    if (!u)
        return;
    HASH_CLEAR(hh, u->names);
    dwfl_end(u->dwfl);
    buf_deinit(&u->code);
    arena_deinit(&u->mem);
    mem_free(u);
}

bool unwinder_is_stale(const struct unwinder *u)
{
    struct buf code = {0};

    read_code_maps(u->pid, &code);
    bool stale = code.len && !bytes_equal(buf_bytes(&code), buf_bytes(&u->code));

    buf_deinit(&code);
    return stale;
}

static int collect_frame(Dwfl_Frame *frame, void *arg)
{
    struct unwinder *u = arg;
    bool interrupted;
    Dwarf_Addr pc;

    if (!dwfl_frame_pc(frame, &pc, &interrupted))
        return DWARF_CB_ABORT;
    /* A return address points after the call, which may be the last instruction of its function. */
    u->found[u->found_n++] = interrupted ? pc : pc - 1;
    return u->found_n < UNWINDER_DEPTH ? DWARF_CB_OK : DWARF_CB_ABORT;
}

unsigned unwinder_walk(struct unwinder *u, const struct snapshot *s, uint64_t ret[UNWINDER_DEPTH])
{
    u->snapshot = s;
    u->found = ret;
    u->found_n = 0;
    if (u->attached && s->known) /* most walks end with an error, at the outermost frame */
        (void)dwfl_getthread_frames(u->dwfl, u->pid, collect_frame, u);
    ret[0] = s->pc;
    return u->found_n ? u->found_n : 1;
}

/* ---- names ---- */

/* Length of a name without its symbol version and gcc's suffixes for split or cloned functions. */
static size_t plain_len(const char *function)
{
    static const char *const suffixes[] = {"@", ".cold", ".part.", ".isra.", ".constprop."};
    size_t len = strlen(function);

    for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
        const char *at = memmem(function, len, suffixes[i], strlen(suffixes[i]));

        if (at)
            len = (size_t)(at - function);
    }
    return len;
}

static const char *resolve_name(struct unwinder *u, uint64_t address)
{
    if (!unwinder_file_base(u, address))
        return "? (no file)";
    address = address_in_file(u, address);
    Dwfl_Module *module = dwfl_addrmodule(u->dwfl, address);
    const char *path = dwfl_module_info(module, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
    const char *file = *path == '/' ? strrchr(path, '/') + 1 : "vdso", *end = strstr(file, DELETED);
    const char *function = dwfl_module_addrname(module, address);

    if (!function)
        function = "?";
    return arena_printf(&u->mem, "%.*s (%.*s)", (int)plain_len(function), function,
                        (int)(end ? (size_t)(end - file) : strlen(file)), file);
}

const char *unwinder_name(struct unwinder *u, uint64_t address)
{
    struct cached_name *known;

    HASH_FIND(hh, u->names, &address, sizeof(address), known);
    if (!known) {
        known = arena_alloc(&u->mem, sizeof(*known));
        known->address = address;
        known->name = resolve_name(u, address);
        HASH_ADD(hh, u->names, address, sizeof(address), known);
    }
    return known->name;
}

uint64_t unwinder_file_base(struct unwinder *u, uint64_t address)
{
    Dwarf_Addr begin = 0, end = 0;

    address = address_in_file(u, address);
    dwfl_module_info(dwfl_addrmodule(u->dwfl, address), NULL, &begin, &end, NULL, NULL, NULL, NULL);
    return address >= begin && address < end ? begin : 0;
}

struct search {
    const char *file, *symbol;
    uint64_t address;
};

static int search_module(Dwfl_Module *module, void **user, const char *path, Dwarf_Addr base,
                         void *arg)
{
    struct search *s = arg;
    const char *file = strrchr(path, '/');
    int count = file && strstr(file, s->file) ? dwfl_module_getsymtab(module) : 0;

    (void)user, (void)base;
    for (int i = 0; i < count; i++) {
        GElf_Addr address;
        GElf_Sym symbol;
        const char *name = dwfl_module_getsym_info(module, i, &symbol, &address, NULL, NULL, NULL);

        if (name && symbol.st_shndx != SHN_UNDEF && strcmp(name, s->symbol) == 0) {
            s->address = address;
            return DWARF_CB_ABORT;
        }
    }
    return DWARF_CB_OK;
}

uint64_t unwinder_find_symbol(struct unwinder *u, const char *file, const char *symbol)
{
    struct search s = {.file = file, .symbol = symbol};

    dwfl_getmodules(u->dwfl, search_module, &s, 0);
    return s.address;
}
