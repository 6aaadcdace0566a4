# Layer 2: codecs generated from proto/, and the frame envelope. Sees msgpack-c.
subdir('gen')

kith_wire = static_library(
    'kith_wire',
    files(
        'codec.c',
        'config_rules.c', 'container_rules.c',
        'effect.c',
        'frame.c',
        'handlers.c',
        'htpasswd.c',
        'image_reference.c',
        'image_volumes.c',
        'ingress_names.c',
        'mount_traits.c',
        'unknown_fields.c',
        'post.c',
        'print.c',
        'alert_template.c',
    'receiver_rules.c',
    'registry_login.c',
        'route_lookup.c',
    'route_loops.c',
        'route_regex.c',
        'route_rules.c',
        'skim.c',
        'telemetry_rules.c',
        'text.c',
        'trace.c',
        'value.c',
        'wire_metric.c',
    ),
    wire_generated,
    machine_generated,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_base_dep, msgpack],
)
# Whoever includes "wire/..." waits for the generated headers.
kith_wire_dep = declare_dependency(
    link_with: kith_wire,
    sources: wire_headers,
    include_directories: kith_inc,
    dependencies: [kith_base_dep, msgpack],
)
