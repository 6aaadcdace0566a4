# Layer 5: structs to what people see. Sees jansson.
kith_view = static_library(
    'kith_view',
    files('access_fields.c', 'alert_fields.c', 'audit_fields.c', 'batch_fields.c', 'bridge_fields.c', 'chart.c', 'column.c', 'flag_fields.c', 'flag_outcome.c', 'graph_fields.c', 'graph_tree.c', 'heal_fields.c', 'job_fields.c', 'view_forecast.c', 'view_history.c', 'rfc3339.c', 'safe.c', 'secret_fields.c', 'view_table.c', 'reply_fields.c', 'service_fields.c', 'session_fields.c', 'sla_report.c', 'tone.c', 'view.c', 'view_alerts.c', 'view_yaml.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: [kith_base_dep, kith_wire_dep, kith_flags_dep, kith_trust_dep, jansson, cc.find_library('m')],
)
kith_view_dep = declare_dependency(
    link_with: kith_view,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, kith_wire_dep, kith_flags_dep, kith_trust_dep, jansson, cc.find_library('m')],
)
