#include "addons/profiler/profile_targets.h"

#include "core/wire/value.h"
#include "formats/view/term_escape.h"

#include <string.h>

#define TIMEOUTS_MAX 3u
#define OUTPUT_MAX   (256u << 20)
#define DAEMON       "kithd"

void profile_targets_deinit(struct profile_targets *all)
{
    for (uint32_t i = 0; i < all->count; i++) {
        buf_deinit(&all->items[i].output);
        buf_deinit(&all->items[i].errors);
    }
    arena_deinit(&all->mem);
}

static const char *add_target(struct profile_targets *all, const char *instance, const char *name,
                              struct bytes host, bool daemon)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (bytes_equal_str(all->items[i].request.instance, instance))
            return NULL;
    }
    if (all->count == PROFILE_TARGETS_MAX)
        return arena_printf(&all->mem,
                            "at most %u instances are profiled at once: name some, such as %s",
                            PROFILE_TARGETS_MAX, name);
    struct profile_target *t = &all->items[all->count++];
    struct wire_error err;

    *t = (struct profile_target){.name = name, .host = arena_str(&all->mem, host)};
    t->request = (struct exec){.instance = bytes_str(instance),
                               .session = all->new_session(),
                               .profile_ms = all->duration_ms,
                               .daemon = daemon,
                               .input_eof = true};
    return wire_check(&exec_struct, &t->request, &err)
               ? arena_printf(&all->mem, "%.70s: %s", instance, err.why)
               : NULL;
}

const char *profile_targets_add(struct profile_targets *all, const char *word,
                                const struct instances *instances)
{
    bool daemon = strcmp(word, DAEMON) == 0 || strncmp(word, DAEMON "/", strlen(DAEMON "/")) == 0;
    bool found = false;
    const char *error = NULL;

    for (uint32_t i = 0; !daemon && !error && i < instances->instances_n; i++) {
        const struct instance_info *instance = &instances->instances[i];
        const char *id = arena_str(&all->mem, bytes_str(ulid_text(&instance->id).s));
        const char *name = arena_printf(&all->mem, BYTES_FMT "/" BYTES_FMT,
                                        BYTES_ARG(instance->service), BYTES_ARG(instance->slot));

        if (instance->pid && (bytes_equal_str(instance->service, word) || strcmp(name, word) == 0 ||
                              strcmp(id, word) == 0)) {
            error = add_target(all, id, name, instance->node_name, /* daemon= */ false);
            found = true;
        }
    }
    /* Without a match, send the word as it is: the host resolves id prefixes, or reports why nothing runs. */
    return found ? error : add_target(all, word, word, (struct bytes){0}, daemon);
}

static void fail_target(struct profile_target *t, struct bytes why)
{
    buf_append(&t->errors, why.data, why.len);
    t->done = t->failed = true;
}

static void add_output(struct profile_target *t, const struct exec_response *part)
{
    t->timeouts = 0;
    t->request.profile_ms = 0;
    t->request.output_offset += part->output.len;
    t->request.stderr_offset += part->stderr_data.len;
    buf_append(&t->output, part->output.data, part->output.len);
    buf_append(&t->errors, part->stderr_data.data, part->stderr_data.len);
    t->done = part->exited;
    t->failed = part->status != 0;
    if (t->output.len + t->errors.len > OUTPUT_MAX)
        fail_target(t, bytes_str("its profile is too large"));
}

void profile_target_receive(struct profile_target *t, enum wire_kind kind, const void *response)
{
    const struct failed *failed = kind == WIRE_FAILED ? response : NULL;

    if (response && kind == WIRE_EXEC_RESPONSE)
        add_output(t, response);
    else if (failed && t->request.profile_ms &&
             bytes_equal_str(failed->text, "that program has ended"))
        fail_target(t, bytes_str("its host runs an earlier version, which has no profiler"));
    else if (failed)
        fail_target(t, failed->text);
    else if (++t->timeouts == TIMEOUTS_MAX)
        fail_target(t, bytes_str("its host does not respond: it is unreachable, or runs Kith 0.1"));
    t->done = t->done || t->request.cancel;
}

json_t *profile_target_result(struct profile_target *t, struct buf *why)
{
    json_t *profile = t->failed ? NULL : json_loads(buf_cstr(&t->output), 0, NULL);
    size_t first_line = strcspn(buf_cstr(&t->errors), "\n");

    if (json_is_object(profile)) {
        json_object_set_new(profile, "name", json_string(t->name));
        json_object_set_new(profile, "host", json_string(t->host));
        return profile;
    }
    if (first_line)
        term_escape_line(why, bytes_of(t->errors.data, first_line));
    else
        buf_str(why, "the profiler exited without a profile");
    json_decref(profile);
    return NULL;
}
