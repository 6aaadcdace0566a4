#include "addons/profiler/stacks.h"

#include "core/wire/text.h"

#define REFRESH_US     (250 * KITH_MS)
#define NAME_MAX_BYTES 300u

void stacks_deinit(struct stacks *s)
{
    unwinder_free(s->unwinder);
    *s = (struct stacks){.pid = s->pid};
}

void stacks_refresh(struct stacks *s, kith_time now_us)
{
    if (s->checked_us && now_us < s->checked_us + REFRESH_US)
        return;
    if (!s->unwinder || unwinder_is_stale(s->unwinder)) {
        stacks_deinit(s);
        s->unwinder = unwinder_new(s->pid);
    }
    /* The version of a newly started interpreter may not be readable yet, so retry. */
    if (s->unwinder && !s->python.layout && (!s->checked_us || s->python.runtime))
        s->python = python_find(s->unwinder, s->pid);
    s->checked_us = now_us;
}

/* Names come from the profiled program, and may contain any bytes. */
static void add_name(struct buf *out, const char *name, struct arena *mem)
{
    struct bytes text = wire_text_sanitize(mem, bytes_str(*name ? name : "?"), NAME_MAX_BYTES);

    buf_str(out, out->len ? ";" : "");
    for (size_t i = 0; i < text.len; i++)
        buf_byte(out, text.data[i] == ';' || text.data[i] < ' ' ? '_' : text.data[i]);
}

/* A stripped library has symbols only for its entry points, so its internal frames are attributed to those. */
static void add_native(struct buf *out, struct unwinder *u, const uint64_t *addresses, unsigned n,
                       struct arena *mem)
{
    for (unsigned i = n; i-- > 0;) {
        const char *name = unwinder_name(u, addresses[i]);

        if (*name != '?' || i + 1 == n ||
            unwinder_file_base(u, addresses[i]) != unwinder_file_base(u, addresses[i + 1]))
            add_name(out, name, mem);
    }
}

void stacks_fold(struct stacks *s, const char *thread, pid_t ns_tid,
                 const struct snapshot *snapshot, struct buf *ret)
{
    const char *functions[UNWINDER_DEPTH];
    uint64_t addresses[UNWINDER_DEPTH];
    struct arena mem = {0};
    /* Read the Python stack first, because the thread keeps running. */
    unsigned python_n = python_read_frames(&s->python, ns_tid, functions, &mem);
    unsigned unwound_n =
        s->unwinder && snapshot ? unwinder_walk(s->unwinder, snapshot, addresses) : 0;
    unsigned native_n = python_n ? 0 : unwound_n;

    while (native_n < unwound_n &&
           unwinder_file_base(s->unwinder, addresses[native_n]) != s->python.file_base)
        native_n++;
    /* An address outside all mapped files means that unwinding went wrong there. */
    while (native_n > 1 && !unwinder_file_base(s->unwinder, addresses[native_n - 1]))
        native_n--;
    buf_reset(ret);
    add_name(ret, thread, &mem);
    while (python_n)
        add_name(ret, functions[--python_n], &mem);
    add_native(ret, s->unwinder, addresses, native_n, &mem);
    arena_deinit(&mem);
}

void stacks_add_weight(json_t *stacks, const char *stack, uint64_t weight)
{
    if (json_object_size(stacks) >= STACKS_MAX && !json_object_get(stacks, stack))
        stack = "[more stacks]";
    json_t *known = json_object_get(stacks, stack);

    if (known)
        json_integer_set(known, json_integer_value(known) + (json_int_t)weight);
    else if (weight)
        json_object_set_new(stacks, stack, json_integer((json_int_t)weight));
}
