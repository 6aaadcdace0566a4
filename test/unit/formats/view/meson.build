unit_modules = ['chart', 'column', 'flag_outcome', 'graph_tree', 'view_forecast', 'view_history', 'rfc3339', 'term_escape', 'view_table', 'reply_fields', 'sla_report', 'view', 'view_alerts', 'view_yaml', 'storage_fields']
unit_deps = [jansson, wire_random_dep]
