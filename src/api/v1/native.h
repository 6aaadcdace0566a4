#ifndef KITH_NATIVE_NATIVE_H
#define KITH_NATIVE_NATIVE_H
/*
 * Kith's own API, /api/v1: everything that `kith` can do (proto/ declares the routes), in the format of `kith -o
 * json`. Members and endpoints are read from the directory and support blocking queries: a response has X-Kith-Index,
 * and a request with that value as `index` returns when it changes, or after `wait` (5m). Everything else goes to the
 * peer (native_ask.h).
 */
#include "api/http/exchange.h"

/* Reads of the directory. Of lists, part can be asked for: pick.h. Members with `full` are what the peer says of them,
 * with load and distance. */
void native_status(struct exchange *x);
void native_members(struct exchange *x);
/* All endpoints of a service, those that fail too; with `passing` only those that do not, with `tag` those that have
 * all of these, with `near` the nearest first. 404 for a service that is not known. */
void native_endpoints(struct exchange *x);
/* For Prometheus' http_sd_configs, whose source is its documentation of 2.42: a target for each port (those of the name
 * `port`, if given) of all services or those named by `service`, failing ones too, with what is known of them as
 * labels. */
void native_targets(struct exchange *x);

/* What changes, as it does: `service` (several), `members`, or all; `after`, as Last-Event-ID has it, or now
 * (stream.h). */
void native_changes(struct exchange *x);

/* The messages of topics, by `pattern` (several), as they come. */
void native_messages(struct exchange *x);

/* Questions to the peer. */
void native_member(struct exchange *x);   /* by id or name */
void native_metrics(struct exchange *x);  /* the counters of info */
void native_services(struct exchange *x); /* with what is only registered, as lookups know it */
void native_service(struct exchange *x);
void native_service_file(struct exchange *x); /* as it could be applied again */
void native_instance(struct exchange *x);
void native_logs(struct exchange *x); /* `offset`, `tail`, `raw` */
void native_stored_logs(struct exchange *x);
void native_log_lines(struct exchange *x);
void native_graph(struct exchange *x);   /* `dot` */
void native_what_if(struct exchange *x); /* `lose` */
void native_what_if_applied(struct exchange *x);
void native_commands(struct exchange *x);
void native_command(struct exchange *x); /* with `wait`: when it is over */
void native_events(struct exchange *x);
void native_history(struct exchange *x); /* `after`, `limit` */
void native_ack_alert(struct exchange *x);
void native_silence(struct exchange *x);
void native_alert_file(struct exchange *x);      /* what was put, as a file */
void native_put_alert_rules(struct exchange *x); /* a file, as `kith alerts rules` takes it */
void native_check_alert_rules(struct exchange *x);
/* Who may do what: access.c. */
void native_can(struct exchange *x);
void native_roles(struct exchange *x);
void native_put_roles(struct exchange *x);
void native_tokens(struct exchange *x);
void native_create_token(struct exchange *x);
void native_revoke_token(struct exchange *x);
void native_issuers(struct exchange *x);
void native_drop_issuer(struct exchange *x);
void native_ways_in(struct exchange *x);
void native_login_endpoint(struct exchange *x);
void native_login(struct exchange *x);

/* Named volumes: volumes.c. */
void native_create_volume(struct exchange *x);
void native_move_volume(struct exchange *x);
void native_replace_volume(struct exchange *x);
void native_promote_volume(struct exchange *x);
void native_remove_volume(struct exchange *x);
void native_create_snapshot(struct exchange *x);
void native_restore_snapshot(struct exchange *x);
void native_remove_snapshot(struct exchange *x);

/* Batches, references and the registry. */
void native_batch(struct exchange *x); /* a file, as `kith batch` takes it */
void native_undo_command(struct exchange *x);
void native_rename(struct exchange *x);
void native_blame(struct exchange *x);
void native_refs(struct exchange *x);
void native_registry(struct exchange *x);
void native_stale(struct exchange *x);
void native_collect(struct exchange *x);
void native_migrate(struct exchange *x);

struct service_file;
/* Why these services cannot be taken over HTTP; NULL: they can. */
const char *native_beside(const struct service_file *file);

void native_heal_on(struct exchange *x);
void native_heal_off(struct exchange *x);
void native_put_heal_flows(struct exchange *x); /* a file, as `kith heal flows` takes it */
void native_check_heal_flows(struct exchange *x);
void native_deploy(struct exchange *x); /* the body has a Compose file: compose_request.h */
void native_compose_config(struct exchange *x);

void native_audit(struct exchange *x);
void native_audit_heads(struct exchange *x);
void native_audit_on(struct exchange *x);
void native_audit_off(struct exchange *x);
void native_put_flags(struct exchange *x);   /* a file, as `kith flag apply` takes it; `anew` */
void native_report_flag(struct exchange *x); /* one report, or a list */
void native_flag_value(struct exchange *x);  /* `user`, `service`; out of the lookup file */
void native_ofrep_flag(struct exchange *x);  /* the same for OpenFeature's clients */
void native_ofrep_flags(struct exchange *x);
void native_drop_data(struct exchange *x);
void native_move(struct exchange *x);
void native_drain(struct exchange *x);
void native_undrain(struct exchange *x);
void native_rebalance(struct exchange *x);

/* Changes: the fields of their messages (proto/client.toml) as members of a JSON object, or as parameters. A command
 * takes `id`, a ULID of the client's: said again it is done once. */
void native_validate(struct exchange *x);
void native_apply(struct exchange *x); /* the body is a service file, in YAML or JSON */
void native_submit(struct exchange *x);
void native_scale(struct exchange *x);
void native_stop(struct exchange *x);
void native_stop_all(struct exchange *x);
void native_start(struct exchange *x);
void native_restart(struct exchange *x);
void native_rollback(struct exchange *x);
void native_remove(struct exchange *x);
void native_undo(struct exchange *x);
/* Run health checks now: of all instances, a list; of one. 200 whatever they find. */
void native_check_service(struct exchange *x);
void native_check_instance(struct exchange *x);
void native_register(struct exchange *x);
void native_register_any(struct exchange *x); /* one, or a list: all of them or none */
void native_end_session(struct exchange *x);
void native_publish(struct exchange *x); /* the body is the message */

#endif
