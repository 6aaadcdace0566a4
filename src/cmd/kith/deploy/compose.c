/* `kith compose config` and `kith compose keys`, and the flags that select a Compose project. */
#include "cmd/kith/deploy/compose.h"

#include "cmd/kith/object.h"
#include "compose/deployment.h"
#include "compose/key_table.h"
#include "compose/model_json.h"

static struct compose_list list_flag(const struct kith *k, enum flag_id id)
{
    return (struct compose_list){k->args.list[id], k->args.list_n[id]};
}

struct compose_options compose_options_of(const struct kith *k, struct arena *mem)
{
    struct compose_options options = local_project_options(mem);

    options.paths = list_flag(k, FLAG_COMPOSE_FILE);
    options.env_files = list_flag(k, FLAG_ENV_FILE);
    options.profiles = list_flag(k, FLAG_PROFILE);
    options.name = k->args.text[FLAG_STACK];
    return options;
}

struct translate_options compose_translate_options_of(const struct kith *k)
{
    return (struct translate_options){.ignore = list_flag(k, FLAG_IGNORE),
                                      .publish = list_flag(k, FLAG_PUBLISH)};
}

int kith_compose_config(struct kith *k)
{
    struct compose_options options = compose_options_of(k, &k->mem);
    struct compose_context c = {.mem = &k->mem};
    struct compose_project project;

    (void)compose_load(&project, &c, &options);
    if (local_project_report(&c, "the Compose project is invalid"))
        return KITH_FAILED;
    if (!object_wanted(k))
        k->args.format = VIEW_YAML;
    object_show(k, compose_model_json(&project, &k->mem));
    return kith_print(k);
}

int kith_compose_keys(struct kith *k)
{
    compose_keys_print(&k->out);
    return kith_print(k);
}
