# C out of proto/*.toml. The generator compares this list with the directory, so a file that is missing here fails the build.
wire_schemas = ['access', 'alert', 'audit', 'backup', 'batch', 'bridge', 'client', 'copy', 'dns', 'dns_records', 'envelope', 'firewall', 'flag', 'gateway', 'graph', 'heal', 'health', 'history', 'holder', 'https', 'image', 'ingress', 'inventory', 'key', 'logs', 'member', 'metrics', 'network', 'operation', 'overlay', 'parcel', 'push', 'query', 'queue_depth', 'release', 'rotation', 'run', 'secret', 'service', 'snapshot', 'source', 'stack', 'state', 'stream', 'telemetry', 'topic', 'traffic', 'transfer', 'trust', 'volume']

wire_outputs = []
wire_inputs = []
foreach schema : wire_schemas + ['kinds']
    wire_outputs += [schema + '.h', schema + '.c']
endforeach
foreach schema : wire_schemas
    wire_inputs += meson.project_source_root() / 'proto' / schema + '.toml'
endforeach

wire_generated = custom_target(
    'wire-generated',
    output: wire_outputs,
    command: [
        find_program('/usr/bin/python3'),
        files('../../../../scripts/wiregen.py'),
        '--out', '@OUTDIR@',
        meson.project_source_root() / 'proto',
        wire_schemas,
    ],
    depend_files: files(wire_inputs),
)

# The events and effects of the state machine.
machine_outputs = []
machine_inputs = []
foreach schema : ['effects', 'events', 'shared']
    machine_outputs += ['machine_' + schema + '.h', 'machine_' + schema + '.c']
    machine_inputs += meson.project_source_root() / 'proto' / 'machine' / schema + '.toml'
endforeach
machine_generated = custom_target(
    'machine-generated',
    output: machine_outputs,
    command: [
        find_program('/usr/bin/python3'),
        files('../../../../scripts/machinegen.py'),
        '--out', '@OUTDIR@',
        meson.project_source_root() / 'proto',
    ],
    depend_files: files(wire_inputs, machine_inputs),
)

wire_headers = []
foreach output : wire_generated.to_list() + machine_generated.to_list()
    if output.full_path().endswith('.h')
        wire_headers += output
    endif
endforeach

# The tables of senders, permissions, handlers and routes. Each is included by one file of a higher layer.
wire_headers += custom_target(
    'requests-generated',
    output: ['dispatch.inc', 'permissions.inc', 'request_handlers.h', 'routes.inc', 'senders.inc'],
    command: [
        find_program('/usr/bin/python3'),
        '-B',
        files('../../../../scripts/requestgen.py'),
        '--out', '@OUTDIR@',
        meson.project_source_root() / 'proto',
    ],
    depend_files: files(wire_inputs, '../../../../proto/http/routes.toml', '../../../../scripts/lib/declarations.py'),
)
