#include "client/docker/docker_return.h"

#include "client/admin/volume_changes.h"
#include "client/docker/docker_survey.h"

/* ---- Docker's side ---- */

static bool control_container(struct docker_session *s, const struct docker_container *c,
                              const char *verb, const char *flag)
{
    const char *id[] = {c->id, NULL};

    if (docker_engine_run(&s->engine, 0, DOCKER_COMMAND(verb, flag), id))
        return true;
    (void)kith_failed("`docker %s %s` has failed: %s", verb, c->name, s->engine.why);
    return false;
}

/* The engine completes a stop whose client was killed, which would undo a start. */
static bool restart_containers(struct docker_session *s, const struct docker_survey *survey)
{
    const char **stopped = docker_session_list(s, "stopped"), *id;
    const struct docker_container *c;
    bool ok = true;
    json_t *policy;

    json_object_foreach(json_object_get(s->journal, "policies"), id, policy)
    {
        if ((c = docker_survey_find(survey, id)) != NULL && json_is_string(policy))
            ok &= control_container(
                s, c, "update",
                arena_printf(s->engine.mem, "--restart=%s", json_string_value(policy)));
    }
    for (; *stopped; stopped++) {
        c = docker_survey_find(survey, *stopped);
        if (!c)
            kith_progress(
                "warning: Docker's container %.12s was removed: run `docker compose up -d`",
                *stopped);
        else
            ok &= (!c->is_running || control_container(s, c, "stop", "--")) &&
                  control_container(s, c, "start", "--");
    }
    return ok;
}

static int resume_containers(struct docker_session *s)
{
    const char **paused = docker_session_list(s, "paused");
    struct docker_survey survey;
    bool ok = true;

    if (!*paused && !json_object_get(s->journal, "policies"))
        return KITH_DONE;
    if (!docker_survey_read(&survey, &s->engine))
        return kith_failed("Docker does not respond, so its containers stay stopped: %s",
                           s->engine.why);
    for (; *paused; paused++) {
        const struct docker_container *c = docker_survey_find(&survey, *paused);

        if (c && c->is_paused)
            ok &= control_container(s, c, "unpause", "--");
    }
    if (!restart_containers(s, &survey) || !ok)
        return KITH_FAILED;
    kith_progress("the project runs in Docker again");
    json_object_del(s->journal, "paused");
    json_object_del(s->journal, "stopped");
    json_object_del(s->journal, "policies");
    return docker_session_write_journal(s);
}

/* ---- Kith's side ---- */

/* Without the hold, a later deploy would start on their partial data. */
static int remove_volumes(struct docker_session *s)
{
    int status = KITH_DONE;

    for (const char **name = docker_session_list(s, "volumes"); status == KITH_DONE && *name;
         name++) {
        if (volume_find(s->conn, bytes_str(*name), &status))
            status = volume_remove(s->conn, bytes_str(*name));
    }
    return status;
}

/* Host paths are used in place, so the instances must be gone before a container starts. */
static int undo_import(struct docker_session *s, enum stack_hold hold)
{
    if (hold != STACK_HOLD_IMPORTING &&
        docker_session_set_hold(s, STACK_HOLD_IMPORTING) != KITH_DONE)
        return KITH_FAILED;
    if (docker_session_remove_services(s, /* purge= */ false) != KITH_DONE)
        return KITH_FAILED;
    if (json_object_del(s->journal, "verifying") == 0 &&
        docker_session_write_journal(s) != KITH_DONE)
        return KITH_FAILED;
    if (resume_containers(s) != KITH_DONE || remove_volumes(s) != KITH_DONE)
        return KITH_FAILED;
    if (json_is_true(json_object_get(s->journal, "is_new")) &&
        docker_session_remove_services(s, /* purge= */ true) != KITH_DONE)
        return KITH_FAILED;
    return docker_session_set_hold(s, STACK_HOLD_NONE);
}

int docker_return_run(struct docker_session *s, enum docker_return_result *ret)
{
    bool is_verifying = json_is_true(json_object_get(s->journal, "verifying"));
    enum stack_hold hold;

    *ret = DOCKER_NOT_BEGUN;
    /* Before that, the project returns even if the daemon does not respond. */
    if ((!is_verifying && resume_containers(s) != KITH_DONE) ||
        docker_session_get_hold(s, &hold) != KITH_DONE)
        return KITH_FAILED;
    if (hold == STACK_HOLD_EXPORTING || hold == STACK_HOLD_EXPORTED)
        return kith_failed(
            "an export of %s has not finished: repeat it, or run `kith export cancel %s`", s->stack,
            s->stack);
    if (json_is_true(json_object_get(s->journal, "committed"))) {
        *ret = DOCKER_COMMITTED;
        return hold ? docker_session_set_hold(s, STACK_HOLD_NONE) : KITH_DONE;
    }
    if (hold == STACK_HOLD_NONE && is_verifying)
        return kith_failed(
            "another host has ended the import of %s: once only one side runs, delete %s", s->stack,
            s->journal_path);
    if (hold == STACK_HOLD_NONE)
        return docker_session_delete_journal(s);
    *ret = DOCKER_RETURNED;
    return undo_import(s, hold) != KITH_DONE ? KITH_FAILED : docker_session_delete_journal(s);
}
