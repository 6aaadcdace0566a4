/* `kith profile`: each host runs kith-profile as it runs a program of `kith exec`, all at once; here their profiles are
 * summed. */
#include "base/mem.h"
#include "cmd/kith/ask.h"
#include "os/file.h"
#include "profiler/profile_page.h"
#include "profiler/profile_sum.h"
#include "profiler/profile_text.h"
#include "view/safe.h"
#include "view/view_yaml.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define TARGETS_MAX 64u
#define FOR_MS      10000
#define FOR_MIN_MS  100
#define FOR_MAX_MS  600000
#define ROUND_MS    1000u /* each is asked about so often */
#define ANSWER_MS   3000
#define SILENCES    3u /* in a row: then it is given up */
#define OUTPUT_MAX  (256u << 20)
#define DAEMON      "kithd"

struct target {
    const char *name, *host;
    struct exec question;
    struct buf output, errors; /* errors: also why it failed here */
    unsigned silences;
    bool over, failed;
};

struct profiling {
    struct kith *k;
    struct target targets[TARGETS_MAX];
    uint32_t n;
    struct arena mem;
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    interrupted = number;
}

/* ---- what is meant ---- */

static int add(struct profiling *p, const char *instance, const char *name, struct bytes host,
               bool daemon)
{
    const struct args *args = &p->k->args;

    for (uint32_t i = 0; i < p->n; i++) {
        if (bytes_equal_str(p->targets[i].question.instance, instance))
            return KITH_DONE;
    }
    if (p->n == TARGETS_MAX)
        return kith_usage(p->k, "at most %u instances are profiled at once: name some, such as %s",
                          TARGETS_MAX, name);
    struct target *t = &p->targets[p->n++];
    struct wire_error err;

    *t = (struct target){.name = name, .host = arena_str(&p->mem, host)};
    t->question = (struct exec){
        .instance = bytes_str(instance),
        .session = ask_fresh_id(),
        .profile_ms = args_has(args, FLAG_FOR) ? (uint32_t)args->number[FLAG_FOR] : FOR_MS,
        .daemon = daemon,
        .input_ends = true};
    return wire_check(&exec_struct, &t->question, &err)
               ? kith_usage(p->k, "%.70s: %s", instance, err.why)
               : KITH_DONE;
}

static int add_word(struct profiling *p, const char *word, const struct instances *all)
{
    bool daemon = strcmp(word, DAEMON) == 0 || strncmp(word, DAEMON "/", strlen(DAEMON "/")) == 0;
    bool found = false;
    int status = KITH_DONE;

    for (uint32_t i = 0; !daemon && status == KITH_DONE && i < all->instances_n; i++) {
        const struct instance_info *one = &all->instances[i];
        const char *id = arena_str(&p->mem, bytes_str(ulid_text(&one->id).s));
        const char *name = arena_printf(&p->mem, BYTES_FMT "/" BYTES_FMT, BYTES_ARG(one->service),
                                        BYTES_ARG(one->slot));

        if (one->pid && (bytes_equal_str(one->service, word) || strcmp(name, word) == 0 ||
                         strcmp(id, word) == 0)) {
            status = add(p, id, name, one->node_name, /* daemon= */ false);
            found = true;
        }
    }
    /* The peer knows beginnings of ids, and can say why nothing runs. */
    return found ? status : add(p, word, word, (struct bytes){0}, daemon);
}

static int find_targets(struct profiling *p)
{
    int status = KITH_DONE;
    const struct instances *all =
        ask(p->k, WIRE_GET_INSTANCES, &(struct get_instances){0}, WIRE_INSTANCES, &status);

    for (int i = 0; all && status == KITH_DONE && kith_word(p->k, i); i++)
        status = add_word(p, kith_word(p->k, i), all);
    return status;
}

/* ---- asking ---- */

static void give_up(struct target *t, struct bytes why)
{
    buf_append(&t->errors, why.data, why.len);
    t->over = t->failed = true;
}

static void take(struct target *t, const struct exec_said *said)
{
    t->silences = 0;
    t->question.profile_ms = 0;
    t->question.output_from += said->output.len;
    t->question.errors_from += said->errors.len;
    buf_append(&t->output, said->output.data, said->output.len);
    buf_append(&t->errors, said->errors.data, said->errors.len);
    t->over = said->ended;
    t->failed = said->status != 0;
    if (t->output.len + t->errors.len > OUTPUT_MAX)
        give_up(t, bytes_str("its profile is too large"));
}

static void ask_about(struct kith *k, struct target *t, uint32_t wait_ms)
{
    t->question.wait_ms = wait_ms;
    t->question.end = interrupted != 0;
    arena_reset(&k->mem);
    struct ask a = ask_once(k, WIRE_EXEC, &t->question, (int)wait_ms + ANSWER_MS);
    const struct failed *failed =
        a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED ? a.answer : NULL;

    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_EXEC_SAID)
        take(t, a.answer);
    else if (failed && t->question.profile_ms &&
             bytes_equal_str(failed->text, "that program has ended"))
        give_up(t, bytes_str("its host runs an earlier version, which has no profiler"));
    else if (failed)
        give_up(t, failed->text);
    else if (++t->silences == SILENCES)
        give_up(t, bytes_str("its host does not respond: it is unreachable, or runs Kith 0.1"));
    t->over = t->over || t->question.end;
}

/* Returns how many go on. */
static uint32_t ask_all(struct profiling *p, uint32_t wait_ms)
{
    uint32_t open = 0;

    for (uint32_t i = 0; i < p->n; i++) {
        if (!p->targets[i].over)
            ask_about(p->k, &p->targets[i], wait_ms);
        open += !p->targets[i].over;
    }
    return open;
}

/* Those that there are. What is wrong with the others is said. */
static json_t *profiles_of(struct profiling *p)
{
    json_t *profiles = json_array();

    for (struct target *t = p->targets; t < p->targets + p->n; t++) {
        json_t *profile = t->failed ? NULL : json_loads(buf_cstr(&t->output), 0, NULL);
        struct buf why = {0};

        if (json_is_object(profile)) {
            json_object_set_new(profile, "name", json_string(t->name));
            json_object_set_new(profile, "host", json_string(t->host));
            json_array_append(profiles, profile);
        } else {
            safe_line(&why, bytes_of(t->errors.data, strcspn(buf_cstr(&t->errors), "\n")));
            kith_failed("%s: %s", t->name,
                        why.len ? buf_cstr(&why) : "the profiler exited without a profile");
        }
        json_decref(profile);
        buf_deinit(&why);
    }
    return profiles;
}

/* ---- showing ---- */

static bool ends_with(const char *path, const char *end)
{
    return strlen(path) >= strlen(end) && strcmp(path + strlen(path) - strlen(end), end) == 0;
}

static int write_file(const char *path, const json_t *report)
{
    struct buf text = {0};

    if (ends_with(path, ".folded"))
        profile_text_folded(&text, report);
    else
        profile_page(&text, report);
    int r = file_write(path, buf_bytes(&text), 0600);

    buf_deinit(&text);
    if (r)
        return kith_failed("cannot write %s: %s", path, strerror(-r));
    kith_tell("written: %s", path);
    return KITH_DONE;
}

static int show(struct kith *k, const json_t *profiles)
{
    json_t *report = profile_sum(profiles);
    int status =
        args_has(&k->args, FLAG_OUT) ? write_file(k->args.text[FLAG_OUT], report) : KITH_DONE;

    if (k->args.format == VIEW_JSON) {
        view_json_write(&k->out, report, JSON_INDENT(2));
        buf_byte(&k->out, '\n');
    } else if (k->args.format == VIEW_YAML) {
        view_yaml_write(&k->out, report, /* indent= */ 0);
    } else {
        profile_text(&k->out, report, k->args.format == VIEW_WIDE);
    }
    json_decref(report);
    int printed = kith_print(k);

    return status ? status : printed;
}

static int run(struct profiling *p)
{
    double seconds = p->targets[0].question.profile_ms / 1e3;

    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    uint32_t open = ask_all(p, /* wait_ms= */ 0);

    if (open && p->k->args.format != VIEW_JSON)
        kith_tell("profiling %u instance%s for %g s", open, open == 1 ? "" : "s", seconds);
    while (open)
        open = ask_all(p, ROUND_MS / open);
    if (interrupted)
        return 128 + interrupted;
    json_t *profiles = profiles_of(p);
    size_t n = json_array_size(profiles);
    int status = n ? show(p->k, profiles) : KITH_FAILED;

    json_decref(profiles);
    return status == KITH_DONE && n < p->n ? KITH_FAILED : status;
}

int kith_profile(struct kith *k)
{
    const char *out = k->args.text[FLAG_OUT];
    int64_t ms = k->args.number[FLAG_FOR];

    if (args_has(&k->args, FLAG_FOR) && (ms < FOR_MIN_MS || ms > FOR_MAX_MS))
        return kith_usage(k, "--for: a profile lasts from 100ms to 10m");
    if (out && !ends_with(out, ".html") && !ends_with(out, ".folded"))
        return kith_usage(k,
                          "--out: name a file that ends in .html, or in .folded for other tools");
    struct profiling *p = mem_alloc(sizeof(*p));

    p->k = k;
    int status = find_targets(p);

    if (status == KITH_DONE)
        status = run(p);
    for (uint32_t i = 0; i < p->n; i++) {
        buf_deinit(&p->targets[i].output);
        buf_deinit(&p->targets[i].errors);
    }
    arena_deinit(&p->mem);
    mem_free(p);
    return status;
}
