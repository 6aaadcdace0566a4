/* `kith functions`: what can be called, by the files of services and by what answers on the message bus. */
#include "bus/nats/bus_link.h"
#include "bus/rpc/function_book.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/object.h"
#include "jsonschema/json_exact.h"

#include <string.h>

#define INFO_US (200 * KITH_MS) /* micro services answer within */

/* ---- finding them ---- */

static bool bus_runs(struct kith *k)
{
    struct ask a = ask_once(k, WIRE_GET_BUS, &(struct get_bus){0}, ASK_TIMEOUT_MS);
    const struct bus *says = a.answer;

    return a.result == KITH_CLIENT_OK && a.kind == WIRE_BUS && says->servers_n &&
           (!says->holder || bus_may(&(struct bus_link){.k = k, .holder.is = true},
                                     ACCESS_RIGHT_RUN, authority_all(OBJECT_KIND_ANY)));
}

static void add_declared(struct kith *k, struct function_book *ret)
{
    struct ask a =
        ask_once(k, WIRE_GET_SERVICES, &(struct get_services){.functions = true}, ASK_TIMEOUT_MS);
    const struct services *all =
        a.result == KITH_CLIENT_OK && a.kind == WIRE_SERVICES ? a.answer : NULL;

    for (uint32_t i = 0; all && i < all->services_n; i++) {
        for (uint32_t j = 0; j < all->services[i].functions_n; j++)
            function_book_add(ret, all->services[i].name, &all->services[i].functions[j]);
    }
}

static struct bytes text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return bytes_str(text ? text : "");
}

/* What a micro service of NATS says of itself; what its metadata have not is not known. */
static void add_found(struct function_book *ret, struct bytes text)
{
    json_t *info = json_loadb((const char *)text.data, text.len, 0, NULL);
    const json_t *endpoints = json_object_get(info, "endpoints"), *e;
    size_t i;

    json_array_foreach(endpoints, i, e)
    {
        const json_t *meta = json_object_get(e, "metadata");
        struct bytes effect = text_of(meta, "effect"), version = text_of(meta, "version"),
                     about = text_of(meta, "about");
        struct function_spec f = {.name = text_of(e, "subject"),
                                  .version = version.len ? version : text_of(info, "version"),
                                  .about = about.len ? about : text_of(info, "description"),
                                  .input = text_of(meta, "input"),
                                  .output = text_of(meta, "output"),
                                  .pure = bytes_equal_str(effect, "pure"),
                                  .idempotent = bytes_equal_str(effect, "idempotent")};

        if (f.name.len && !function_book_find(ret, f.name))
            function_book_add(ret, text_of(info, "name"), &f);
    }
    json_decref(info);
}

void bus_learn_functions(struct kith *k, struct bus_link *b, struct function_book *ret)
{
    struct nats_frame f;

    add_declared(k, ret);
    if (!b)
        return;
    kith_time until_us = clock_now_us() + INFO_US;

    nats_post(b->nats, (struct nats_message){.subject = bytes_str("$SRV.INFO")}, 1);
    while (nats_next(b->nats, &f, until_us) == 0)
        add_found(ret, f.payload);
}

/* ---- showing them ---- */

static int learn(struct kith *k, struct function_book *ret)
{
    struct bus_link b = {0};
    int status = bus_runs(k) ? bus_open(&b, k) : KITH_DONE;

    if (status == KITH_DONE)
        bus_learn_functions(k, b.nats ? &b : NULL, ret);
    bus_close(&b);
    return status;
}

static json_t *schema_of(struct bytes text)
{
    json_t *ret = json_exact_read(text, 0, /* error= */ NULL);

    return ret ? ret : json_true();
}

static json_t *row(const struct known_function *f, bool whole)
{
    const struct function_spec *s = &f->spec;
    json_t *ret = json_pack("{s:s, s:s, s:s, s:s, s:s}", "function", s->name.data, "version",
                            s->version.data, "effect",
                            s->pure         ? "pure"
                            : s->idempotent ? "idempotent"
                                            : "once",
                            "service", f->service.data, "about", s->about.data);

    if (whole) {
        json_object_set_new(ret, "input", schema_of(s->input));
        json_object_set_new(ret, "output", schema_of(s->output));
    }
    return ret;
}

static int show_one(struct kith *k, const struct function_book *book, const char *name)
{
    const struct known_function *f = function_book_find(book, bytes_str(name));

    if (!f)
        return kith_failed("there is no function %s: `kith functions` lists all", name);
    if (!object_wanted(k))
        k->args.format = VIEW_YAML; /* schemas are no cells of a table */
    object_show(k, row(f, /* whole= */ true));
    return kith_print(k);
}

static int show_all(struct kith *k, const struct function_book *book)
{
    static const char *const columns[] = {"function", "version", "effect",
                                          "service",  "about",   NULL};
    json_t *rows = json_array();

    for (size_t i = 0; i < book->count; i++)
        json_array_append_new(rows, row(book->all[i], /* whole= */ object_wanted(k)));
    return bus_show_list(k, rows, columns);
}

int bus_functions(struct kith *k)
{
    struct function_book book = {0};
    const char *name = kith_word(k, 0);
    int status = learn(k, &book);

    if (status == KITH_DONE)
        status = name ? show_one(k, &book, name) : show_all(k, &book);
    function_book_deinit(&book);
    return status;
}

int bus_functions_openapi(struct kith *k)
{
    struct function_book book = {0};
    int status = learn(k, &book);

    if (status == KITH_DONE) {
        if (k->args.format != VIEW_YAML)
            k->args.format = VIEW_JSON;
        object_show(k, function_book_openapi(&book));
        status = kith_print(k);
    }
    function_book_deinit(&book);
    return status;
}
