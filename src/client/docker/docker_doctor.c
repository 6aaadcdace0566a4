#include "client/docker/docker_doctor.h"

#include "client/docker/docker_session.h"
#include "client/docker/docker_survey.h"

#include <glob.h>
#include <string.h>

#define SUFFIX ".import"

/* Returns Docker's name of the project, or NULL if the import has not committed. */
static const char *read_project(const char *path, struct arena *mem)
{
    json_t *journal = json_load_file(path, 0, NULL);
    const char *name = json_string_value(json_object_get(journal, "project"));

    name = name && json_is_true(json_object_get(journal, "committed"))
               ? arena_str(mem, bytes_str(name))
               : NULL;
    json_decref(journal);
    return name;
}

/* The journal outlasts `kith down` and an export. */
static bool runs_in_kith(struct connection *conn, struct bytes stack)
{
    const struct stack_held *held =
        connection_query(conn, WIRE_HOLD_STACK, &(struct hold_stack){.stack = stack},
                         WIRE_STACK_HELD, CONN_TIMEOUT_MS);

    if (!held || held->hold)
        return false;
    const struct stack_list *found = connection_query(
        conn, WIRE_GET_STACKS, &(struct get_stacks){stack}, WIRE_STACK_LIST, CONN_TIMEOUT_MS);

    return found && found->stacks_n && found->stacks->services_n;
}

static void check_project(struct findings *f, const struct docker_survey *survey,
                          const char *project, struct bytes stack)
{
    DOCKER_CONTAINERS_FOREACH (c, survey) {
        if (!c->is_running || strcmp(c->project, project) != 0)
            continue;
        findings_add(f, FINDING_FAILED, "docker",
                     FINDINGS_ADVICE(f,
                                     "Run `docker compose -p %s down`. The stack lacks its writes.",
                                     project),
                     "Docker runs %s, although its project has become the stack " BYTES_FMT,
                     c->name, BYTES_ARG(stack));
        return;
    }
}

void docker_doctor_check(struct findings *f, struct connection *conn)
{
    const char *data = docker_session_find_data(docker_session_find_socket(conn), &f->mem);
    struct docker_engine engine = {.mem = &f->mem};
    struct docker_survey survey;
    bool is_surveyed = false;
    glob_t journals = {0};

    (void)glob(arena_printf(&f->mem, "%s/transfers/*" SUFFIX, data), 0, NULL, &journals);
    for (size_t i = 0; i < journals.gl_pathc; i++) {
        const char *project = read_project(journals.gl_pathv[i], &f->mem),
                   *file = strrchr(journals.gl_pathv[i], '/') + 1;
        struct bytes stack = bytes_of(file, strlen(file) - strlen(SUFFIX));

        if (!project || !runs_in_kith(conn, stack))
            continue;
        is_surveyed = is_surveyed || docker_survey_read(&survey, &engine);
        if (!is_surveyed) /* Docker was stopped or removed */
            break;
        check_project(f, &survey, project, stack);
    }
    globfree(&journals);
}
